//! Runs the commands from a file of endpoints.

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::process::Stdio;
use std::time::Duration;

use tokio::io::AsyncReadExt;
use tokio::process::Command;

use crate::control::log::LastLines;
use crate::{DeployError, ExecOutput, LogPart, LogSink, NodeAction, NodeCommands};
use labrun_lab::localized;
use labrun_lab::model::FaultKind;
use labrun_lab::{Text, text};
use labrun_operation::output::LimitedOutput;
use labrun_operation::wait::Patience;

/// The time limit for a command.
const LIMIT: Duration = Duration::from_secs(120);

/// The action.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Act {
    /// Start the node.
    Start,
    /// Stop it cleanly.
    Stop,
    /// Kill everything on it.
    Kill,
    /// Freeze it.
    Freeze,
    /// Resume it.
    Thaw,
}

impl Act {
    /// Its name in a file of endpoints.
    fn name(self) -> &'static str {
        match self {
            Act::Start => "start",
            Act::Stop => "stop",
            Act::Kill => "kill",
            Act::Freeze => "freeze",
            Act::Thaw => "thaw",
        }
    }

    fn words(self, commands: &NodeCommands) -> &[String] {
        match self {
            Act::Start => &commands.start,
            Act::Stop => &commands.stop,
            Act::Kill => &commands.kill,
            Act::Freeze => &commands.freeze,
            Act::Thaw => &commands.thaw,
        }
    }
}

/// Runs the command for an action. Without a command, this is an error.
pub async fn act(commands: &BTreeMap<String, NodeCommands>, node: &str, act: Act) -> Result<(), DeployError> {
    let own = commands.get(node).cloned().unwrap_or_default();
    let [program, words @ ..] = act.words(&own) else {
        return Err(DeployError::NoCommand { node: node.to_owned(), act: act.name() });
    };
    let ran = run(program, words, LIMIT).await?;
    match ran.code {
        Some(0) => Ok(()),
        code => {
            let ended = code.map_or_else(
                || text!("программа завершена сигналом", "a signal"),
                |code| text!("код завершения {code}", "exit code {code}"),
            );
            let output = if ran.stderr.trim().is_empty() { ran.stdout } else { ran.stderr };
            Err(DeployError::process(
                text!("выполнить `{}` для узла {node}", "{} {node}", act.name()),
                format!("{ended}: {}", output.trim()),
            ))
        }
    }
}

async fn run(program: &str, words: &[String], limit: Duration) -> Result<ExecOutput, DeployError> {
    let failed = |why: Text| DeployError::process(text!("запустить {program}", "run {program}"), why);
    let mut command = Command::new(program);
    command.args(words).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).kill_on_drop(true);
    let mut child = command.spawn().map_err(|error| failed(Text::of(&error)))?;
    let (out, err) = (child.stdout.take(), child.stderr.take());
    let ended = async { tokio::join!(LimitedOutput::of(out), LimitedOutput::of(err), child.wait()) };
    let ended = tokio::time::timeout(limit, ended).await;
    let (out, err, status) = ended.map_err(|_| {
        failed(text!("программа не завершилась за {} с", "it did not end within {} s", limit.as_secs()))
    })?;
    let status = status.map_err(|error| failed(Text::of(&error)))?;
    let ((stdout, out), (stderr, err)) = (out.end(), err.end());
    Ok(ExecOutput { code: status.code(), stdout, stderr, left_out: (out, err) })
}

/// Passes a part of the node's log to `take` and returns the log's length. Without a command that prints the log,
/// nothing is passed.
pub async fn logs(
    commands: &BTreeMap<String, NodeCommands>,
    node: &str,
    part: LogPart,
    take: &mut LogSink<'_>,
) -> Result<u64, DeployError> {
    let own = commands.get(node).cloned().unwrap_or_default();
    let [program, words @ ..] = own.log.as_slice() else { return Ok(0) };
    match part {
        LogPart::All => print(program, words, 0, take).await,
        LogPart::After(mark) => match print(program, words, mark, take).await? {
            // A log that is shorter than before was started again, so all of it is new.
            length if length < mark => print(program, words, 0, take).await,
            length => Ok(length),
        },
        LogPart::Last(lines) => {
            let mut last = LastLines::new(lines);
            let mut keep = |piece: &[u8]| {
                last.push(piece);
                ControlFlow::Continue(())
            };
            let length = print(program, words, 0, &mut keep).await?;
            let _ = take(&last.end());
            Ok(length)
        }
    }
}

/// Passes the program's output after the first `skipped` bytes to `take`, and returns the total length.
async fn print(program: &str, words: &[String], skipped: u64, take: &mut LogSink<'_>) -> Result<u64, DeployError> {
    let failed = |why: Text| DeployError::process(text!("запустить {program}", "run {program}"), why);
    let mut command = Command::new(program);
    command.args(words).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::null()).kill_on_drop(true);
    let mut child = command.spawn().map_err(|error| failed(Text::of(&error)))?;
    let Some(mut out) = child.stdout.take() else { return Ok(0) };
    let mut patience = Patience::new(LIMIT);
    let late = || failed(text!("программа не завершилась за {} с", "it did not end within {} s", LIMIT.as_secs()));
    let (mut length, mut piece) = (0, vec![0; 64 << 10]);
    loop {
        let read = patience.wait(out.read(&mut piece)).await.ok_or_else(late)?;
        let read = read.map_err(|error| failed(Text::of(&error)))?;
        if read == 0 {
            break;
        }
        let old = usize::try_from(skipped.saturating_sub(length)).unwrap_or(read).min(read);
        length += read as u64;
        if old < read && take(&piece[old..read]).is_break() {
            return Ok(length);
        }
    }
    // The output is closed. Wait for the program to end, or kill it.
    patience.wait(child.wait()).await.ok_or_else(late)?.map_err(|error| failed(Text::of(&error)))?;
    Ok(length)
}

