name: Release

on:
  push:
    tags: ["v[0-9]*"]

permissions:
  contents: write

jobs:
  packages:
    runs-on: ubuntu-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version: "1.26"
      - run: make release TAG="$GITHUB_REF_NAME"
        env:
          MAINTAINER: ${{ vars.MAINTAINER }}
      - run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes "See CHANGELOG.md." bin/packages/*
        env:
          GH_TOKEN: ${{ github.token }}
