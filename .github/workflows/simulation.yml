name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  simulation:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        target: [sim-soak, planted, cross-all, vulncheck]
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version: "1.26"
      - run: make ${{ matrix.target }}

  servers:
    runs-on: ubuntu-latest
    # Debian 12 provides Redis 7.0, and conda-forge the other servers.
    container:
      image: golang:1.26-bookworm
      options: --privileged --init
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        target: [restarts, chaos, stress, comparisons, portable]
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: apt-get update -q && apt-get install -q -y --no-install-recommends bzip2 iproute2
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: make ${{ matrix.target }}
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: ${{ matrix.target }}
          path: bin/${{ matrix.target }}
          if-no-files-found: ignore

  kubernetes:
    runs-on: ubuntu-24.04 # it provides Redis 7.0
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version: "1.26"
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: sudo apt-get update -q && sudo apt-get install -q -y nftables && sudo modprobe br_netfilter
      - run: sudo systemd-run --scope -p Delegate=yes env PATH="$PATH" make kubernetes
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: kubernetes
          path: bin/kubernetes
