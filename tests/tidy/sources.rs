//! Rules about the Rust sources.

use std::path::Path;

use regex::Regex;

use crate::code::{folder_of_children, names_after, without_tests};
use crate::files::{Files, assert_none, below, given, root};

/// The modules of each crate, lowest first: a module may use those before it, never those after it. Dependencies
/// between crates are checked by the compiler.
const LAYERS: [(&str, &[&str]); 3] = [
    ("agent/formats", &["table", "connection", "yaml", "health_path", "haproxy", "cluster", "config"]),
    ("agent/core", &["exit", "clock", "pgbouncer", "decide", "guard", "controller"]),
    (
        "agent/src",
        &[
            "allocator",
            "name_lookup",
            "task",
            "clock",
            "tls",
            "logging",
            "first_process",
            "postgres",
            "guard",
            "watchdog",
            "dcs",
            "api",
            "agent",
            "route",
            "ctl",
            "cli",
        ],
    ),
];
/// What the pure parts must not use: they get time and facts as arguments, and return what is to be done.
const PURE: [&str; 6] = [
    "agent/core/decide",
    "agent/formats/cluster",
    "agent/core/controller",
    "agent/core/guard",
    "agent/formats/haproxy",
    "src/record/outage",
];
const IO: &str = r"\b(tokio|hyper|Moment::now|SystemTime|Instant::now|Timestamp::now)\b";
const IO_OF_STD: [&str; 4] = ["env", "fs", "net", "process"];
/// The files that may contain `unsafe`; each says why it is needed.
const UNSAFE: [&str; 5] = [
    "src/deploy/backends/local/system_v.rs",
    "agent/src/allocator.rs",
    "agent/src/name_lookup.rs",
    "agent/src/postgres/pidfd.rs",
    "agent/src/watchdog/ioctl.rs",
];
const LONGEST_FILE: usize = 500;

#[test]
fn every_folder_in_src_is_a_library_with_its_root_beside_its_manifest() {
    let entries = std::fs::read_dir(root().join("src")).unwrap().map(|entry| entry.unwrap().path());
    let entries = entries.filter(|path| !path.ends_with("main.rs") && !path.ends_with("lib.rs"));
    let libraries = entries.chain(
        ["agent/core", "agent/etcd", "agent/formats", "agent/http", "agent/tls"].map(|folder| root().join(folder)),
    );
    let files = libraries.flat_map(|folder| [folder.join("Cargo.toml"), folder.join("lib.rs")]);
    let missing = files.filter(|file| !file.exists()).map(|file| format!("{} is missing", file.display()));
    assert_none(&missing.collect::<Vec<_>>());
}

/// Uses of a higher module in the crate whose sources are in `folder`.
fn upward_uses(files: &Files, folder: &str, layers: &[&str]) -> Vec<String> {
    let layer = |module: &str| layers.iter().position(|known| *known == module);
    let mut wrong = Vec::new();
    for (path, code) in without_tests(files) {
        let inside = folder_of_children(path.strip_prefix(folder).unwrap());
        // `lib.rs` and `main.rs` are above all modules.
        let Some(module) = inside.iter().next().map(|name| name.to_string_lossy()) else { continue };
        let Some(own) = layer(&module) else {
            wrong.push(format!("{}: {module} is missing in LAYERS", path.display()));
            continue;
        };
        let to_the_root = ["crate::".to_owned(), "super::".repeat(inside.iter().count())];
        let used = to_the_root.iter().flat_map(|prefix| names_after(prefix, &code));
        let above = used.filter(|used| layer(used).is_some_and(|used| used > own));
        wrong.extend(above.map(|used| format!("{} uses {used}, which is above {module}", path.display())));
    }
    wrong
}

#[test]
fn modules_depend_one_way() {
    for (folder, layers) in LAYERS {
        let mut files = below(folder, "rs");
        files.retain(|path, _| !path.starts_with(Path::new(folder).join("tests")));
        assert!(files.len() >= layers.len(), "{folder}");
        assert_none(&upward_uses(&files, folder, layers));
    }
}

