//! Checks the programs and their versions.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use super::{Finding, Level};
use crate::backends::local::programs::{Missing, Search, requirements, without_program};
use labrun_lab::kinds::Requirement;
use labrun_lab::localized;
use labrun_topology::Plan;

pub fn examine(plan: &Plan) -> Vec<Finding> {
    let search = Search::from_env();
    let mut findings = vec![tool("labrun-agent", search.agent(), "--version")];
    let server = |bin: Result<PathBuf, Missing>| tool("PostgreSQL", bin.map(|bin| bin.join("postgres")), "--version");
    for requirement in requirements(plan) {
        match requirement {
            Requirement::Postgres if plan.new_bin_dir.is_some() => match search.two_versions() {
                Ok(both) => findings.extend(both.map(Ok).map(server)),
                Err(missing) => findings.push(server(Err(missing))),
            },
            Requirement::Postgres => findings.push(server(search.postgres_bin())),
            Requirement::ZookeeperJars => findings.push(match search.zookeeper() {
                Ok(jars) => Finding::ok("ZooKeeper", zookeeper_version(&jars)),
                Err(missing) => not_there("ZooKeeper", missing),
            }),
            Requirement::Program(program) => findings.push(match (search.program(program), &program.version) {
                // A program that a lab names is not run here, because this may be root.
                (Ok(path), None) => Finding::ok(&program.title, path.display().to_string()),
                (found, ask) => tool(&program.title, found, ask.as_deref().unwrap_or_default()),
            }),
        }
    }
    findings.extend(without_program(plan).map(|missing| not_there(&missing.program.clone(), missing)));
    findings
}

fn tool(subject: &str, found: Result<impl AsRef<Path>, Missing>, ask: &str) -> Finding {
    let path = match found {
        Ok(path) => path,
        Err(missing) => return not_there(subject, missing),
    };
    let path = path.as_ref();
    match version(path, ask) {
        Some(version) => Finding::ok(subject, format!("{version} ({})", path.display())),
        None => Finding::of(
            Level::Error,
            subject,
            localized!("{} не запускается", "{} cannot be executed", path.display()),
            localized!("установите программу заново", "install it again"),
        ),
    }
}

fn not_there(subject: &str, missing: Missing) -> Finding {
    Finding::of(Level::Error, subject, missing.looked.to_string(), missing.install.to_string())
}

/// The first line of the program's version output. Some programs print it on stderr.
fn version(program: &Path, ask: &str) -> Option<String> {
    let output = Command::new(program).arg(ask).stdin(Stdio::null()).output().ok()?;
    let text = if output.stdout.is_empty() { output.stderr } else { output.stdout };
    let text = String::from_utf8_lossy(&text);
    output.status.success().then(|| text.lines().next().unwrap_or_default().trim().to_owned())
}

/// The version from a name like `zookeeper-3.8.0.jar`: of the jar, or of a link to it in the same folder.
fn zookeeper_version(jars: &[impl AsRef<Path>]) -> String {
    let jars = jars.iter().map(AsRef::as_ref);
    let main = jars.filter(|jar| jar.file_name().is_some_and(|name| name.to_string_lossy().starts_with("zookeeper")));
    let Some(main) = main.last() else { return localized!("версия неизвестна", "unknown version") };
    let beside = main.parent().and_then(|folder| std::fs::read_dir(folder).ok()).into_iter().flatten().flatten();
    let names = beside.filter_map(|entry| entry.file_name().into_string().ok());
    let version = names.filter_map(|name| name.strip_prefix("zookeeper-")?.strip_suffix(".jar").map(str::to_owned));
    let version = version.filter(|version| version.starts_with(|c: char| c.is_ascii_digit())).max();
    format!("{} ({})", version.unwrap_or_else(|| localized!("версия неизвестна", "unknown version")), main.display())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_version_of_zookeeper_is_read_from_file_names() {
        let dir = tempfile::tempdir().unwrap();
        for name in ["zookeeper.jar", "zookeeper-3.8.0.jar", "zookeeper-jute-3.8.0.jar", "other-9.jar"] {
            std::fs::write(dir.path().join(name), "").unwrap();
        }
        assert!(zookeeper_version(&[dir.path().join("zookeeper.jar")]).starts_with("3.8.0 ("));
        assert_eq!(zookeeper_version(&["/nonexistent/x.jar"]), "unknown version");
    }

    #[test]
    fn a_program_that_does_not_run_is_an_error() {
        assert_eq!(tool("x", Ok("/bin/false"), "--version").level, Level::Error);
        assert!(tool("x", Ok("/bin/echo"), "1.2").found.starts_with("1.2 ("));
    }
}
