//! Finds a script with which the author starts a project. labrun never runs it, so a failure proves nothing about the project.

use std::path::Path;

use labrun_lab::{Text, text};

use crate::intake::content::text_of;
use crate::intake::unpack::files;

const EXTENSIONS: [&str; 5] = ["sh", "bash", "bat", "cmd", "ps1"];
/// The words in the name of a script that is run once, to get the project working.
const SETUP_NAMES: [&str; 7] = ["start", "setup", "init", "bootstrap", "deploy", "configure", "run"];
/// Those in the name of a script that tests a project that works already.
const TEST_NAMES: [&str; 8] = ["test", "check", "demo", "failover", "verify", "restart", "simulate", "chaos"];
/// The commands of Docker that work inside a container.
const IN_CONTAINER: [&str; 3] = ["exec", "run", "cp"];
/// The programs with which a script makes files or changes a database.
const PREPARING: [&str; 12] =
    ["psql", "pg_basebackup", "openssl", "envsubst", "sed", "cp", "copy", "chmod", "chown", "sh", "bash", "python3"];

/// Why a person must decide about a failure of the project in `dir`.
pub fn doubt(dir: &Path) -> Option<Text> {
    let script = files(dir).into_iter().find(|file| is_start_script(file))?;
    let name = script.strip_prefix(dir).unwrap_or(&script).display().to_string();
    Some(text!(
        "у проекта есть свой сценарий запуска `{name}`; labrun его не выполняет, а только запускает `docker compose up`",
        "the project has its own start script `{name}`; labrun does not run it, but only `docker compose up`"
    ))
}

fn is_start_script(file: &Path) -> bool {
    let name = file.file_name().unwrap_or_default().to_string_lossy().to_lowercase();
    if name == "makefile" {
        return text_of(file).is_some_and(|text| has_start_recipe(&text));
    }
    let Some((stem, extension)) = name.rsplit_once('.') else { return false };
    EXTENSIONS.contains(&extension) && text_of(file).is_some_and(|text| does_more_than_compose(stem, &text))
}

fn has_start_recipe(makefile: &str) -> bool {
    let lines: Vec<&str> = makefile.lines().collect();
    lines.chunk_by(|_, next| next.starts_with('\t')).any(|rule| {
        let target = rule[0].split(':').next().unwrap_or_default().to_lowercase();
        does_more_than_compose(&target, &rule[1..].join("\n"))
    })
}

/// A script that only calls `docker compose up` does what labrun has done.
fn does_more_than_compose(name: &str, script: &str) -> bool {
    if TEST_NAMES.iter().any(|word| name.contains(word)) {
        return false;
    }

    let mut starts = false;
    let mut enters_container = false;
    let mut prepares = false;
    for command in script.lines().flat_map(|line| line.split(['&', ';', '|'])) {
        let words: Vec<&str> = command.split_whitespace().map(|word| word.trim_start_matches('@')).collect();
        let Some(first) = words.first() else { continue };
        if first.starts_with('#') || ["echo", "printf", "rem", "write-host"].contains(&first.to_lowercase().as_str()) {
            continue;
        }
        let is_docker = words.iter().any(|word| word.starts_with("docker") || word.to_lowercase().contains("compose"));
        starts |= is_docker && words.contains(&"up");
        enters_container |= is_docker && words.iter().any(|word| IN_CONTAINER.contains(word));
        prepares |= PREPARING.contains(first) || first.starts_with("./");
    }

    let is_setup = SETUP_NAMES.iter().any(|word| name.contains(word));
    (starts && (enters_container || prepares)) || (is_setup && enters_container)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_named(file: &str, text: &str) -> bool {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join(file), text).unwrap();
        doubt(dir.path()).is_some_and(|doubt| doubt.en().contains(file))
    }

    #[test]
    fn a_script_that_adds_to_the_start_is_named() {
        for (file, text) in [
            ("go.sh", "docker compose up -d main\ndocker compose exec -T main psql -f /schema.sql"),
            ("up.bat", "copy a.conf b.conf\r\ndocker-compose up -d"),
            ("setup_replica.sh", "docker exec copy pg_basebackup -R"),
            ("Makefile", "up:\n\t$(COMPOSE) up -d\n\t@./replicate.sh\n"),
        ] {
            assert!(is_named(file, text), "{file}");
        }
    }

    #[test]
    fn other_scripts_withhold_no_mark() {
        for (file, text) in [
            ("start.sh", "docker compose down -v\ndocker compose up -d\nsleep 5\necho docker exec -it db psql"),
            ("init.sh", "psql -c 'CREATE TABLE t ()'"),
            ("test-failover.sh", "docker compose up -d\ndocker exec pg1 patronictl list"),
            ("psql.sh", "docker exec -it db psql"),
            ("Makefile", "up:\n\tdocker compose up -d\npsql:\n\tdocker compose exec db psql\n"),
            ("README.md", "docker compose up -d\ndocker compose exec db psql"),
        ] {
            assert!(!is_named(file, text), "{file}");
        }
    }
}