#[test]
fn a_use_of_a_higher_module_is_found() {
    let files = given(&[
        ("src/lib.rs", "use crate::high;"),
        ("src/high.rs", "use crate::low;"),
        ("src/low/mod.rs", "#[cfg(test)]\nmod tests;\nuse crate::{high::A, low};"),
        ("src/low/inner.rs", "use super::super::high::A;"),
        ("src/low/sibling.rs", "use super::high;"),
        ("src/low/tests.rs", "use crate::high;"),
        ("src/new.rs", ""),
    ]);
    let expected = [
        "src/low/inner.rs uses high, which is above low",
        "src/low/mod.rs uses high, which is above low",
        "src/new.rs: new is missing in LAYERS",
    ];
    assert_eq!(upward_uses(&files, "src", &["low", "high"]), expected);
}

/// Uses of files, the network, processes or clocks.
fn io_uses(files: &Files) -> Vec<String> {
    let io = Regex::new(IO).unwrap();
    let mut wrong = Vec::new();
    for (path, code) in without_tests(files) {
        let of_std = names_after("std::", &code).into_iter().filter(|name| IO_OF_STD.contains(&name.as_str()));
        let others = io.find_iter(&code).map(|found| found.as_str().to_owned());
        let used = of_std.map(|name| format!("std::{name}")).chain(others);
        wrong.extend(used.map(|used| format!("{} uses {used}", path.display())));
    }
    wrong
}

#[test]
fn pure_modules_do_no_io() {
    assert_none(&io_uses(&PURE.iter().flat_map(|folder| below(folder, "rs")).collect()));
}

#[test]
fn io_is_found() {
    let files = given(&[
        ("a.rs", "#[cfg(test)]\nuse std::env;\nfn f() { Instant::now(); }"),
        ("b.rs", "use std::{fmt, fs}; // not tokio"),
        ("testing.rs", "fn f() { std::process::exit(1) }"),
    ]);
    assert_eq!(io_uses(&files), ["a.rs uses Instant::now", "b.rs uses std::fs", "testing.rs uses std::process"]);
}

/// Differences between the files with unsafe code and those that may have it.
fn misplaced_unsafe(files: &Files, allowed: &[&str]) -> Vec<String> {
    let word = Regex::new(r"\bunsafe\b").unwrap();
    let found = without_tests(files).into_iter().filter(|(_, code)| word.is_match(code));
    let found: Vec<_> = found.map(|(path, _)| path.display().to_string()).collect();
    let new = found.iter().filter(|path| !allowed.contains(&path.as_str()));
    let gone = allowed.iter().filter(|path| !found.iter().any(|found| found == *path));
    let new = new.map(|path| format!("{path} has unsafe code"));
    new.chain(gone.map(|path| format!("{path} has no unsafe code: remove it from UNSAFE"))).collect()
}

#[test]
fn unsafe_code_stays_in_its_modules() {
    let files = ["src", "agent"].into_iter().flat_map(|folder| below(folder, "rs")).collect();
    assert_none(&misplaced_unsafe(&files, &UNSAFE));
}

#[test]
fn unsafe_code_in_another_module_is_found() {
    let files = given(&[
        ("allowed.rs", "unsafe fn f() {}"),
        ("new.rs", "#[cfg(test)]\nmod tests {}\nfn f() { unsafe { g() } }"),
        ("old.rs", "// unsafe { g() }"),
    ]);
    let expected = ["new.rs has unsafe code", "old.rs has no unsafe code: remove it from UNSAFE"];
    assert_eq!(misplaced_unsafe(&files, &["allowed.rs", "old.rs"]), expected);
}

fn long_files(files: &Files) -> Vec<String> {
    let lengths = files.iter().map(|(path, text)| (path, text.lines().count()));
    let long = lengths.filter(|(_, lines)| *lines > LONGEST_FILE);
    long.map(|(path, lines)| format!("{} has {lines} lines, more than {LONGEST_FILE}: split it", path.display()))
        .collect()
}

#[test]
fn files_have_one_job() {
    assert_none(&long_files(&below(".", "rs")));
}

#[test]
fn a_long_file_is_found() {
    let files = given(&[("full.rs", &"\n".repeat(LONGEST_FILE)), ("long.rs", &"\n".repeat(LONGEST_FILE + 1))]);
    assert_eq!(long_files(&files), ["long.rs has 501 lines, more than 500: split it"]);
}

#[test]
fn a_clone_on_windows_gets_the_line_ends_of_linux() {
    assert!(crate::files::read(".gitattributes").lines().any(|line| line == "* text=auto eol=lf"));
}
