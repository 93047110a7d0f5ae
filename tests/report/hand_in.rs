//! The report to hand in: its length, its links, and the folder into which it is written.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;
use std::process::Command;

use labrun::lab::model::Lang;
use labrun::record::Run;
use labrun::record::start::{ServiceList, Start, StoreLog};
use labrun::report::Templates;
use labrun::report::hand_in::{HandIn, Names, render};

use super::{LANGS, ended, fixture, read, report};
use crate::support::CommandResult;

fn short(run: &Run, lang: Lang, names: &Names) -> HandIn {
    let made = render(run, lang, &Templates::builtin(), names).unwrap();
    assert!(made.failures.is_empty(), "{:?}", made.failures);
    made
}

#[test]
fn the_reference_lab_needs_at_most_3200_words_and_differs_from_the_full_report_only_in_the_points() {
    // Only the report to hand in has the names that GitLab needs.
    let anchor_name = regex::Regex::new(r#"(<a id="[^"]+") name="[^"]+""#).unwrap();
    for lang in LANGS {
        let readme = short(&fixture::passed(), lang, &Names::default()).readme;
        let readme = anchor_name.replace_all(&readme, "$1");
        let words = readme.split_whitespace().count();
        assert!((1_000..=3_200).contains(&words), "{lang:?}: {words} words");
        let of_run = labrun::report::render(&fixture::passed(), lang, &Templates::builtin()).unwrap().markdown;
        let of_run = of_run.replace(&format!(".{}.md#", lang.code()), ".md#");
        let differing: Vec<_> = of_run.lines().zip(readme.lines()).filter(|(full, short)| full != short).collect();
        assert!(matches!(differing[..], [(full, _)] if full.starts_with("**✓")), "{differing:?}");
    }
}

#[test]
fn it_awards_itself_no_points_and_ends_with_its_conclusion() {
    for (name, run) in ended::all().into_iter().chain([("passed", fixture::passed())]) {
        let readme = short(&run, Lang::En, &Names::default()).readme;
        assert!(!readme.contains("points:") && !readme.contains("parts passed"), "{name}");
        assert_eq!(readme.contains("All checks passed."), name == "passed", "{name}");

        let conclusion = readme.split_once("\n## Conclusion\n\n").unwrap().1;
        assert!(!conclusion.contains("\n\n"), "{name}: something follows the list of the parts");
    }
}

#[test]
fn the_first_part_shows_the_start() {
    let mut run = fixture::passed();
    let services = ServiceList { command: "docker compose ps".to_owned(), output: "zoo running\n".to_owned() };
    let lines = vec!["INFO binding to port 2181 with password=s3cr3t".to_owned()];
    run.start = Start { services: Some(services), store_log: Some(StoreLog { node: "zoo".to_owned(), lines }) };

    let made = short(&run, Lang::En, &Names::default());
    let part = read::section(&made.readme, "## Part 1");
    for text in ["(images/start.en.svg)", "The start of ZooKeeper · log of zoo", "INFO binding to port 2181"] {
        assert!(part.contains(text), "{part}");
    }
    assert!(!part.contains("s3cr3t"));
    let (_, picture) = made.files().into_iter().find(|(path, _)| path == "images/start.en.svg").unwrap();
    assert!(picture.contains("docker compose ps") && picture.contains("zoo running"));
}

#[test]
fn the_printed_page_refers_to_nothing_outside_itself() {
    let outside = regex::Regex::new(r"\bF\d+\b|evidence|by.hand|run\.json|>Facts<|<a class=.ref").unwrap();
    for (name, run) in [("passed", fixture::passed()), ("failed", ended::failed())] {
        let student = Student::with(&run);
        student.report(&["--format", "pdf"]).ends(0);
        let page = student.read("report.html");
        let (_, body) = page.split_once("<main>").unwrap();
        assert_eq!(outside.find(body).map(|found| found.as_str()), None, "{name}");
        assert!(student.read("README.md").contains("(evidence.md#f2)"), "{name}");
    }
}

#[test]
fn a_lab_keeps_its_own_layout_and_its_use_of_short() {
    let text = "{% if short %}Brief.{% else %}In detail.{% endif %}";
    let layout = "Mine, by {{ names.author }}: {{ parts[0].checks[0] }}";
    let templates =
        Templates::builtin().with("report/checks/cluster-ready.en.md.j2", text).with("report/hand-in.md.j2", layout);
    let names = Names { author: Some("A".to_owned()), ..Names::default() };
    let readme = render(&fixture::passed(), Lang::En, &templates, &names).unwrap().readme;
    assert!(readme.starts_with("Mine, by A") && readme.contains("Brief."), "{readme}");
    assert!(labrun::report::render(&fixture::passed(), Lang::En, &templates).unwrap().markdown.contains("In detail."));
}

#[test]
fn every_link_and_picture_has_its_target() {
    for (name, run) in ended::all().into_iter().chain([("passed", fixture::passed())]) {
        for lang in LANGS {
            let made = short(&run, lang, &Names::default());
            let (readme, evidence) = (read::page(&made.readme), read::page(&made.evidence));
            let headings = evidence.headings.iter().map(|(_, text)| format!("evidence.md#{}", text.to_lowercase()));
            let targets: Vec<String> = (readme.anchors.iter().map(|anchor| format!("#{anchor}")))
                .chain(evidence.anchors.iter().map(|anchor| format!("evidence.md#{anchor}")))
                .chain(headings)
                .chain(["by-hand.md#by-hand".to_owned()])
                .collect();
            assert!(readme.links.iter().any(|link| link.starts_with("evidence.md#")), "{name}");
            assert_eq!(readme.links.iter().find(|link| !targets.contains(link)), None, "{name}");
            let pictures: Vec<_> =
                made.files().into_iter().map(|(path, _)| path).filter(|p| p.ends_with(".svg")).collect();
            assert!(readme.images.iter().all(|path| pictures.contains(path)), "{name}");
            assert_eq!(readme.images.len() + evidence.images.len(), pictures.len(), "{name}");
        }
    }
}

#[test]
fn a_part_that_did_not_pass_has_its_reason_and_proves_nothing() {
    for (name, run) in ended::all() {
        let readme = short(&run, Lang::En, &Names::default()).readme;
        let (prose, conclusion) = (read::page(&readme).prose, readme.split_once("\n## Conclusion\n").unwrap().1);
        for part in run.parts.iter().filter(|part| part.verdict != labrun::record::Verdict::Pass) {
            let reason = part.reason.as_ref().filter(|_| part.verdict != labrun::record::Verdict::Skipped);
            assert!(
                reason.iter().all(|reason| reason
                    .en()
                    .split('`')
                    .all(|piece| readme.contains(piece) || prose.contains(piece.trim()))),
                "{name}: {prose}"
            );
            assert!(part.checks.iter().all(|check| !conclusion.contains(check.proves.get(Lang::En).trim())), "{name}");
        }
    }
}

#[test]
fn the_step_at_which_a_check_stopped_is_shown_once() {
    let run = ended::at("routing", "statistics", labrun::record::Verdict::Fail, Default::default());
    let step = run.parts[2].checks[0].steps.iter().find(|step| step.id == "statistics").unwrap();
    let caption = format!("*{} · haproxy", step.title.get(Lang::En));
    assert_eq!(short(&run, Lang::En, &Names::default()).readme.matches(&caption).count(), 1);
}

#[test]
fn both_reports_say_what_ran() {
    let said = |backend: &str| {
        let run = Run { backend: backend.to_owned(), ..fixture::passed() };
        [report(&run, Lang::En).markdown, short(&run, Lang::En, &Names::default()).readme]
    };
    let about_local = [
        "not in containers of their own",
        "managed by labrun-agent",
        "did not build or start",
        "none of its containers ran",
    ];
    for text in said("local") {
        assert_eq!(about_local.map(|words| text.contains(words)), [true; 4]);
    }
    let about_image = ["This Dockerfile was not built", "The experiments used labrun's own image"];
    for (backend, is_said) in [("docker", true), ("local", false), ("attached", false)] {
        for text in said(backend) {
            assert_eq!(about_image.map(|words| text.contains(words)), [is_said; 2], "{backend}");
        }
    }
    for text in said("attached") {
        assert!(text.contains("labrun ran the checks") && !text.contains("managed by"));
        assert_eq!(about_local.map(|words| text.contains(words)), [false; 4]);
    }
}

#[test]
fn an_asynchronous_standby_is_named_as_such() {
    let mut run = fixture::passed();
    for cluster in run.facts.iter_mut().filter_map(|fact| fact.value.get_mut("cluster")) {
        cluster["sync_standbys"] = serde_json::json!([]);
    }
    assert!(
        report(&run, Lang::En).markdown.contains("**pg-slave** is synchronous through `synchronous_standby_names`")
    );

    for members in run.facts.iter_mut().filter_map(|fact| fact.value.pointer_mut("/cluster/members")?.as_array_mut()) {
        members.iter_mut().filter(|it| it["sync_state"] == "sync").for_each(|it| it["sync_state"] = "async".into());
    }
    for (lang, words) in
        [(Lang::En, "**pg-slave** replicates asynchronously"), (Lang::Ru, "асинхронная реплика — **pg-slave**")]
    {
        let text = report(&run, lang).markdown;
        assert!(text.contains(words) && !text.contains(" ****"), "{text}");
    }
}

#[test]
fn names_are_text() {
    let name = "<b>O'Neil</b> [x](#f1) *Ёж* `1` \\";
    let names = Names { author: Some(format!("{name}\n# A")), group: Some("P_4 | $5$".to_owned()), instructor: None };
    let [named, plain] =
        [names, Names::default()].map(|names| read::page(&short(&fixture::passed(), Lang::En, &names).readme));
    assert!(named.prose.contains(&format!("Author: {name} # A")) && named.prose.contains("Group: P_4 | $5$"));
    assert!(!named.prose.contains("Instructor"));
    assert_eq!((named.headings, named.links, named.html), (plain.headings, plain.links, plain.html));
}

/// A stored run, and a folder for its report.
struct Student(tempfile::TempDir);

impl Student {
    fn with(run: &Run) -> Student {
        let student = Student(tempfile::tempdir().unwrap());
        fs::write(student.0.path().join("run.json"), serde_json::to_vec(run).unwrap()).unwrap();
        student
    }

    /// `PATH` has only the programs in the student's own folder.
    fn report(&self, args: &[&str]) -> CommandResult {
        let mut labrun = Command::new(env!("CARGO_BIN_EXE_labrun"));
        labrun.args(["report", "./", "--to", "report"]).args(args).current_dir(self.0.path());
        CommandResult::of(labrun.env_clear().env("PATH", self.0.path()).output().unwrap())
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join("report").join(name)
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap()
    }
}

#[test]
fn an_unchanged_report_is_replaced_with_its_pictures() {
    let student = Student::with(&fixture::passed());
    assert_eq!(student.report(&["--author", "A"]).ends(0).out, "report: report/README.md\n");
    // As Git does on Windows.
    fs::write(student.path("README.md"), student.read("README.md").replace('\n', "\r\n")).unwrap();
    fs::write(student.path("images/mine.svg"), "mine").unwrap();

    student.report(&["--author", "B", "--lang", "ru"]).ends(0);
    assert!(student.read("README.md").contains("**Автор:** B"));
    assert!(student.path("images/topology.ru.svg").exists() && !student.path("images/topology.en.svg").exists());
    assert_eq!(student.read("images/mine.svg"), "mine");
}

#[test]
fn a_changed_file_is_never_overwritten() {
    let student = Student::with(&fixture::passed());
    student.report(&[]).ends(0);
    let (edited, evidence) = (student.read("README.md") + "\nMy own conclusion.\n", student.read("evidence.md"));
    fs::write(student.path("README.md"), &edited).unwrap();

    assert!(student.report(&[]).ends(0).err.contains("your changes to README.md were kept"));
    let refused = student.report(&["--lang", "ru"]).ends(4);
    assert!(refused.err.contains("LR0608") && refused.err.contains("README.md"), "{}", refused.err);
    assert_eq!((student.read("README.md"), student.read("evidence.md")), (edited, evidence));
    assert!(!student.path("images/topology.ru.svg").exists());
}

#[test]
fn the_readme_of_a_repository_is_not_overwritten() {
    let student = Student::with(&fixture::passed());
    fs::create_dir(student.path("")).unwrap();
    fs::write(student.path("README.md"), "# My project\n").unwrap();
    student.report(&[]).ends(4);
    assert_eq!((student.read("README.md").as_str(), student.path("evidence.md").exists()), ("# My project\n", false));
}

#[test]
fn the_list_of_checksums_cannot_remove_other_files() {
    let student = Student::with(&fixture::passed());
    student.report(&[]).ends(0);
    let list = student.read(".labrun-report");
    let entry = list.lines().find(|line| line.ends_with("README.md")).unwrap();
    fs::copy(student.path("README.md"), student.path("../other.svg")).unwrap();
    fs::write(student.path(".labrun-report"), list.clone() + &entry.replace("README.md", "images/../../other.svg"))
        .unwrap();
    student.report(&["--author", "B"]).ends(0);
    assert!(student.path("../other.svg").exists());
}

#[test]
fn without_a_browser_the_page_is_left_for_printing_by_hand() {
    let student = Student::with(&fixture::passed());
    student.report(&[]).ends(0);
    fs::write(student.path("README.md"), student.read("README.md") + "\nMy own conclusion.\n").unwrap();
    let printed = student.report(&["--format", "pdf"]).ends(0);
    assert!(["report/report.html", "Ctrl+P"].iter().all(|part| printed.out.contains(part)), "{}", printed.out);
    let page = student.read("report.html");
    assert!(page.contains("My own conclusion.") && page.contains("<svg"));

    let targets = Vec::from_iter(page.split("href=\"#").skip(1).map(|rest| rest.split('"').next().unwrap()));
    assert!(targets.contains(&"file-dockerfile"));
    for target in targets {
        assert!(page.contains(&format!("id=\"{target}\"")), "the page lacks {target}");
    }
}

#[test]
fn an_edited_report_is_printed_without_its_run_and_with_the_pictures_in_its_folder() {
    let student = Student::with(&fixture::passed());
    student.report(&["--author", "A"]).ends(0);
    let pictures = student.read("README.md").matches("](images/").count();
    let own = "\nMy own conclusion. ![Mine](mine.png) ![Outside](../other.png)\n";
    fs::write(student.path("README.md"), student.read("README.md") + own).unwrap();
    for name in ["mine.png", "../other.png"] {
        fs::write(student.path(name), "picture").unwrap();
    }

    let mut labrun = Command::new(env!("CARGO_BIN_EXE_labrun"));
    labrun.args(["report", "--to", "report", "--format", "pdf"]).current_dir(student.0.path());
    CommandResult::of(labrun.env_clear().output().unwrap()).ends(0);

    let page = student.read("report.html");
    assert!(page.contains("My own conclusion.") && page.contains("<em>Outside</em>"));
    assert_eq!(page.matches("src=\"data:image/").count(), pictures + 1);
}

#[test]
fn with_the_launcher_the_commands_have_no_address_of_its_container() {
    let student = Student::with(&fixture::passed());
    let mut labrun = Command::new(env!("CARGO_BIN_EXE_labrun"));
    labrun.args(["report", "./", "--to", "report"]).current_dir(student.0.path());
    CommandResult::of(labrun.env("LABRUN_LAUNCHED", "false\n\n\nlabrun").output().unwrap()).ends(0);

    let commands = student.read("by-hand.md");
    let requests =
        Vec::from_iter(commands.lines().filter(|line| line.starts_with("curl") || line.starts_with("zkCli")));
    assert!(!requests.is_empty() && requests.iter().all(|line| line.contains("//127.0.0.1:")), "{requests:#?}");
    assert!(commands.find("To repeat the lab by hand") < commands.find("```"));
}

#[test]
fn a_browser_that_fails_is_an_error_and_leaves_the_page() {
    let student = Student::with(&fixture::passed());
    std::os::unix::fs::symlink("/bin/false", student.0.path().join("chromium")).unwrap();
    assert!(student.report(&["--format", "pdf"]).ends(4).err.contains("LR0609"));
    assert!(student.path("report.html").exists());
}

#[test]
fn an_interruption_while_printing_leaves_no_files_of_the_browser() {
    let student = Student::with(&fixture::passed());
    let browser = student.0.path().join("chromium");
    // A browser takes some time to end.
    fs::write(&browser, "#!/bin/sh\nkill -TERM $PPID\nexec /bin/sleep 1\n").unwrap();
    fs::set_permissions(browser, fs::Permissions::from_mode(0o755)).unwrap();
    student.report(&["--format", "pdf"]).ends(130);
    let names: Vec<_> = fs::read_dir(student.path("")).unwrap().flatten().map(|file| file.file_name()).collect();
    assert!(!names.iter().any(|name| name.to_string_lossy().starts_with("labrun-print")), "{names:?}");
}
