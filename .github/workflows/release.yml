# Tests and publishes the files of `make dist` and the image, for a tag such as v0.3.0. See docs/contributors/releases.md.
name: release
on:
  push:
    tags: ["v[0-9]*"]
permissions:
  contents: read
defaults:
  run:
    shell: bash
jobs:
  # With the linters.
  test:
    uses: ./.github/workflows/test.yml

  all-tests:
    strategy:
      fail-fast: false
      matrix:
        share: [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16]
    uses: ./.github/workflows/test.yml
    with:
      share: ${{ matrix.share }}/16

  build:
    strategy:
      matrix:
        include:
          - { architecture: amd64, runner: ubuntu-24.04 }
          - { architecture: arm64, runner: ubuntu-24.04-arm }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: Compare the tag with the version in Cargo.toml
        run: grep --fixed-strings --line-regexp "version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml
      - uses: ./.github/actions/rust
      # The names of images have no capital letters.
      - name: Build the files
        run: LABRUN_PUBLISHED_IMAGE="ghcr.io/${GITHUB_REPOSITORY,,}:${GITHUB_REF_NAME#v}" make dist
      - name: Install each file in a clean container, and run the reference lab there
        run: make dist-test
      - uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.architecture }}
          path: target/dist/
          if-no-files-found: error

  publish:
    needs: [test, all-tests, build]
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      contents: write
      packages: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          path: built
      - name: Join the files and checksums of both architectures
        run: |
          mv built/*/labrun* .
          cat built/*/SHA256SUMS >SHA256SUMS
          sha256sum --check SHA256SUMS
      - name: Push one image for both architectures
        env:
          TOKEN: ${{ github.token }}
        run: |
          version=${GITHUB_REF_NAME#v}
          image=ghcr.io/${GITHUB_REPOSITORY,,}:$version
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          for architecture in amd64 arm64; do
            docker load --input "labrun-$version-image-$architecture.tar.gz"
            docker tag "labrun:$version" "$image-$architecture"
            docker push "$image-$architecture"
          done
          docker buildx imagetools create --tag "$image" --tag "${image%:*}:latest" "$image-amd64" "$image-arm64"
      - name: Publish the release
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          sources="$GITHUB_SERVER_URL/$GH_REPO/blob/$GITHUB_REF_NAME"
          notes="[Changes]($sources/CHANGELOG.md), [installation]($sources/docs/operators/install.md)."
          notes="$notes The image: ghcr.io/${GH_REPO,,}:${GITHUB_REF_NAME#v}"
          gh release create "$GITHUB_REF_NAME" --verify-tag --title "labrun ${GITHUB_REF_NAME#v}" \
            --notes "$notes" ./labrun* SHA256SUMS
