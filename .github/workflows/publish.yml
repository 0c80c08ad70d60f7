name: Publish

on:
  release:
    types: [published]

permissions:
  contents: read

jobs:
  image-and-chart:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    permissions:
      contents: read
      actions: read
      packages: write
      id-token: write
      attestations: write
    env:
      REGISTRY: ${{ vars.REGISTRY }}
    steps:
      # A release can also be made in GitHub's web form, without the workflow that tests it.
      - name: Require that this commit has passed the tests and the gate
        env:
          GH_TOKEN: ${{ github.token }}
        run: gh run list --repo "$GITHUB_REPOSITORY" --workflow release.yml --commit "$GITHUB_SHA" --status success --json databaseId --jq '.[].databaseId' | grep .
      - uses: actions/checkout@v7
      - uses: docker/setup-qemu-action@v4
      - uses: docker/setup-buildx-action@v4
      - uses: azure/setup-helm@v4
      - name: Start the image for each platform
        run: |
          mkdir "$RUNNER_TEMP/secret" && echo test >"$RUNNER_TEMP/secret/requirepass"
          for arch in amd64 arm64; do
            docker buildx build -f deploy/docker/Dockerfile --platform "linux/$arch" --tag "candidate:$arch" --load .
            docker run -d --name "$arch" --platform "linux/$arch" --read-only -v "$RUNNER_TEMP/secret:/etc/gosentinel/secret:ro" "candidate:$arch"
            docker exec "$arch" gosentinel version | grep -F "gosentinel ${GITHUB_REF_NAME#v},"
            timeout 60 sh -c "until docker exec $arch gosentinel status --self --config /etc/gosentinel/sentinel.conf; do sleep 1; done"
          done
      - name: Log in
        env:
          TOKEN: ${{ github.token }}
        run: |
          : "${REGISTRY:?set this repository variable to the host of the GitHub container registry}"
          docker login "$REGISTRY" --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          helm registry login "$REGISTRY" --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
      - name: Publish under the repository's name
        id: publish
        run: |
          image=$REGISTRY/${GITHUB_REPOSITORY,,}
          version=${GITHUB_REF_NAME#v}
          docker buildx build -f deploy/docker/Dockerfile --platform linux/amd64,linux/arm64 --tag "$image:$version" --metadata-file "$RUNNER_TEMP/image.json" --push .
          printf 'image=%s\ndigest=%s\n' "$image" "$(jq -r '."containerimage.digest"' "$RUNNER_TEMP/image.json")" >>"$GITHUB_OUTPUT"
          sed -i "s|^  repository: \"\"|  repository: $image|" deploy/helm/gosentinel/values.yaml
          helm package deploy/helm/gosentinel --version "$version" --app-version "$version"
          helm push "gosentinel-$version.tgz" "oci://$image/charts"
      - uses: actions/attest-build-provenance@v4
        with:
          subject-name: ${{ steps.publish.outputs.image }}
          subject-digest: ${{ steps.publish.outputs.digest }}
          push-to-registry: true
          create-storage-record: false # it would need another permission
      - uses: actions/attest-build-provenance@v4
        with:
          subject-path: gosentinel-*.tgz
