//! The image and the workflows install the Rust that `Cargo.toml` requires.

use crate::files::read;

const REQUIRED: &str = env!("CARGO_PKG_RUST_VERSION");

#[test]
fn the_image_installs_the_required_rust() {
    assert!(read("scripts/image/rust.sh").contains(&format!("\nversion={REQUIRED}\n")));
}

#[test]
fn the_workflows_install_the_required_rust() {
    assert!(read(".github/actions/rust/action.yml").contains(&format!("VERSION: {REQUIRED}.")));
}
