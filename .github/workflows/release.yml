name: Release

on:
  push:
    tags: ["v[0-9]*"]

permissions:
  contents: read

# A tag only creates a draft. publish.yml runs when that draft is published.
jobs:
  test:
    uses: ./.github/workflows/test.yml

  gate:
    uses: ./.github/workflows/suite.yml
    with:
      suite: gate

  packages:
    needs: [test, gate]
    permissions:
      contents: write
      id-token: write
      attestations: write
    runs-on: ubuntu-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
      - run: make release TAG="$GITHUB_REF_NAME"
        env:
          MAINTAINER: ${{ vars.MAINTAINER }}
      - uses: actions/attest-build-provenance@v4
        with:
          subject-checksums: bin/packages/SHA256SUMS
      - run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes "See CHANGELOG.md." bin/packages/*
        env:
          GH_TOKEN: ${{ github.token }}
