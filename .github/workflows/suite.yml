name: Suite

on:
  workflow_call:
    inputs:
      suite:
        description: gate or explore
        type: string
        required: true

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-latest
    outputs:
      parts: ${{ steps.list.outputs.parts }}
    steps:
      - uses: actions/checkout@v7
      # kubernetes cannot run in a container, and has its own job.
      - id: list
        env:
          SUITE: ${{ inputs.suite }}
        run: echo "parts=$(make -s "$SUITE-parts" | jq -Rc 'split(" ") - ["kubernetes"]')" >>"$GITHUB_OUTPUT"

  part:
    needs: list
    runs-on: ubuntu-latest
    # The same environment as in test.yml, which gives the reasons.
    container:
      image: golang:1.27-bookworm
      options: --privileged --init --tmpfs /dev/shm:exec,size=8g
    timeout-minutes: 150
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.list.outputs.parts) }}
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: git config --global --add safe.directory '*' # packages-equal also clones the workspace
      - run: apt-get update -q && apt-get install -q -y --no-install-recommends bzip2
      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: .ci/run ${{ inputs.suite }} PARTS=${{ matrix.part }}
      - if: failure()
        run: cat bin/test-failures.txt >>"$GITHUB_STEP_SUMMARY"
      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: ${{ matrix.part }}
          path: bin/${{ matrix.part }}
          if-no-files-found: ignore

  kubernetes:
    if: inputs.suite == 'gate'
    runs-on: ubuntu-24.04 # it provides Redis 7.0
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # the tests build earlier releases
      - run: sudo git config --system --add safe.directory '*' # the tests run as root
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: sudo apt-get update -q && sudo apt-get install -q -y nftables && sudo modprobe br_netfilter
      - run: sudo systemd-run --scope -p Delegate=yes env PATH="$PATH" GOSENTINEL_TEST_STRICT=applicable make gate PARTS=kubernetes
      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: kubernetes
          path: bin/kubernetes
