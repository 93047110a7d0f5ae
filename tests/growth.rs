//! The work for a lab, a check or a compose project grows no faster than its size. It is counted in bytes that are allocated:
//! unlike time, they are the same in every run.

use std::alloc::{GlobalAlloc, Layout, System};
use std::cell::Cell;
use std::collections::HashMap;
use std::fs;
use std::path::Path;

use labrun::{compose, import, lab, lint};

#[path = "common/large.rs"]
mod large;

thread_local! {
    static ALLOCATED: Cell<usize> = const { Cell::new(0) };
}

/// The system's allocator, with a count for each thread.
struct Counting;

#[global_allocator]
static COUNTING: Counting = Counting;

// SAFETY: every call is passed on to the system's allocator as it is.
unsafe impl GlobalAlloc for Counting {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        let _ = ALLOCATED.try_with(|bytes| bytes.set(bytes.get() + layout.size()));
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, pointer: *mut u8, layout: Layout) {
        unsafe { System.dealloc(pointer, layout) }
    }
}

/// Does the work for inputs of two sizes, one four times the other.
fn assert_linear(make: impl Fn(&Path, usize) -> String, size: usize, work: impl Fn(&str)) {
    let [small, large] = [size, 4 * size].map(|size| {
        let dir = tempfile::tempdir().expect("a folder");
        let path = dir.path().join(make(dir.path(), size)).display().to_string();
        let before = ALLOCATED.get();
        work(&path);
        ALLOCATED.get() - before
    });
    assert!(large < 5 * small, "4 times the input takes {} times the work", large / small);
}

fn validate(path: &str) {
    let found = lab::validate(path);
    assert!(found.is_sound(), "{:?}", found.diagnostics.first());
}

#[test]
#[ignore = "slow"]
fn a_check_with_many_steps() {
    assert_linear(large::check, 40, validate);
}

#[test]
#[ignore = "slow"]
fn a_lab_with_many_parts() {
    assert_linear(large::lab, 100, validate);
}

#[test]
#[ignore = "slow"]
fn a_check_with_a_mistake_in_every_step() {
    let broken = |dir: &Path, size| {
        let name = large::check(dir, size);
        let text = fs::read_to_string(dir.join(&name)).expect("the check");
        fs::write(dir.join(&name), text.replace("expect: [\"v", "expect: [\"w")).expect("written");
        name
    };
    assert_linear(broken, 40, |path| {
        let found = lab::validate(path).error().expect("mistakes");
        assert!(!format!("{:?}", miette::Report::new(found)).is_empty());
    });
}

#[test]
#[ignore = "slow"]
fn a_project_with_many_services() {
    assert_linear(large::project, 20, |path| {
        let found = lint::lint_project(path.as_ref(), &[], &|_| HashMap::new()).expect("a project");
        assert!(!found.has_errors(), "{:?}", found.findings.first());
        import::to_lab(&compose::read(path.as_ref()).expect("a project"), "x", lint::diagnostics).expect("a lab");
    });
}
