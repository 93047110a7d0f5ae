//! `labrun lint`.

use labrun_lab::{localized, text};
use std::collections::HashMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};

use labrun_supervise::ports::Listeners;

use super::{CliError, Globals, exit, output};
use labrun_lab::Diagnostic;
use labrun_lab::locale::{self, Text};
use labrun_lab::model::Topology;
use labrun_lint::{Expected, Finding, Lint, PortHolders, Rule, Severity, lint_for_lab, lint_project};

/// Find mistakes in a compose project without starting it.
///
/// Checks docker-compose.yml, Dockerfile, Patroni's YAML files and haproxy.cfg, and reports each mistake with its
/// location. `labrun explain RULE` explains a finding.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// The folder of the compose project.
    #[arg(default_value = ".", value_name = "DIR")]
    dir: PathBuf,
    /// A compose file, as for `docker compose -f`; repeat it to merge several. The path is relative to the current folder or
    /// to DIR.
    #[arg(short = 'f', long = "file", value_name = "FILE")]
    files: Vec<PathBuf>,
    /// Treat warnings as errors.
    #[arg(long)]
    strict: bool,
    /// Also report published ports that are in use on this machine. Without this option, the result does not depend on the
    /// machine.
    #[arg(long)]
    ports: bool,
    /// Leave out the findings of a rule, such as store-server-count; repeat it, or separate several with commas.
    #[arg(long, value_name = "RULE", value_delimiter = ',', value_parser = rule)]
    ignore: Vec<&'static Rule>,
}

impl Args {
    pub fn run(self, globals: &Globals) -> Result<u8, CliError> {
        let holders: PortHolders<'_> = if self.ports { &holders } else { &|_| HashMap::new() };
        let (dir, files) = project(&self.dir, &self.files);
        let mut found = lint_project(&dir, &files, holders).map_err(|finding| CliError::Lint(Box::new(finding)))?;
        let is_ignored = |finding: &mut Finding| self.ignore.iter().any(|rule| rule.name == finding.rule.name);
        let ignored = found.findings.extract_if(.., is_ignored).count();
        let skipped: Vec<_> = found.skipped.iter().map(|note| note.get(locale::lang())).collect();
        if globals.json {
            output::json(&serde_json::json!({
                "files": found.files, "findings": found.findings, "skipped": skipped,
            }))?;
        } else {
            for group in grouped(&found.findings) {
                output::message!("{}", shown(&group));
            }
            skipped
                .iter()
                .for_each(|skipped| output::message!("{}", localized!("примечание: {skipped}", "note: {skipped}")));
            output::line(&summary(&dir.display().to_string(), &found, ignored))?;
        }
        let bad = found.has_errors() || (self.strict && !found.findings.is_empty());
        Ok(if bad { exit::CHECK_FAILED } else { exit::OK })
    }
}

/// The project's folder, and the paths of the compose files in it. If a file is not below the current folder, the project
/// is the nearest folder that has all of them.
fn project(dir: &Path, files: &[PathBuf]) -> (PathBuf, Vec<String>) {
    let real = |path: &Path| std::fs::canonicalize(path).ok();
    let inside = |dir: &Path, file: &Path| Some(real(file)?.strip_prefix(real(dir)?).ok()?.to_owned());
    let has_all = |dir: &&Path| files.iter().all(|file| !file.exists() || inside(dir, file).is_some());
    let outside = files.iter().find(|file| dir == Path::new(".") && file.exists() && inside(dir, file).is_none());
    let absolute = outside.and_then(|file| real(file));
    let mut folders = outside
        .and_then(|file| file.parent())
        .into_iter()
        .chain(absolute.iter().flat_map(|file| file.ancestors().skip(1)));
    let dir = folders.find(has_all).unwrap_or(dir);
    let path =
        |file: &PathBuf| inside(dir, file).or_else(|| inside(dir, &dir.join(file))).unwrap_or_else(|| file.clone());
    (dir.to_owned(), files.iter().map(|file| path(file).display().to_string()).collect())
}

fn rule(name: &str) -> Result<&'static Rule, String> {
    Rule::named(name).ok_or_else(|| crate::explain::unknown_rule(name))
}

/// The errors in the files of a running project. They can explain failed checks.
pub fn errors(dir: &Path, lab: &Topology) -> Vec<Text> {
    let findings = lint_for_lab(dir, &Expected::of(lab)).map(|(found, _)| found.findings).unwrap_or_default();
    let line = |one: Diagnostic| text!("{}: {}{}", one.code, place(&one), one.message);
    findings.iter().filter(|finding| finding.is_error()).map(|error| line(error.diagnostic())).collect()
}

