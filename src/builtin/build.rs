//! Writes the table of the built-in files.

#[path = "../lab/files/source_files.rs"]
mod source_files;

use std::path::Path;
use std::{env, fs, io};

fn main() -> io::Result<()> {
    let root = source_files::root();
    for folder in source_files::FOLDERS {
        println!("cargo::rerun-if-changed={}", root.join(folder).display());
    }
    let row = |name: &String| format!("({name:?}, include_str!({:?})),\n", root.join(name));
    let table: String = source_files::names()?.iter().map(row).collect();
    let out = env::var_os("OUT_DIR").ok_or_else(|| io::Error::other("not run by cargo"))?;
    fs::write(Path::new(&out).join("files.rs"), format!("[{table}]"))
}
