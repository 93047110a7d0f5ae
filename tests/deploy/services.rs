//! Nodes that run any program, in a lab without PostgreSQL.

use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use crate::support::{Sandbox, lab};

/// A copy of the lab `services` with one change.
fn changed(sandbox: &Sandbox, from: &str, to: &str) -> String {
    let (source, dir) = (lab("services"), sandbox.dir().join("changed"));
    labrun::lab::library::in_folder(Path::new(&source)).copy_into(&dir).unwrap();
    let text = std::fs::read_to_string(dir.join("lab.yaml")).unwrap();
    assert!(text.contains(from), "{from}");
    std::fs::write(dir.join("lab.yaml"), text.replace(from, to)).unwrap();
    dir.display().to_string()
}

/// Writes the files of a page of the manual: each block that follows a line with only a path and a colon.
fn example(sandbox: &Sandbox, page: &str) -> String {
    let text = std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(page)).unwrap();
    let dir = sandbox.dir().join("example");
    for block in regex::Regex::new(r"(?m)^`([\w./-]+)`[^`\n]*:\n+```\w*\n((?s).*?)^```").unwrap().captures_iter(&text) {
        let path = dir.join(&block[1]);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, &block[2]).unwrap();
    }
    dir.display().to_string()
}

#[test]
fn the_examples_of_the_manual_work() {
    let sandbox = Sandbox::new();
    sandbox.labrun(&["run", &example(&sandbox, "docs/instructors/services.md"), "--no-publish"]).ends(0);
    let sandbox = Sandbox::new();
    sandbox.labrun(&["run", &example(&sandbox, "docs/instructors/redis.md")]).ends(0);
}

#[test]
fn services_share_a_volume_reach_each_other_and_survive_faults() {
    let sandbox = Sandbox::new();
    sandbox.labrun(&["run", &lab("services")]).ends(0);
    sandbox.labrun(&["deploy", &lab("services")]).ends(0);
    let other = sandbox.labrun(&["deploy", &changed(&sandbox, "greeting: hello", "greeting: hi")]).ends(7);
    assert!(other.err.contains("another lab with the same name"), "{}", other.err);
    sandbox.labrun(&["destroy"]).ends(0);
    sandbox.assert_nothing_left();
}

#[test]
fn what_cannot_run_here_is_reported_before_anything_starts() {
    let sandbox = Sandbox::new();
    for (from, to, remedy) in [
        ("[haproxy, -db, -f, haproxy.cfg], package: haproxy", "[no-such], package: its-package", "install its-package"),
        ("{bash: bash}", "{/usr/lib/*/no-such.so: libsuch}", "install libsuch"),
        ("program: {command: [./write]}", "image: busybox", "--backend docker"),
    ] {
        let lab = changed(&sandbox, from, to);
        for command in ["deploy", "doctor"] {
            let output = sandbox.labrun(&[command, &lab]).ends(4).all();
            assert!(output.contains(remedy), "{output}");
        }
        sandbox.assert_nothing_left();
    }
}

#[test]
fn a_service_that_keeps_failing_is_reported_with_its_log() {
    let sandbox = Sandbox::new();
    let lab = changed(&sandbox, "[./write]", "[sh, -c, 'echo no licence; exit 3']");
    let result = sandbox.labrun(&["deploy", &lab, "--clean-on-failure"]).ends(4);
    assert!(result.err.contains("writer") && result.err.contains("no licence"), "{}", result.err);
    sandbox.assert_nothing_left();
}

#[test]
fn a_crash_is_a_mistake_in_any_words_unless_they_are_about_the_machine() {
    for (words, code) in [("FATAL no such directive", 1), ("no licence", 3), ("FATAL Address already in use", 4)] {
        let sandbox = Sandbox::new();
        let lab = changed(&sandbox, "[./write]", &format!("[sh, -c, 'echo {words}; exit 3']"));
        let output = sandbox.labrun(&["run", &lab, "--clean"]).ends(code).all();
        assert!(output.contains(words) && output.contains("report.en.md") == (code != 4), "{output}");
    }
}

/// The loader prints a warning for each program that gets the variable. labrun-agent, which may be root, must not.
#[test]
fn the_variables_of_a_lab_reach_only_its_own_programs() {
    let sandbox = Sandbox::new();
    sandbox.labrun(&["deploy", &changed(&sandbox, "{GREETING:", "{LD_PRELOAD: /no-such.so, GREETING:")]).ends(0);
    let output = sandbox.labrun(&["exec", "writer", "--", "true"]).ends(0).all();
    assert_eq!(output.matches("/no-such.so").count(), 1, "{output}");
}

#[test]
fn a_service_cannot_choose_its_user_or_the_file_that_is_read_as_its_log() {
    let sandbox = Sandbox::new();
    sandbox.labrun(&["deploy", &lab("services")]).ends(0);
    let private = sandbox.dir().join("private");
    std::fs::write(&private, "not a log").unwrap();
    let change =
        format!("sed -i '/\"user\":/d' node.json && rm out/index.txt && ln -s {} service.log.1", private.display());
    sandbox.labrun(&["exec", "writer", "--", "sh", "-c", &change]).ends(0);
    assert!(!sandbox.labrun(&["logs", "writer"]).all().contains("not a log"));
    sandbox.labrun(&["exec", "writer", "--", "sh", "-c", "rm service.log.1"]).ends(0);
    sandbox.labrun(&["restart", "writer"]).ends(0);
    let owner = || sandbox.labrun(&["exec", "writer", "--", "sh", "-c", "stat -c %u out/index.txt"]).out;
    crate::support::until("the service has written its file again", || !owner().is_empty());
    assert_ne!(owner().trim(), "0");
}