fn place(diagnostic: &Diagnostic) -> String {
    diagnostic.place().map(|place| format!("{place}: ")).unwrap_or_default()
}

/// The findings with the same rule and advice, so that each advice is given once.
fn grouped(findings: &[Finding]) -> Vec<Vec<&Finding>> {
    let (mut groups, mut places) = (Vec::<Vec<_>>::new(), HashMap::new());
    for finding in findings {
        let Diagnostic { message, help, .. } = finding.diagnostic();
        // A line of advice has room for other places, but not for other messages.
        let own = (finding.severity() == Severity::Advice || help.is_none()).then_some(message);
        let place = *places.entry((finding.rule.name, finding.severity(), help, own)).or_insert(groups.len());
        match groups.get_mut(place) {
            Some(group) => group.push(finding),
            None => groups.push(vec![finding]),
        }
    }
    groups
}

/// Mere advice takes one line. The other findings quote their file.
fn shown(group: &[&Finding]) -> String {
    let (mut first, rule) = (group[0].diagnostic(), group[0].rule.name);
    let others = group[1..].iter().map(|finding| {
        let other = finding.diagnostic();
        let other = if other.message == first.message {
            other.place().unwrap_or_default()
        } else {
            format!("{}{}", place(&other), other.message)
        };
        text!("также {other}", "also {other}")
    });
    let mut help: Vec<_> = first.help.iter().cloned().chain(others).collect();
    if group[0].severity() == Severity::Advice {
        return localized!(
            "{}совет: {}; {} [{} {rule}]",
            "{}advice: {}; {} [{} {rule}]",
            place(&first),
            first.message,
            Text::join(&help, "; "),
            first.code
        );
    }
    help.push(text!("подробнее: `labrun explain {rule}`", "more: `labrun explain {rule}`"));
    first.help = Some(Text::join(&help, "\n"));
    format!("{:?}", miette::Report::new(first))
}

/// The last line. It starts with `ok` only if no finding can stop the project.
fn summary(dir: &str, found: &Lint, ignored: usize) -> String {
    let errors = found.findings.iter().filter(|finding| finding.is_error()).count();
    let (warnings, files, notes) = (found.findings.len() - errors, found.files, found.skipped.len());
    let counted = |count: usize, what: &str| format!("{count} {what}{}", if count == 1 { "" } else { "s" });
    let (files_en, errors_en, warnings_en) =
        (counted(files, "file"), counted(errors, "error"), counted(warnings, "warning"));
    let parts = [
        (
            errors + warnings == 0,
            localized!("проверено файлов: {files}, ошибок нет", "{files_en} checked, no mistakes found"),
        ),
        (errors > 0, localized!("ошибок: {errors}", "{errors_en}")),
        (warnings > 0, localized!("предупреждений: {warnings}", "{warnings_en}")),
        (ignored > 0, localized!("скрыто: {ignored}", "{ignored} ignored")),
        (notes > 0, localized!("проверено не всё", "not everything was checked")),
    ];
    let verdict = match found.findings.iter().map(Finding::severity).min() {
        Some(Severity::Error) => "broken",
        Some(Severity::Warning) => "doubtful",
        Some(Severity::Advice) | None => "ok",
    };
    let parts: Vec<_> = parts.into_iter().filter_map(|(applies, text)| applies.then_some(text)).collect();
    format!("{verdict}: {dir}: {}", parts.join(", "))
}

/// The programs that use the ports. Docker's own port forwarder is ignored: it probably belongs to this project, if
/// that is already running.
fn holders(ports: &[u16]) -> HashMap<u16, String> {
    let listeners = Listeners::now();
    let holder = |port: u16| {
        let holder = listeners.holder(SocketAddr::from((Ipv4Addr::UNSPECIFIED, port)))?;
        let program = holder.command.split(' ').next().unwrap_or_default().rsplit('/').next().unwrap_or_default();
        (program != "docker-proxy").then(|| (port, format!("{program} (process {})", holder.pid)))
    };
    ports.iter().filter_map(|port| holder(*port)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_program_that_uses_a_port_is_found() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let port = listener.local_addr().unwrap().port();
        let shown = holders(&[port])[&port].clone();
        assert!(shown.ends_with(&format!("(process {})", std::process::id())), "{shown}");
        drop(listener);
        assert_eq!(holders(&[port]), HashMap::new());
    }
}
