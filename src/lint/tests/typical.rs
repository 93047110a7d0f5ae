//! Tests with typical projects: one without mistakes, the reference project, and each known mistake.

use std::sync::Arc;

use super::cases::linted;
pub(crate) use super::mistakes::{Files, Mistake, changed, clean};
use super::mistakes::{MISTAKES, project};
use crate::*;
use labrun_yaml::diagnostic::File;

pub(crate) fn found(files: &Files) -> Vec<Diagnostic> {
    diagnostics(&Submission::of(files))
}

/// A finding in one line: code, location, message.
fn line(finding: &Diagnostic) -> String {
    let place = finding.place().unwrap_or_default();
    format!("{} {place} {}", finding.code, finding.message)
}

pub(crate) fn lines(files: &Files) -> Vec<String> {
    found(files).iter().map(line).collect()
}

#[test]
fn a_project_without_mistakes_has_no_findings() {
    assert_eq!(lines(&project!("clean")), Vec::<String>::new());
}

#[test]
fn the_reference_project_has_warnings_but_no_errors() {
    let findings = found(&project!("reference"));
    assert!(findings.iter().all(|finding| finding.warning), "{:?}", lines(&project!("reference")));
    let mut codes: Vec<_> = findings.iter().map(|finding| finding.code).collect();
    codes.dedup();
    for code in [Code::RewindCannotWork, Code::NoVolume, Code::OneZookeeper] {
        assert!(codes.contains(&code), "{code} is missing from {codes:?}");
    }
}

#[test]
fn only_lost_indentation_is_reported_and_it_is_restored_correctly() {
    let findings = found(&project!("flattened"));
    assert_eq!(
        findings.iter().map(|f| (f.code, f.file.as_ref().map_or("", |file| file.name.as_str()))).collect::<Vec<_>>(),
        [
            (Code::IndentationLost, "docker-compose.yml"),
            (Code::IndentationLost, "postgres0.yml"),
            (Code::IndentationLost, "postgres1.yml")
        ]
    );
    // With the suggested texts, the project works.
    let restored = project!("flattened").into_iter().map(|file| {
        let text = labrun_compose::restore::likely_original(&file).unwrap_or_else(|| file.text.clone());
        Arc::new(File::new(file.name.clone(), text))
    });
    assert_eq!(
        found(&restored.collect()).iter().map(|finding| finding.code).collect::<Vec<_>>(),
        found(&project!("reference")).iter().map(|finding| finding.code).collect::<Vec<_>>()
    );
}

#[test]
fn each_known_mistake_is_reported_without_other_findings() {
    let wrong: Vec<String> = MISTAKES.iter().filter_map(misjudged).collect();
    assert_eq!(wrong, Vec::<String>::new());
}

/// Why a mistake is not reported as expected.
pub(crate) fn misjudged((name, from, to, code, place, words): &Mistake) -> Option<String> {
    let mut findings = found(&changed(name, from, to));
    // A container's own health check can suffer from the same mistake.
    findings.retain(|finding| finding.code == *code || !finding.message.en().contains("never becomes healthy"));
    let printed: Vec<String> = findings.iter().map(line).collect();
    let first = findings.first();
    let text = first.map(|f| {
        format!("{} {} {:?}", f.message, f.help.as_ref().map(labrun_locale::Text::en).unwrap_or_default(), f.labels)
    });
    let why = match (first, text) {
        (None, _) => "passes",
        _ if !findings.iter().all(|finding| finding.code == *code) => "another code",
        (_, Some(text)) if !text.contains(words) => "another message",
        (Some(first), _) if !first.place().unwrap_or_default().starts_with(place) => "another location",
        (Some(first), _) if first.help.is_none() => "no help",
        _ => return None,
    };
    Some(format!("{name}: {to:?}: {why}: {printed:?}"))
}

#[test]
fn tags_that_exclude_all_nodes_are_reported() {
    let mut files = changed("postgres0.yml", "nofailover: false", "nofailover: true");
    assert_eq!(found(&files).iter().map(|f| (f.code, f.warning)).collect::<Vec<_>>(), [(Code::NobodyMayLead, true)]);
    let other = files.iter_mut().find(|file| file.name == "postgres1.yml").unwrap();
    *other = Arc::new(File::new(other.name.clone(), other.text.replace("nofailover: false", "nofailover: true")));
    assert_eq!(found(&files).iter().map(|f| (f.code, f.warning)).collect::<Vec<_>>(), [(Code::NobodyMayLead, false)]);
}

