//! The build script of labrun and labrun-agent. It lets a dynamically linked program take its C library with it into any image:
//! see src/deploy/backends/containers/portable.rs.

fn main() {
    // Without such a line, cargo would run it again after every change in the package.
    println!("cargo::rerun-if-env-changed=CARGO_CFG_TARGET_FEATURE");
    // A static program with a library path crashes when it starts.
    if !std::env::var("CARGO_CFG_TARGET_FEATURE").is_ok_and(|features| features.contains("crt-static")) {
        // The older kind of path takes precedence over an image's LD_LIBRARY_PATH.
        println!("cargo::rustc-link-arg-bins=-Wl,--disable-new-dtags,-rpath,/opt/labrun-libs");
    }
}
