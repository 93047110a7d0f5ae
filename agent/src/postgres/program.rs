//! Runs programs of PostgreSQL and of the user. Their environment does not contain our configuration, and they are
//! killed when the caller gives up. For PostgreSQL's programs, the end of the output becomes the error message. The
//! output of the user's programs goes to our log.

use std::ffi::OsString;
use std::path::Path;
use std::process::{ExitStatus, Output, Stdio};
use std::sync::OnceLock;
use std::time::{Duration, Instant};

use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::{ChildStderr, Command};

use super::{Error, progress};
use crate::config::{is_patroni_variable, words};
use crate::supervise::descendants;

/// How many bytes are kept from the end of a failed program's output.
const MAX_OUTPUT: usize = 2000;
/// The interval of checks whether a command works.
const LOOK_EVERY: Duration = Duration::from_secs(1);

/// A command with English messages and without `PATRONI_*` variables in its environment.
pub(crate) fn command(program: &Path) -> Command {
    let mut command = Command::new(program);
    hide_configuration(&mut command, std::env::vars_os().map(|(name, _)| name));
    command.env("LC_MESSAGES", "C").stdin(Stdio::null()).kill_on_drop(true);
    leave_deleted_directory(command.as_std_mut());
    command
}

/// PostgreSQL's programs do not start in a working directory that has been deleted, such as that of an old release.
pub(super) fn leave_deleted_directory(command: &mut std::process::Command) {
    if std::env::current_dir().is_err() {
        command.current_dir("/");
    }
}

fn hide_configuration(command: &mut Command, names: impl Iterator<Item = OsString>) {
    for name in names.filter(|name| name.to_str().is_some_and(is_patroni_variable)) {
        command.env_remove(name);
    }
}

/// Runs the command to completion. Returns its standard output or the reason of its failure.
pub(super) async fn run(mut command: Command) -> Result<String, Error> {
    let program = Path::new(command.as_std().get_program()).to_path_buf();
    let output = command.output().await.map_err(|source| Error::Program { program: program.clone(), source })?;
    result_of(&program, output)
}

/// The same for pg_rewind and pg_basebackup. With `--progress`, their messages also go to our log while they run.
pub(super) async fn run_with_progress(mut command: Command) -> Result<String, Error> {
    if command.as_std().get_args().all(|argument| argument != "--progress") {
        return run(command).await;
    }
    let program = Path::new(command.as_std().get_program()).to_path_buf();
    let failed = |source| Error::Program { program: program.clone(), source };
    let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().map_err(failed)?;

    let name = program.file_name().unwrap_or_default().to_string_lossy();
    let (stderr, output) = tokio::join!(log_lines(&name, child.stderr.take()), child.wait_with_output());
    result_of(&program, Output { stderr, ..output.map_err(failed)? })
}

/// Logs each line as it comes, and returns all of them.
async fn log_lines(program: &str, pipe: Option<ChildStderr>) -> Vec<u8> {
    let Some(pipe) = pipe else { return Vec::new() };
    let mut lines = BufReader::new(pipe).split(b'\n');
    let mut all = Vec::new();
    while let Ok(Some(line)) = lines.next_segment().await {
        tracing::info!("{program}: {}", String::from_utf8_lossy(&line).trim());
        all.extend(line);
        all.push(b'\n');
    }
    all
}

fn result_of(program: &Path, output: Output) -> Result<String, Error> {
    if output.status.success() {
        return Ok(String::from_utf8_lossy(&output.stdout).into_owned());
    }
    let text = [output.stdout, output.stderr].concat();
    let text = String::from_utf8_lossy(&text[text.len().saturating_sub(MAX_OUTPUT)..]).trim().replace('\n', " / ");
    Err(Error::Failed {
        program: program.file_name().unwrap_or_default().to_string_lossy().into_owned(),
        status: output.status.to_string(),
        output: text,
    })
}

/// Runs a user-defined command line with additional arguments, in our working directory and without a shell. If the
/// caller gives up, the program and its child processes are killed.
pub(super) async fn call(line: &str, arguments: &[String], environment: &[(&str, &str)]) -> Result<(), Error> {
    let words = words(line).ok_or_else(|| Error::Other(format!("`{line}` is not a valid command")))?;
    let mut command = command(Path::new(&words[0]));
    command.args(&words[1..]).args(arguments).envs(environment.iter().copied());
    run_to_completion(command, &OnceLock::new()).await
}

