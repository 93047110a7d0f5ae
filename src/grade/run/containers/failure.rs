//! Why a project did not start, from the output of a build or of Compose.

use std::sync::LazyLock;

use labrun_diagnosis::{Diagnosis, Log, Node, Observations, Origin, Process, Quote};
use labrun_lab::diagnostic::passwords;
use labrun_lab::model::Text;
use labrun_lab::text;
use regex::Regex;

/// What Docker and package managers print if the machine, the network or a registry has failed.
static NOT_THE_PROJECT: LazyLock<Option<Regex>> = LazyLock::new(|| {
    Regex::new(concat!(
        // Another call has removed a cached layer during the build.
        "(?i-u)unknown parent image ID|No such image: sha256:|the buildx component is missing|no space left on device|",
        "Temporary failure|Could not (?:resolve|connect)|Connection (?:refused|timed out|reset)|Network is unreachable|",
        "Read timed out|TLS handshake timeout|i/o timeout|deadline exceeded|Client[.]Timeout|dial tcp|too ?many ?requests|",
        "Service Unavailable|Bad Gateway|Gateway Time-?out|(?:status|HTTP|returned error)[a-z :]{1,12}(?:429|5[0-9][0-9])\\b|",
        "too many 5[0-9][0-9] |non-overlapping IPv4 address pool|Cannot connect to the Docker daemon",
    ))
    .ok()
});
/// Failures of the machine that have their own remedy: a pattern, and the remedy in Russian and in English.
const WITH_REMEDY: [(&str, &str, &str); 3] = [
    (
        "x509: |CERTIFICATE_VERIFY_FAILED|Certificate verification failed",
        "проверьте часы и сделайте сертификат вашего прокси или антивируса доверенным в Docker",
        "check the clock, and let Docker trust the certificate of your proxy or virus scanner",
    ),
    (
        "403 +Forbidden|denied: .*(?:region|countr)",
        "сервер отказывает этому компьютеру: выполните `docker login`, настройте зеркало реестра или скачайте образ в другой сети",
        "the server refuses this computer: run `docker login`, set up a registry mirror, or pull the image in another network",
    ),
    (
        r#"https?://[^ ]*": (?:unexpected )?EOF|failed to (?:do request|copy|read|fetch).*EOF|^ *(?:ERROR: )?unexpected EOF *$"#,
        "соединение оборвалось: проверьте сеть, VPN и прокси и повторите",
        "the connection was cut: check the network, VPN and proxy, and try again",
    ),
];
/// What the engine says if another network has the fixed subnet that the project asks for.
const SUBNET_IN_USE: &str = "overlaps with";
/// The lines of Compose's error that are shown.
const SHOWN: usize = 5;

/// Why a project did not start.
#[derive(Debug)]
pub enum Failure {
    /// Its files or its programs.
    Project(Box<Diagnosis>),
    /// This machine or its network.
    Machine(Text),
    /// It may run, but the lab's nodes are not known in it.
    Unmapped(Text),
    /// It may be right, but labrun cannot keep its build from the machine's services.
    Unconfined(Text),
}

impl From<Diagnosis> for Failure {
    fn from(diagnosis: Diagnosis) -> Failure {
        Failure::Project(Box::new(diagnosis))
    }
}

impl Failure {
    /// A problem with the files that needs no quotes.
    pub fn of_files(why: Text) -> Failure {
        Diagnosis::new(why, Origin::Build).into()
    }

    /// Compose has failed with this output. Besides its progress, it prints only the error.
    pub fn of_compose(lines: &[String]) -> Failure {
        let errors = Vec::from_iter(lines.iter().filter(|line| !is_progress(line)));
        let last = &errors[errors.len().saturating_sub(SHOWN)..];
        let quotes = vec![Quote {
            lines: last.iter().map(|line| passwords::masked(&without_log_fields(line))).collect(),
            times: 1,
        }];
        let summary = text!("Compose не может запустить проект", "Compose cannot start the project");
        of_machine(lines).unwrap_or_else(|| Diagnosis { quotes, ..Diagnosis::new(summary, Origin::Build) }.into())
    }

    /// For a failure that depends on neither a download nor the version of a tool.
    pub fn certain(mut self) -> Failure {
        if let Failure::Project(found) = &mut self {
            found.origin = Origin::Node;
        }
        self
    }

