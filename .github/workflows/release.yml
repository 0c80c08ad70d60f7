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

  image-and-chart:
    needs: packages
    runs-on: ubuntu-latest
    timeout-minutes: 60
    permissions:
      contents: read
      packages: write
    env:
      REGISTRY: ${{ vars.REGISTRY }}
    steps:
      - uses: actions/checkout@v4
      - uses: docker/setup-qemu-action@v3
      - uses: docker/setup-buildx-action@v3
      - uses: azure/setup-helm@v4
      - name: Log in
        env:
          TOKEN: ${{ github.token }}
        run: |
          : "${REGISTRY:?set this repository variable to the host of the GitHub container registry}"
          docker login "$REGISTRY" --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          helm registry login "$REGISTRY" --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
      - name: Publish under the repository's name
        run: |
          image=$REGISTRY/${GITHUB_REPOSITORY,,}
          version=${GITHUB_REF_NAME#v}
          docker buildx build -f deploy/docker/Dockerfile --platform linux/amd64,linux/arm64 --tag "$image:$version" --push .
          sed -i "s|^  repository: \"\"|  repository: $image|" deploy/helm/gosentinel/values.yaml
          helm package deploy/helm/gosentinel --version "$version" --app-version "$version"
          helm push "gosentinel-$version.tgz" "oci://$image/charts"
