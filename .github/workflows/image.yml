# Publishes the container image and the release archive of a version tag, once its tests have passed. See docs/self-hosting/self-hosting.md.
name: Image

on:
  push:
    tags: ['v[0-9]+.[0-9]+.[0-9]+']

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  test:
    uses: ./.github/workflows/parts.yml
    with:
      arguments: default docker damage

  image:
    needs: test
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions:
      contents: read
      packages: write
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Check that the tag is the package's version
        run: |
          version=$(jq --raw-output .version package.json)
          [ "$GITHUB_REF_NAME" = "v$version" ] || { echo "tag: got $GITHUB_REF_NAME, allowed: v$version" >&2; exit 1; }
      - uses: docker/setup-qemu-action@v4
      - uses: docker/setup-buildx-action@v4
      - uses: docker/login-action@v4
        with:
          registry: ghcr.io
          username: ${{ github.actor }}
          password: ${{ github.token }}
      - id: metadata
        # This action also converts the name to lowercase, as registries require.
        uses: docker/metadata-action@v6
        with:
          images: ghcr.io/${{ github.repository }}
          tags: |
            type=semver,pattern={{version}}
            type=semver,pattern={{major}}.{{minor}}
      - uses: docker/build-push-action@v7
        with:
          context: .
          platforms: linux/amd64,linux/arm64
          push: true
          tags: ${{ steps.metadata.outputs.tags }}
          labels: ${{ steps.metadata.outputs.labels }}

  archive:
    # That job waits for the tests, and checks the tag.
    needs: image
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - run: npm ci
      - run: npm run release -- --archive
      - name: Attach the archive to the tag's release
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          archive="dist/picl-idp-${GITHUB_REF_NAME#v}.tar.gz"
          if gh release view "$GITHUB_REF_NAME" >/dev/null; then
            gh release upload "$GITHUB_REF_NAME" "$archive" --clobber
          else
            gh release create "$GITHUB_REF_NAME" "$archive" --verify-tag --notes 'CHANGELOG.md has the upgrade notes.'
          fi
