# Runs `.ci/run` for each push. See CONTRIBUTING.md.
name: test
on:
  push:
    branches: ["**"]
  pull_request:
  workflow_call:
    inputs:
      share:
        description: Run only this share of all tests, such as 3/16
        type: string
        default: ""
permissions:
  contents: read
defaults:
  run:
    shell: bash
jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      # The history shows which paths have changed.
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
          persist-credentials: false
      - name: Make room for the build and the images
        run: sudo rm -rf /usr/local/lib/android /usr/share/dotnet /opt/ghc
      - uses: ./.github/actions/rust
      # It saves the build of the dependencies. The project's own crates are built again, because their files are newer.
      - uses: actions/cache@v6
        with:
          key: cargo-ubuntu-24.04-${{ hashFiles('.github/actions/rust/action.yml', 'Cargo.lock', 'Cargo.toml') }}
          path: |
            ~/.cargo/registry
            target/debug/build
      # Some tests need root. Their servers run as another user, who must be able to reach the sources.
      - name: Run the tests
        env:
          SHARE: ${{ inputs.share }}
          LABRUN_BASE: ${{ github.event.pull_request.base.sha || github.event.before }}
        run: |
          chmod o+x "$HOME"
          sudo git config --system --add safe.directory "$PWD"
          sudo env PATH="$PATH" HOME="$HOME" LABRUN_BASE="$LABRUN_BASE" bash .ci/run ${SHARE:+"$SHARE"}
      - name: Let the cache read what root has built
        run: sudo chown -R "$USER" target ~/.cargo/registry
