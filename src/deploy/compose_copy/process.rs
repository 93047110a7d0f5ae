//! Runs `docker` or Compose, and follows its output.

use std::collections::VecDeque;
use std::process::{ExitStatus, Stdio};
use std::sync::{Mutex, PoisonError};

use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncReadExt, BufReader};
use tokio::process::{Child, Command};

/// The number of lines that are kept. A build prints thousands, and the last ones explain its failure.
const KEPT: usize = 200;
/// A longer line is divided, in bytes.
const LONGEST_LINE: u64 = 4096;

/// A running program. If it is dropped before its end, the program is killed with its plugins, which are processes of their own.
pub struct Process(Child);

impl Process {
    /// Starts it in a process group of its own. So Ctrl-C does not reach it, and its end is never mistaken for a failure.
    pub fn start(mut command: Command) -> std::io::Result<Process> {
        command.stdout(Stdio::piped()).stderr(Stdio::piped()).process_group(0).spawn().map(Process)
    }

    /// Waits for its end. Each line of its output goes to `show`, and the last ones are returned.
    pub async fn follow(mut self, show: &(dyn Fn(&str) + Sync)) -> std::io::Result<(ExitStatus, Vec<String>)> {
        let last = Mutex::new(VecDeque::new());
        let take = |line: String| {
            show(&line);
            keep(&mut last.lock().unwrap_or_else(PoisonError::into_inner), line);
        };
        tokio::join!(lines(self.0.stdout.take(), &take), lines(self.0.stderr.take(), &take));
        let status = self.0.wait().await?;
        Ok((status, last.into_inner().unwrap_or_else(PoisonError::into_inner).into()))
    }

    /// Waits for its end. Returns the beginning of its standard output, and the last lines of its messages.
    pub async fn output(mut self) -> std::io::Result<(ExitStatus, String, Vec<String>)> {
        let mut last = VecDeque::new();
        let stdout = labrun_operation::output::LimitedOutput::of(self.0.stdout.take());
        let (stdout, ()) = tokio::join!(stdout, lines(self.0.stderr.take(), |line| keep(&mut last, line)));
        Ok((self.0.wait().await?, stdout.end().0, last.into()))
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // It has no id once it has been waited for.
        if let Some(id) = self.0.id().and_then(|id| i32::try_from(id).ok()) {
            let _ = killpg(Pid::from_raw(id), Signal::SIGKILL);
        }
    }
}

fn keep(last: &mut VecDeque<String>, line: String) {
    if last.len() == KEPT {
        last.pop_front();
    }
    last.push_back(line);
}

/// Passes on each line that is not empty.
async fn lines(stream: Option<impl AsyncRead + Unpin>, mut take: impl FnMut(String)) {
    let Some(mut stream) = stream.map(BufReader::new) else { return };
    let mut line = Vec::new();
    while let Ok(1..) = (&mut stream).take(LONGEST_LINE).read_until(b'\n', &mut line).await {
        let text = plain(&String::from_utf8_lossy(&line));
        if !text.is_empty() {
            take(text);
        }
        line.clear();
    }
}

/// What a terminal would show of a line: without colors, and only the last state of a progress bar.
fn plain(line: &str) -> String {
    labrun_diagnosis::plain(line.trim_end().rsplit('\r').next().unwrap_or_default()).trim_end().to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shell(script: &str) -> Process {
        let mut command = Command::new("sh");
        command.args(["-c", script]);
        Process::start(command).unwrap()
    }

    #[tokio::test]
    async fn the_end_of_a_long_output_is_kept_without_colors() {
        let script = r"seq 100000; printf '10%%\r\033[91mno such file\033[0m\r\n\n'; exit 3";
        let (status, last) = shell(script).follow(&|_| {}).await.unwrap();
        assert_eq!((status.code(), last.len()), (Some(3), KEPT));
        assert_eq!(last[KEPT - 2..], ["100000", "no such file"]);
    }

    #[tokio::test]
    async fn a_dropped_program_ends_with_its_children() {
        let mut process = shell("sleep 1000 & echo started; wait");
        let mut output = BufReader::new(process.0.stdout.take().unwrap());
        output.read_line(&mut String::new()).await.unwrap();
        drop(process);
        // The pipe ends when the last of its writers does.
        let ended = tokio::time::timeout(std::time::Duration::from_secs(60), output.read_u8()).await;
        assert!(ended.unwrap().is_err());
    }
}