/// Why actions inside a node are not possible.
fn ports_only() -> Text {
    text!(
        "файл с адресами даёт доступ только к портам узлов",
        "a file of endpoints gives access only to the nodes' ports"
    )
}

/// The error for an action that needs access to the inside of a node.
pub fn only_ports(node: &str, what: Text) -> DeployError {
    DeployError::process(text!("{what} на {node}", "{what} on {node}"), ports_only())
}

/// Why the node does not support the action, if it does not: a command for it, or for undoing it, is missing.
pub fn lacks_on(commands: &BTreeMap<String, NodeCommands>, node: &str, action: NodeAction) -> Option<Text> {
    let needed: &[Act] = match action {
        NodeAction::Exec => return Some(ports_only()),
        NodeAction::Fault(FaultKind::Stop | FaultKind::Restart) => &[Act::Stop, Act::Start],
        NodeAction::Fault(FaultKind::Kill) => &[Act::Kill, Act::Start],
        NodeAction::Fault(FaultKind::Pause) => &[Act::Freeze, Act::Thaw],
        NodeAction::Fault(FaultKind::Start) => &[Act::Start],
        // `lacks` excludes the others for every node.
        NodeAction::Fault(_) => &[],
    };
    let own = commands.get(node).cloned().unwrap_or_default();
    let missing: Vec<&str> = needed.iter().filter(|act| act.words(&own).is_empty()).map(|act| act.name()).collect();
    let example = missing.first()?;
    Some(text!(
        "в файле с адресами для узла {node} не хватает команд: {}; добавьте к узлу `commands: {{{example}: \
         [ПРОГРАММА, АРГУМЕНТ, …]}}`",
        "the file of endpoints has no command to {} {node}; add `commands: {{{example}: [PROGRAM, ARGUMENT, …]}}` to the node",
        missing.join(&localized!(", ", " and "))
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with(stop: &[&str]) -> BTreeMap<String, NodeCommands> {
        let stop = stop.iter().map(|word| (*word).to_owned()).collect();
        BTreeMap::from([("db1".to_owned(), NodeCommands { stop, ..NodeCommands::default() })])
    }

    #[tokio::test]
    async fn actions_without_a_command_are_rejected() {
        act(&with(&["sh", "-c", "exit 0"]), "db1", Act::Stop).await.unwrap();
        let failed = act(&with(&["sh", "-c", "echo no >&2; exit 3"]), "db1", Act::Stop).await.unwrap_err();
        assert_eq!(failed.to_string(), "stop db1: exit code 3: no");
        let refused = act(&with(&["true"]), "db1", Act::Kill).await.unwrap_err();
        assert_eq!(refused.to_string(), "cannot kill db1: the file of endpoints has no command for it");
        assert!(act(&BTreeMap::new(), "db2", Act::Stop).await.is_err());
    }

    #[test]
    fn a_missing_command_is_known_in_advance() {
        let commands = with(&["true"]);
        let lacks = |node: &str, kind| lacks_on(&commands, node, NodeAction::Fault(kind)).unwrap_or_default();
        assert!(lacks("db1", FaultKind::Stop).en().contains("no command to start db1; add `commands: {start: "));
        assert!(lacks("db2", FaultKind::Stop).en().contains("no command to stop and start db2"));
        assert!(lacks("db1", FaultKind::Pause).en().contains("freeze and thaw"));
        assert_eq!(lacks("db1", FaultKind::Heal), "");
        assert!(lacks_on(&commands, "db1", NodeAction::Exec).is_some());
    }

    async fn text(commands: &BTreeMap<String, NodeCommands>, part: LogPart) -> (String, u64) {
        let mut all = Vec::new();
        let mut take = |piece: &[u8]| {
            all.extend_from_slice(piece);
            ControlFlow::Continue(())
        };
        let length = logs(commands, "db1", part, &mut take).await.unwrap();
        (String::from_utf8(all).unwrap(), length)
    }

    #[tokio::test]
    async fn reading_a_log_continues_at_the_mark() {
        assert_eq!(text(&BTreeMap::new(), LogPart::All).await, (String::new(), 0));
        let printing = |text: &str| {
            let log = ["printf", text].map(str::to_owned).to_vec();
            BTreeMap::from([("db1".to_owned(), NodeCommands { log, ..NodeCommands::default() })])
        };
        assert_eq!(text(&printing("one two"), LogPart::All).await, ("one two".to_owned(), 7));
        assert_eq!(text(&printing("one two"), LogPart::After(4)).await, ("two".to_owned(), 7));
        assert_eq!(text(&printing("new"), LogPart::After(4)).await, ("new".to_owned(), 3));
        assert_eq!(text(&printing("one\\ntwo\\n"), LogPart::Last(1)).await, ("two\n".to_owned(), 8));
    }
}