    /// For a container that does not start. A wrong path is the project's mistake, but other errors can be the engine's.
    pub fn of_start(self) -> Failure {
        const WRONG_PATH: [&str; 3] = ["executable file not found", "not a directory", "is a directory"];
        let has_wrong_path = |found: &Diagnosis| {
            let mut lines = found.quotes.iter().flat_map(|quote| &quote.lines);
            lines.any(|line| WRONG_PATH.iter().any(|words| line.contains(words)))
        };
        if matches!(&self, Failure::Project(found) if has_wrong_path(found)) { self.certain() } else { self }
    }

    /// A build has failed with this output.
    pub fn of_build(lines: &[String]) -> Failure {
        let own = &lines[lines.iter().rposition(|line| step_number(line).is_some()).map_or(0, |at| at + 1)..];
        // BuildKit repeats the output of the failed command between two rules, and then shows the Dockerfile.
        let mut parts = own.rsplit(|line| line == "------");
        let (end, repeated) = (parts.next().unwrap_or_default(), parts.next().and_then(|part| part.get(1..)));
        let output = match repeated {
            Some([]) => &end[end.len().saturating_sub(1)..],
            Some(repeated) => repeated,
            None => end,
        };
        let output = Vec::from_iter(output.iter().map(String::as_str).filter(|line| !is_progress(line))).join("\n");
        let summary = text!("образ не собирается", "the image cannot be built");
        let build = Node {
            process: Process::Exited(1),
            symptom: Some(summary.clone()),
            log: Log::of(&output),
            ..Node::default()
        };
        let quotes = Observations::default().of_node(&build).map(|found| found.quotes).unwrap_or_default();
        of_machine(lines).unwrap_or_else(|| Diagnosis { quotes, ..Diagnosis::new(summary, Origin::Build) }.into())
    }
}

fn of_machine(lines: &[String]) -> Option<Failure> {
    if lines.iter().any(|line| line.contains(SUBNET_IN_USE)) {
        return Some(Failure::Machine(text!(
            "подсеть, которая задана в файле compose, занята другой сетью; если там работает этот же проект, удалите её: docker compose down",
            "another network has the subnet that the compose file asks for; if it belongs to a copy of this project, remove it: docker compose down"
        )));
    }
    let last_match = |pattern: &Regex| lines.iter().rfind(|line| pattern.is_match(line));
    let with_remedy =
        WITH_REMEDY.iter().find_map(|(pattern, ru, en)| Some((last_match(&Regex::new(pattern).ok()?)?, *ru, *en)));
    let (line, ru, en) = with_remedy.or_else(|| {
        let line = last_match(NOT_THE_PROJECT.as_ref()?)?;
        Some((line, "устраните его и повторите", "correct that and try again"))
    })?;
    let line = passwords::masked(line.trim());
    Some(Failure::Machine(text!(
        "сбой Docker, сети или реестра: {line}; {ru}",
        "Docker, the network or a registry has failed: {line}; {en}"
    )))
}

/// Without a terminal, Compose writes a warning as `time="…" level=warning msg="…"`.
fn without_log_fields(line: &str) -> String {
    let message = line.strip_prefix("time=").and_then(|rest| serde_json::from_str(rest.split_once(" msg=")?.1).ok());
    message.unwrap_or_else(|| line.trim().to_owned())
}

/// A line such as ` Container a-db-1 Started`, or Compose 1's `Starting a_db_1 ... done`.
fn is_progress(line: &str) -> bool {
    let words = Vec::from_iter(line.split_whitespace());
    matches!(words[..], ["Container" | "Volume" | "Network", _, _] | [_, _, "...", ..] | ["--->" | "Creating", ..])
}

/// The number in the legacy builder's `Step 2/5 : RUN …`.
pub fn step_number(line: &str) -> Option<usize> {
    line.strip_prefix("Step ")?.split_once('/')?.0.parse().ok()
}

