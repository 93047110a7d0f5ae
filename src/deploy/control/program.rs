//! Runs a program on a node until it ends or is given up, in the same way on all backends.
//!
//! A container engine cannot kill a program that it has started in a container, and a program's children can leave its
//! process group. So each program gets a variable with a unique value, which its children inherit.

use std::pin::{Pin, pin};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use super::{Backend, ExecOutput};
use crate::DeployError;
use labrun_lab::{Text, text};

/// The variable that marks the processes of a program.
pub const MARK: &str = "LABRUN_PROGRAM";
/// The exit code of a shell or a container engine for a program that does not exist.
pub const NOT_FOUND: i32 = 127;
/// The same for a file that cannot be executed.
const NOT_EXECUTABLE: i32 = 126;
/// The time for killing a program.
const KILL_LIMIT: Duration = Duration::from_secs(10);
/// The time for its last output, before another attempt to kill it: it may not have started yet, or may have forked.
const KILL_INTERVAL: Duration = Duration::from_millis(300);
/// Kills the processes whose environment contains the argument, and the process groups that they lead.
const KILL: &str = r#"for p in /proc/[0-9]*; do
    [ -O "$p" ] && case $(tr '\0' ' ' <"$p/environ") in
        *"$0 "*) kill -KILL "-${p#/proc/}" || kill -KILL "${p#/proc/}" ;;
    esac
done 2>/dev/null; true"#;

/// Completes when a program is to be given up.
pub type GiveUp<'a> = Pin<Box<dyn Future<Output = ()> + Send + 'a>>;

/// How a program ended.
#[derive(Debug)]
pub enum ProgramEnd {
    /// It ended by itself.
    Exited(ExecOutput),
    /// It was given up and killed, after this output.
    Killed(ExecOutput),
    /// It was given up, but its end was not observed.
    Lost,
}

pub(super) async fn run_until(
    backend: &(impl Backend + ?Sized),
    node: &str,
    argv: &[String],
    give_up: GiveUp<'_>,
) -> Result<ProgramEnd, DeployError> {
    static STARTED: AtomicU64 = AtomicU64::new(0);
    let (now, number) = (jiff::Timestamp::now().as_microsecond(), STARTED.fetch_add(1, Ordering::Relaxed));
    let mark = format!("{}-{now}-{number}", std::process::id());
    let mut running = pin!(backend.exec_marked(node, argv, &mark));
    tokio::select! {
        biased;
        () = give_up => {}
        output = &mut running => return output.map(ProgramEnd::Exited),
    }
    let kill = ["sh", "-c", KILL, &format!("{MARK}={mark}")].map(str::to_owned);
    let killed = async {
        while backend.exec_marked(node, &kill, "").await.is_ok_and(|output| output.code == Some(0)) {
            if let Ok(output) = tokio::time::timeout(KILL_INTERVAL, &mut running).await {
                return output.ok();
            }
        }
        None
    };
    Ok(tokio::time::timeout(KILL_LIMIT, killed).await.ok().flatten().map_or(ProgramEnd::Lost, ProgramEnd::Killed))
}

impl ExecOutput {
    /// Why the program, or one that it calls like a shell, could not be started. Whatever starts it reports this only with
    /// an exit code and a message.
    pub fn start_error(&self) -> Option<Text> {
        let is_of_shell = matches!(self.code.filter(|code| *code != 0)?, NOT_FOUND | NOT_EXECUTABLE);
        let is_of_agent = self.stderr.lines().next().is_some_and(|line| line.contains("supervise::"));
        let is_of_engine = is_of_shell && self.stdout.starts_with("OCI runtime exec failed");
        if !is_of_agent && !is_of_engine {
            // Without a message, the exit code is an answer, as that of `command -v`.
            return self.stderr.trim_end().lines().last().filter(|_| is_of_shell).map(Text::from);
        }
        let words = self.stdout.split_whitespace().chain(self.stderr.split_whitespace().skip(1));
        let words = words.take_while(|word| *word != "help:").filter(|word| !["×", "x", "│", "|"].contains(word));
        let message = words.collect::<Vec<_>>().join(" ");
        let says = |words: &str| message.to_lowercase().contains(words);
        let is_about_program = is_of_engine || self.stderr.contains("supervise::program");
        Some(if is_about_program && (says("no such file") || says("file not found")) {
            text!("такой программы нет", "there is no such program")
        } else if is_about_program && says("permission denied") {
            text!("нет права на её выполнение", "there is no permission to execute it")
        } else {
            Text::Same(message)
        })
    }
}
