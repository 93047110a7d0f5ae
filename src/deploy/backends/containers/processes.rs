//! Finds and signals the processes of a node's process groups inside its container.
//!
//! This needs only a shell in the container's image. Process ids are those inside the container. Signals from inside do
//! not stop or kill the container's first process, but Patroni and labrun-agent run as its children.

use std::time::Duration;

use crate::{DeployError, ProcessGroup, ProcessSignal, Processes};
use labrun_engine::container::Container;
use labrun_engine::emulator::native_line;
use labrun_lab::{Text, text};

/// The time limit for these commands.
const LIMIT: Duration = Duration::from_secs(10);
/// Prints one line per process: `stat` from proc(5), a tab, and the command line. A process that ends in the meantime
/// is left out.
const LIST: &str = r#"for p in /proc/[0-9]*; do
    read -r stat <"$p/stat" && words=$(tr '\0' ' ' <"$p/cmdline") && printf '%s\t%s\n' "$stat" "$words"
done 2>/dev/null; true"#;
/// Arguments: the signal, then the processes. Processes that no longer exist are ignored.
const KILL: &str = r#"kill -"$0" "$@" 2>/dev/null; true"#;

/// The file names of the HA agents.
const AGENTS: [&str; 2] = ["patroni", "labrun-agent"];

/// Returns the processes of `group`.
pub async fn processes(container: &Container<'_>, group: ProcessGroup) -> Result<Processes, DeployError> {
    let listed = shell(container, LIST, &[]).await?;
    Ok(of_group(&listed, group))
}

/// Signals the processes of `group`.
pub async fn signal(container: &Container<'_>, group: ProcessGroup, signal: ProcessSignal) -> Result<(), DeployError> {
    let signal = match signal {
        ProcessSignal::Kill => "KILL",
        ProcessSignal::Stop => "STOP",
        ProcessSignal::Continue => "CONT",
    };
    let pids = processes(container, group).await?.pids;
    if pids.is_empty() {
        return Ok(());
    }
    let words: Vec<String> = std::iter::once(signal.to_owned()).chain(pids.iter().map(i32::to_string)).collect();
    shell(container, KILL, &words).await.map(drop)
}

async fn shell(container: &Container<'_>, script: &str, args: &[String]) -> Result<String, DeployError> {
    let mut argv: Vec<String> = ["sh", "-c", script].map(str::to_owned).into();
    argv.extend_from_slice(args);
    let ran = container.exec_as(Some("0"), &argv, &[], LIMIT).await?;
    match ran.code {
        Some(0) => Ok(ran.stdout),
        code => {
            let code = code.map_or_else(Text::default, |code| text!(" (код завершения {code})", " (exit code {code})"));
            Err(DeployError::process(
                text!("получить список процессов контейнера", "list a container's processes"),
                format!("{}{code}", ran.stderr.trim()),
            ))
        }
    }
}

/// A process of a container.
struct Process<'a> {
    pid: i32,
    name: &'a str,
    state: &'a str,
    parent: i32,
    words: &'a str,
}

fn of_group(listed: &str, group: ProcessGroup) -> Processes {
    let all: Vec<Process<'_>> =
        listed.lines().filter_map(process).filter(|it| !matches!(it.state, "Z" | "X")).collect();
    let is_postgres = |pid: i32| all.iter().any(|it| it.pid == pid && it.name.starts_with("postgres"));
    let chosen = all.iter().filter(|it| match group {
        ProcessGroup::Node => true,
        ProcessGroup::Postgres => is_postgres(it.pid),
        ProcessGroup::Postmaster => is_postgres(it.pid) && !is_postgres(it.parent),
        ProcessGroup::Agent => it.pid != 1 && !is_postgres(it.pid) && is_agent(&native_line(it.words)),
    });
    let chosen: Vec<&Process<'_>> = chosen.collect();
    let stopped = chosen.iter().filter(|it| matches!(it.state, "T" | "t")).count();
    Processes { pids: chosen.iter().map(|it| it.pid).collect(), stopped }
}

/// Whether a command line belongs to an agent: directly or through an interpreter.
fn is_agent(words: &str) -> bool {
    let called = |word: &str| word.rsplit('/').next().is_some_and(|name| AGENTS.contains(&name));
    let mut words = words.split(' ');
    let program = words.next().unwrap_or_default();
    let is_python = program.rsplit('/').next().is_some_and(|name| name.starts_with("python"));
    called(program) || (is_python && words.find(|word| !word.starts_with('-')).is_some_and(called))
}

/// The process name in `stat` can contain spaces and parentheses.
fn process(line: &str) -> Option<Process<'_>> {
    let (stat, words) = line.split_once('\t')?;
    let (pid, rest) = stat.split_once(" (")?;
    let (name, rest) = rest.rsplit_once(") ")?;
    let mut fields = rest.split(' ');
    let (state, parent) = (fields.next()?, fields.next()?.parse().ok()?);
    Some(Process { pid: pid.parse().ok()?, name, state, parent, words })
}

#[cfg(test)]
mod tests {
    use super::*;

    const PATRONI: &str = "\
1 (patroni) S 0 1 1\t/usr/bin/python3 /usr/local/bin/patroni /etc/patroni.yml \n\
7 (patroni) S 1 1 1\t/usr/bin/python3 -u /usr/local/bin/patroni /etc/patroni.yml \n\
20 (postgres) T 7 20 20\tpostgres -D /data --config_file=/data/postgresql.conf \n\
22 (postgres) S 20 22 22\tpostgres: demo: checkpointer  \n\
23 (postgres) Z 20 23 23\t\n\
30 (a) b (c) S 7 1 1\tpatronictl list \n\
40 (sh) S 0 1 1\tsh -c for p in /proc; patroni \n";

    const LABRUN: &str = "\
1 (labrun-agent) S 0 1 1\tlabrun-agent /etc/patroni.yml \n\
8 (labrun-agent) T 1 1 1\tlabrun-agent /etc/patroni.yml \n\
9 (labrun-agent) S 8 1 1\tlabrun-guard /data \n";

    #[test]
    fn the_processes_of_each_part_are_found() {
        let pids = |listed, group| of_group(listed, group).pids;
        assert_eq!(pids(PATRONI, ProcessGroup::Agent), [7]);
        assert_eq!(pids(PATRONI, ProcessGroup::Postgres), [20, 22]);
        assert_eq!(pids(PATRONI, ProcessGroup::Postmaster), [20]);
        assert_eq!(pids(PATRONI, ProcessGroup::Node), [1, 7, 20, 22, 30, 40]);
        assert_eq!(of_group(PATRONI, ProcessGroup::Postgres).stopped, 1);
        assert_eq!(of_group(LABRUN, ProcessGroup::Agent), Processes { pids: vec![8], stopped: 1 });
        assert_eq!(of_group("", ProcessGroup::Node), Processes::default());
    }
}