/// The line of the Dockerfile at which a build has failed. BuildKit marks or quotes it, and the legacy builder counts instructions.
pub fn failed_line(output: &[String], last_step: Option<usize>, dockerfile: &str) -> Option<usize> {
    if let Some(marked) = output.iter().find_map(|line| line.split_once("| >>>")?.0.trim().parse().ok()) {
        return Some(marked);
    }
    let mut starts = labrun_lab::dockerfile::instructions(dockerfile).into_iter().filter_map(|instruction| {
        let number = dockerfile.get(..instruction.first_line.start)?.matches('\n').count() + 1;
        Some((dockerfile.get(instruction.first_line)?.trim(), number))
    });
    if let Some((_, quoted)) = output.iter().rev().find_map(|line| line.strip_prefix(" > [")?.split_once("] ")) {
        let mut matching = starts.filter(|(line, _)| quoted.starts_with(line.trim_end_matches(['\\', ' '])));
        let first = matching.next()?.1;
        return matching.next().is_none().then_some(first);
    }
    Some(starts.nth(last_step?.checked_sub(1)?)?.1)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lines(text: &str) -> Vec<String> {
        text.lines().map(str::to_owned).collect()
    }

    fn error(failure: Failure) -> String {
        let Failure::Project(found) = failure else { panic!("{failure:?}") };
        found.error().unwrap().lines.join("\n")
    }

    #[test]
    fn a_broken_network_or_registry_is_not_the_projects_mistake() {
        for text in [
            "Err:1 Temporary failure resolving 'deb.debian.org'",
            "invalid pool request: Pool overlaps with other one on this address space",
            "failed to set parent: unknown parent image ID sha256:3a",
            "received unexpected HTTP status: 500 Internal Server Error",
            "unexpected status from HEAD request to https://registry/v2/a: 503 Service Unavailable",
            "429 Too Many Requests",
        ] {
            assert!(matches!(Failure::of_build(&lines(text)), Failure::Machine(_)), "{text}");
        }
        assert_eq!(error(Failure::of_build(&lines("COPY failed: file not found"))), "COPY failed: file not found");
    }

    #[test]
    fn a_refusal_a_cut_connection_and_a_certificate_have_remedies() {
        for (text, remedy) in [
            ("unexpected status from HEAD request to https://registry/v2/a: 403 Forbidden", "docker login"),
            ("Get \"https://registry/v2/\": EOF", "was cut"),
            ("failed to copy: httpReadSeeker: failed open: unexpected EOF", "was cut"),
            ("tls: failed to verify certificate: x509: certificate signed by unknown authority", "trust"),
        ] {
            let Failure::Machine(why) = Failure::of_build(&lines(text)) else { panic!("{text}") };
            assert!(why.get(labrun_lab::model::Lang::En).contains(remedy), "{why:?}");
        }
        error(Failure::of_build(&lines("bash: -c: line 1: unexpected EOF while looking for matching `'")));
    }

    #[test]
    fn both_builders_lead_to_the_error_and_the_instruction() {
        let legacy =
            lines("Step 3/4 : RUN b\nGet:6 http://a Packages [503 kB]\nE: no package\nThe command returned 100");
        assert_eq!(error(Failure::of_build(&legacy)), "E: no package");
        assert_eq!(failed_line(&legacy, Some(3), "FROM a\n\nRUN a \\\n # why\n  a\nRUN b"), Some(6));
        let buildkit =
            lines("------\n > [2/2] RUN b:\n0.3 E: no package\n------\n   3 | >>> RUN b\nERROR: exit code: 100");
        assert_eq!(
            (&*error(Failure::of_build(&buildkit)), failed_line(&buildkit, None, "")),
            ("E: no package", Some(3))
        );
        assert_eq!(failed_line(&buildkit[..4], None, "FROM a\nRUN a\n\nRUN b"), Some(4));
    }

    #[test]
    fn an_unknown_error_of_the_engine_proves_no_mistake() {
        let origin = |text| match Failure::of_compose(&lines(text)).of_start() {
            Failure::Project(found) => found.origin,
            other => panic!("{other:?}"),
        };
        let errors = ["exec: \"a\": executable file not found in $PATH", "unable to apply cgroup configuration"];
        assert_eq!(errors.map(origin), [Origin::Node, Origin::Build]);
    }

    #[test]
    fn the_progress_of_compose_is_left_out() {
        let output = lines(" Container a-db-1 Started\nStarting a_db_1 ... done\ncontainer a-db-1 is unhealthy");
        assert_eq!(error(Failure::of_compose(&output)), "container a-db-1 is unhealthy");
    }
}
