name: Test

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-latest
    # The tests need root and use Debian 12's Redis Sentinel 7.0 as the reference.
    # The packaging and network partition tests create namespaces and mounts.
    # They also need a temporary directory that is not on the container's overlay file system.
    container:
      image: golang:1.27-bookworm
      options: --privileged --init --tmpfs /dev/shm:exec,size=8g
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # the compatibility tests build the released commits
      - uses: actions/setup-node@v7
        with:
          node-version: 26 # the client libraries need a newer one than Debian 12 has
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: apt-get update -q && apt-get install -q -y --no-install-recommends bzip2
      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      # Installs the test dependencies, then runs make test and make test-rest.
      - run: .ci/run

  macos:
    runs-on: macos-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
      - run: brew install redis
      - run: make demo
      - run: make unit
