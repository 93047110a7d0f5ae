//! Runs many short programs on a node, one after another, through one `sh`.
//!
//! A container engine needs far longer to start a program than a shell does. `timeout` limits each program on the node
//! itself, and the shell ends with its input, so nothing stays behind even if labrun is killed.

use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt;
use tokio::io::AsyncWriteExt;

use super::{Backend, ExecOutput, NodeStatus};
use labrun_engine::Pipes;
use labrun_lab::{Text, text};
use labrun_operation::output::MOST;

/// The time for starting the shell.
const OPEN_LIMIT: Duration = Duration::from_secs(20);
/// How long after a program's time limit the shell must have answered. Otherwise it may be frozen with its node.
const GRACE: Duration = Duration::from_secs(2);
/// The exit codes of `timeout` when the time is up.
const TIMED_OUT: [i32; 2] = [124, 137];

/// How a program ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Reply {
    /// It ended by itself.
    Exited {
        /// Its exit code.
        code: i32,
        /// Its output and its error output.
        output: String,
    },
    /// It was killed at its time limit.
    TimedOut,
    /// Its end was not observed: the shell ended or hangs, or the output is too long.
    Lost,
}

/// The shell on a node. It is started again if it was lost.
pub struct Shell {
    backend: Arc<dyn Backend>,
    node: String,
    pipes: Option<Pipes>,
}

impl Shell {
    /// A shell that is not started yet.
    pub fn new(backend: Arc<dyn Backend>, node: &str) -> Shell {
        Shell { backend, node: node.to_owned(), pipes: None }
    }

    /// Starts it, unless it runs. The error says why it cannot run programs.
    pub async fn open(&mut self) -> Result<(), Text> {
        let (backend, node) = (&self.backend, &self.node);
        if self.pipes.is_some() {
            return Ok(());
        }
        if !matches!(backend.status(node).await.map_err(Text::of)?, NodeStatus::Running { .. }) {
            return Err(text!("узел {node} не работает", "{node} is not running"));
        }
        let mut pipes = backend.shell(node).await.map_err(Text::of)?;
        let Reply::Exited { code: 0, .. } = exchange(&mut pipes, &["true".to_owned()], OPEN_LIMIT).await else {
            return Err(text!(
                "на {node} не запускается `sh` или `timeout`",
                "`sh` or `timeout` does not start on {node}"
            ));
        };
        self.pipes = Some(pipes);
        Ok(())
    }

    /// Ends it.
    pub fn close(&mut self) {
        self.pipes = None;
    }

    /// Runs a program. The error says why it could not be started.
    pub async fn run(&mut self, argv: &[String], limit: Duration) -> Result<Reply, Text> {
        self.open().await?;
        // If this future is dropped, so is the shell, whose answer would be taken for that of the next program.
        let Some(mut pipes) = self.pipes.take() else { return Ok(Reply::Lost) };
        let reply = exchange(&mut pipes, argv, limit).await;
        self.pipes = (reply != Reply::Lost).then_some(pipes);
        let Reply::Exited { code, output } = &reply else { return Ok(reply) };
        let ran = ExecOutput { code: Some(*code), stderr: output.clone(), ..ExecOutput::default() };
        let (program, node) = (argv.first().map_or("", String::as_str), &self.node);
        ran.start_error().map_or(Ok(reply), |why| {
            Err(text!(
                "команду `{program}` не удалось выполнить на {node}: {why}",
                "the command `{program}` could not be run on {node}: {why}"
            ))
        })
    }
}

/// The text as one word for `sh`.
pub fn quoted(text: &str) -> String {
    format!("'{}'", text.replace('\'', r"'\''"))
}

async fn exchange(pipes: &mut Pipes, argv: &[String], limit: Duration) -> Reply {
    // The output can come from a student's server, which must not be able to predict its end.
    let Ok(random) = getrandom::u64() else { return Reply::Lost };
    let end = format!(" {random:x}\n");
    let words: Vec<String> = argv.iter().map(|word| quoted(word)).collect();
    // For `timeout`, 0 means no limit.
    let (seconds, words) = (limit.as_secs_f64().max(0.001), words.join(" "));
    let line = format!("timeout -s KILL {seconds} {words} </dev/null 2>&1; printf ' %s{end}' $?\n");
    let answer = async {
        pipes.input.write_all(line.as_bytes()).await.ok()?;
        pipes.input.flush().await.ok()?;
        let mut all = Vec::new();
        while !all.ends_with(end.as_bytes()) && all.len() <= MOST {
            all.extend(pipes.output.next().await?);
        }
        let text = String::from_utf8_lossy(&all);
        let (output, code) = text.strip_suffix(&end)?.rsplit_once(' ')?;
        let (code, output) = (code.parse().ok()?, output.trim_end().to_owned());
        Some(if TIMED_OUT.contains(&code) { Reply::TimedOut } else { Reply::Exited { code, output } })
    };
    tokio::time::timeout(limit.saturating_add(GRACE), answer).await.ok().flatten().unwrap_or(Reply::Lost)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::backends::local::exec::piped;

    #[tokio::test]
    async fn words_stay_text_and_a_program_that_hangs_or_floods_is_given_up() {
        let mut pipes = piped(&mut tokio::process::Command::new("sh")).unwrap();
        let mut run = async |argv: &[&str], ms| {
            let argv: Vec<String> = argv.iter().map(|word| (*word).to_owned()).collect();
            exchange(&mut pipes, &argv, Duration::from_millis(ms)).await
        };
        let exited = |code, output: &str| Reply::Exited { code, output: output.to_owned() };
        let text = "it's $(echo a) `b`;\n\"c\" \\ 7";
        assert_eq!(run(&["printf", "%s", text], 30_000).await, exited(0, text));
        assert_eq!(run(&["sleep", "600"], 50).await, Reply::TimedOut);
        assert_eq!(run(&["sh", "-c", "cat; echo no >&2; exit 3"], 30_000).await, exited(3, "no"));
        assert_eq!(run(&["yes"], 30_000).await, Reply::Lost);
    }
}