#[test]
fn the_name_in_the_environment_overrides_the_file() {
    // PATRONI_NAME makes the names unique, although the files have the same name.
    let mut files = changed("postgres1.yml", "name: postgresql1", "name: postgresql0");
    assert_eq!(lines(&files), Vec::<String>::new());
    let compose = files.iter_mut().find(|file| file.name == "docker-compose.yml").unwrap();
    let text = compose.text.lines().filter(|line| !line.contains("PATRONI_NAME")).map(|line| format!("{line}\n"));
    *compose = Arc::new(File::new(compose.name.clone(), text.collect::<String>()));
    let findings = found(&files);
    assert_eq!(findings.iter().map(|finding| finding.code).collect::<Vec<_>>(), [Code::SameMember]);
    assert_eq!(findings[0].place().as_deref(), Some("postgres1.yml:2:7"));
}

#[test]
fn the_name_in_the_postgresql_section_is_read_unless_there_is_another() {
    let codes = |edit: &dyn Fn(&str) -> String| {
        let files = clean().into_iter().map(|file| {
            let text = file.text.replace("\npostgresql:\n", &format!("\npostgresql:\n  name: {}\n", file.name));
            Arc::new(File::new(file.name.clone(), edit(&text)))
        });
        found(&files.collect()).iter().map(|finding| finding.code).collect::<Vec<_>>()
    };
    assert_eq!(codes(&str::to_owned), [Code::UnreadKey; 2]);
    let is_kept = |line: &&str| !line.starts_with("name:") && !line.contains("PATRONI_NAME");
    assert_eq!(codes(&|text| text.split_inclusive('\n').filter(is_kept).collect()), []);
}

#[test]
fn removing_data_after_a_failed_rewind_is_no_way_to_rejoin_without_pg_rewind() {
    let warns = |key: &str| {
        let edit = |file: Arc<File>| Arc::new(File::new(file.name.clone(), file.text.replace("use_pg_rewind", key)));
        lines(&clean().into_iter().map(edit).collect()).iter().any(|line| line.contains("may not be able to rejoin"))
    };
    assert!(warns("remove_data_directory_on_rewind_failure"));
    assert!(!warns("remove_data_directory_on_diverged_timelines"));
}

#[test]
fn missing_parts_are_reported() {
    let mut files = project!("clean");
    files.retain(|file| file.name != "haproxy.cfg" && file.name != "postgres1.yml");
    let printed = lines(&files);
    for part in
        ["`haproxy` uses haproxy.cfg, but the project has no such file", "the build context has no postgres1.yml"]
    {
        assert!(printed.iter().any(|line| line.contains(part)), "{part}: {printed:?}");
    }
}

#[test]
fn files_are_checked_without_a_compose_file() {
    let mut files = project!("clean");
    files.retain(|file| file.name.starts_with("postgres"));
    assert_eq!(lines(&files), Vec::<String>::new());
    files[1] = Arc::new(File::new(files[1].name.clone(), files[1].text.replace("my_cluster", "other")));
    assert_eq!(found(&files).iter().map(|finding| finding.code).collect::<Vec<_>>(), [Code::OtherScope]);
}

#[test]
fn an_unreadable_file_is_reported_without_findings_that_follow_from_it() {
    let dir = tempfile::tempdir().unwrap();
    for file in project!("clean") {
        std::fs::write(dir.path().join(&file.name), &file.text).unwrap();
    }
    std::fs::write(dir.path().join("postgres1.yml"), b"scope: \xff\n").unwrap();
    std::os::unix::fs::symlink("gone.yml", dir.path().join("old.yml")).unwrap();
    let found = linted(dir.path());
    let errors: Vec<_> = found.findings.iter().filter(|finding| !finding.warning).map(line).collect();
    assert_eq!(
        errors,
        ["LR0101  postgres1.yml cannot be read: line 1 is not UTF-8, but perhaps Windows-1251; save the file as UTF-8"]
    );
    assert_eq!(found.skipped, ["old.yml cannot be read: No such file or directory (os error 2)"]);
    for name in ["docker-compose.yml", "postgres0.yml"] {
        std::fs::write(dir.path().join(name), b"\xff").unwrap();
    }
    let found = linted(dir.path());
    assert_eq!(found.findings.len(), 3, "{:?}", found.findings);
}

#[test]
fn the_ports_of_the_machine_are_asked_for_once() {
    let asked = std::cell::Cell::new(0);
    let holders = |_: &[u16]| {
        asked.set(asked.get() + 1);
        HashMap::new()
    };
    apply_rules(&Context::new(&Submission::of(&clean()), None, &holders));
    assert_eq!(asked.get(), 1);
}