/// Runs a command line as PostgreSQL does: through the shell, in the data directory. It is killed when it has got no further
/// in its WAL file for `patience`; the result is `None` then.
pub(super) async fn shell(line: &str, data_dir: &Path, patience: Duration) -> Option<Result<(), Error>> {
    let mut command = command(Path::new("/bin/sh"));
    command.args(["-c", line]).current_dir(data_dir);
    let pid = OnceLock::new();
    let stalls = async {
        let (mut work, mut since) = (0, Instant::now());
        while since.elapsed() < patience {
            tokio::time::sleep(LOOK_EVERY).await;
            let shell = Vec::from_iter(pid.get().copied());
            let now = progress::wal_read(descendants(shell.clone()).into_iter().chain(shell));
            if now > work {
                (work, since) = (now, Instant::now());
            }
        }
    };
    tokio::select! {
        result = run_to_completion(command, &pid) => Some(result),
        () = stalls => None,
    }
}

async fn run_to_completion(command: Command, pid: &OnceLock<i32>) -> Result<(), Error> {
    let program = Path::new(command.as_std().get_program()).display().to_string();
    let status = exit_status(command, pid).await?;
    if status.success() {
        return Ok(());
    }
    Err(Error::Failed { program, status: status.to_string(), output: "its output is in the log above".into() })
}

/// Sets `pid` when the command runs. If the caller gives up, the program and its child processes are killed.
pub(super) async fn exit_status(mut command: Command, pid: &OnceLock<i32>) -> Result<ExitStatus, Error> {
    let program = Path::new(command.as_std().get_program()).to_path_buf();
    command.process_group(0);
    let mut child = command.spawn().map_err(|source| Error::Program { program: program.clone(), source })?;
    let mut group = Group(child.id());
    if let Some(id) = child.id() {
        let _ = pid.set(id as i32);
    }
    let status = child.wait().await.map_err(|source| Error::Program { program: program.clone(), source })?;
    group.0 = None;
    Ok(status)
}

/// A process group that is killed when this is dropped.
struct Group(Option<u32>);

impl Drop for Group {
    fn drop(&mut self) {
        if let Some(pid) = self.0 {
            let _ = killpg(Pid::from_raw(pid as i32), Signal::SIGKILL);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn programs_do_not_get_our_configuration() {
        let mut command = Command::new("true");
        hide_configuration(
            &mut command,
            ["PATH", "PATRONI_SUPERUSER_PASSWORD", "MY_PATRONI_DIR"].map(Into::into).into_iter(),
        );
        let removed: Vec<_> = command.as_std().get_envs().collect();
        assert_eq!(removed, [("PATRONI_SUPERUSER_PASSWORD".as_ref(), None)]);
    }

    #[tokio::test]
    async fn user_programs_get_their_arguments_and_are_killed_with_their_children() {
        let dir = tempfile::tempdir().unwrap();
        let output_file = dir.path().join("output");
        let script = format!("printf \'%s|\' \"$@\" > {0}; env >> {0}", output_file.display());
        let line = format!("/bin/sh -c '{}' name 'two words'", script.replace('\'', "'\\''"));
        call(&line, &["--a=b c".into()], &[("EXTRA", "here")]).await.unwrap();
        let text = std::fs::read_to_string(&output_file).unwrap();
        assert!(text.starts_with("two words|--a=b c|") && text.contains("EXTRA=here"), "{text}");
        assert!(call("/bin/sh -c 'exit 3'", &[], &[]).await.unwrap_err().to_string().contains('3'));
        assert!(call("'", &[], &[]).await.is_err());

        let pid = dir.path().join("pid");
        let line = format!("/bin/sh -c 'sleep 600 & echo $! > {0}.new; mv {0}.new {0}; wait'", pid.display());
        let running = tokio::spawn(async move { call(&line, &[], &[]).await });
        while !pid.exists() {
            tokio::time::sleep(std::time::Duration::from_millis(10)).await;
        }
        let child: i32 = std::fs::read_to_string(&pid).unwrap().trim().parse().unwrap();
        running.abort();
        while crate::postgres::postmaster::is_alive(child) {
            tokio::time::sleep(std::time::Duration::from_millis(10)).await;
        }
    }
}
