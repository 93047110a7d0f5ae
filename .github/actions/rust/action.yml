name: rust
description: Installs a fixed Rust. The runner's own changes, and each new warning of clippy would fail the build.
runs:
  using: composite
  steps:
    - shell: bash
      env:
        VERSION: 1.100.1
      run: |
        rustup toolchain install "$VERSION" --profile minimal --component clippy,rustfmt --no-self-update
        rustup default "$VERSION"