#[test]
fn a_deployment_without_processes_in_its_plan_is_started_again() {
    let sandbox = Sandbox::new();
    let deploy = ["deploy", &lab("keeper"), "--no-publish"];
    sandbox.labrun(&deploy).ends(0);
    sandbox.labrun(&["stop", "zoo"]).ends(0);
    // As a released version left it if it was killed before it had written the node's folder.
    let mut state = sandbox.state("keeper");
    state["plan"]["nodes"][0].as_object_mut().unwrap().remove("process").unwrap();
    std::fs::write(sandbox.output.join("keeper/deployment.json"), state.to_string()).unwrap();
    std::fs::remove_file(Path::new(state["nodes"][0]["dir"].as_str().unwrap()).join("node.json")).unwrap();
    sandbox.labrun(&deploy).ends(0);
}

/// The files below `dir` that all users can read, with their texts.
fn public_files(dir: &Path) -> Vec<(PathBuf, String)> {
    let mut files = Vec::new();
    for entry in std::fs::read_dir(dir).unwrap().flatten() {
        let (path, about) = (entry.path(), entry.metadata().unwrap());
        if about.permissions().mode() & 0o005 != 0 && about.is_dir() {
            files.extend(public_files(&path));
        } else if about.permissions().mode() & 0o004 != 0 && about.is_file() && about.len() < 1 << 22 {
            files.extend(std::fs::read_to_string(&path).map(|text| (path, text)));
        }
    }
    files
}

#[test]
fn no_output_and_no_public_file_has_a_secret() {
    let (sandbox, lab) = (Sandbox::new(), lab("secrets"));
    let [export, hand_in] = ["export", "hand-in"].map(|name| sandbox.dir().join(name).display().to_string());
    let commands: [&[&str]; 7] = [
        &["run", &lab],
        &["verify", "--json"],
        &["report", "--to", &hand_in],
        &["step"],
        &["step", "--quit"],
        &["export", "compose", &export, &lab],
        &["status", "--json"],
    ];
    for words in commands {
        let output = sandbox.labrun(words).all();
        assert!(!output.contains("Xq7"), "{words:?}: {output}");
    }
    for words in [&["logs", "talker"][..], &["exec", "talker", "--", "sh", "-c", "env; cat app.conf key"]] {
        let output = sandbox.labrun(words).ends(0).all();
        assert!(output.contains("ADMIN_PASSWORD=********\n") && !output.contains("Xq7"), "{output}");
    }
    let files = public_files(sandbox.dir());
    for name in ["report.en.html", "junit.xml", "evidence.md"] {
        assert!(files.iter().any(|(path, _)| path.ends_with(name)), "{name}");
    }
    for name in ["run.json", "events.jsonl"] {
        assert!(files.iter().all(|(path, _)| !path.ends_with(name)), "{name}");
        let text = std::fs::read_to_string(sandbox.output.join("secrets/runs/latest").join(name)).unwrap();
        assert!(!text.contains("Xq7"), "{name}: {text}");
    }
    files.iter().for_each(|(path, text)| assert!(!text.contains("Xq7"), "{}: {text}", path.display()));
    assert!(std::fs::read_to_string(Path::new(&export).join("docker-compose.yml")).unwrap().contains("Xq7-of-url"));
}

#[test]
fn nothing_mentions_a_cluster_that_does_not_exist() {
    let sandbox = Sandbox::new();
    // The first step fails, so that labrun also collects its diagnosis.
    let lab = changed(&sandbox, "greeting: hello", "greeting: hi");
    let mut texts = Vec::new();
    for lang in ["en", "ru"] {
        let commands: [(&[&str], i32); 6] = [
            (&["run", &lab], 1),
            (&["deploy", &lab], 0),
            (&["status"], 0),
            (&["watch", "--looks", "1"], 0),
            (&["logs", "nobody"], 6),
            (&["exec", "web", "--", "false"], 1),
        ];
        texts.extend(
            commands.map(|(words, code)| sandbox.labrun(&[&["--lang", lang], words].concat()).ends(code).all()),
        );
        let read =
            |name| std::fs::read_to_string(sandbox.output.join(format!("services/runs/latest/{name}.{lang}.md")));
        texts.push(["report", "by-hand", "evidence"].map(|name| read(name).unwrap()).concat());
    }
    for word in ["cluster", "leader", "zookeeper", "patroni", "`ttl`", "role", "кластер", "лидер", "роли"]
    {
        texts.iter().for_each(|text| assert!(!text.to_lowercase().contains(word), "{word}: {text}"));
    }
    assert!(texts[1].contains("web:health ") && texts[2].contains("| web  | health |"), "{texts:?}");
    assert!(texts[6].contains("until request 204 web:8081/up") && texts[6].contains("run_in writer "), "{}", texts[6]);
    assert!(texts[6].contains("$ labrun exec writer -- sh -c "), "{}", texts[6]);
    let script = std::fs::metadata(sandbox.output.join("services/runs/latest/project/writer/write")).unwrap();
    assert_ne!(script.permissions().mode() & 0o100, 0, "the report's project can run");
    for words in [&["sql", "select 1"][..], &["stop", "leader"]] {
        assert!(sandbox.labrun(words).ends(6).err.contains("needs PostgreSQL"));
    }
    assert!(sandbox.labrun(&["fault", "crash", "web"]).ends(4).err.contains("a PostgreSQL node is needed"));
    sandbox.labrun(&["fault", "pause", "web"]).ends(0);
    assert!(sandbox.labrun(&["watch", "--looks", "1"]).ends(0).all().contains("web frozen"));
}
