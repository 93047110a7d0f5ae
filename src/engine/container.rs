//! Operations on a container: inspect, start, stop, freeze, run a program in it, read its log.

use std::ops::ControlFlow;
use std::time::Duration;

use bollard::container::LogOutput;
use bollard::exec::{CreateExecOptions, StartExecResults};
use bollard::models::{ContainerInspectResponse, ContainerState};
use bollard::query_parameters::{
    DownloadFromContainerOptionsBuilder, KillContainerOptions, LogsOptions, StopContainerOptions,
    UploadToContainerOptionsBuilder,
};
use futures_util::StreamExt;
use jiff::Timestamp;

use super::{Engine, EngineError};
use labrun_locale::{Text, text};
use labrun_operation::output::LimitedOutput;

/// The maximum size of a file that is read. A configuration file has a few KiB.
const MAX_FILE: usize = 1 << 20;

/// The result of a program in a container.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Ran {
    /// Its exit code.
    pub code: Option<i32>,
    /// The beginning of its standard output.
    pub stdout: String,
    /// The beginning of its standard error.
    pub stderr: String,
    /// The number of bytes of both that were left out.
    pub left_out: (u64, u64),
}

/// Collects a program's output piece by piece.
#[derive(Default)]
pub(super) struct Pieces {
    stdout: LimitedOutput,
    stderr: LimitedOutput,
}

impl Pieces {
    pub(super) fn keep(&mut self, piece: &LogOutput) {
        match piece {
            LogOutput::StdErr { message } => self.stderr.push(message),
            other => self.stdout.push(other.as_ref()),
        }
    }

    /// Returns the result after the program has ended with this exit code.
    pub(super) fn end(self, code: Option<i64>) -> Ran {
        let code = code.and_then(|code| i32::try_from(code).ok());
        let ((stdout, out), (stderr, err)) = (self.stdout.end(), self.stderr.end());
        Ran { code, stdout, stderr, left_out: (out, err) }
    }
}

/// A container, selected by its name or id.
#[derive(Debug, Clone, Copy)]
pub struct Container<'e> {
    engine: &'e Engine,
    name: &'e str,
}

impl Engine {
    /// Selects the container with this name or id. The first operation fails if it does not exist.
    pub fn container<'e>(&'e self, name: &'e str) -> Container<'e> {
        Container { engine: self, name }
    }
}

impl Container<'_> {
    /// Returns all data that the engine has about it.
    pub async fn inspect(&self) -> Result<ContainerInspectResponse, EngineError> {
        let found = self.engine.docker().inspect_container(self.name, None).await;
        found.map_err(self.failed(text!("проверить", "inspect")))
    }

    /// Its state, and how often the engine has restarted it.
    pub async fn state(&self) -> Result<(ContainerState, u32), EngineError> {
        let found = self.inspect().await?;
        let restarts = found.restart_count.and_then(|count| u32::try_from(count).ok()).unwrap_or(0);
        Ok((found.state.unwrap_or_default(), restarts))
    }

    /// The command lines of its processes. The engine lists them, so the image needs no program for it.
    pub async fn commands(&self) -> Result<Vec<String>, EngineError> {
        let listed = self.engine.docker().top_processes(self.name, None).await;
        let listed = listed.map_err(self.failed(text!("получить список процессов", "list the processes of")))?;
        Ok(listed
            .processes
            .into_iter()
            .flatten()
            .filter_map(|row| Some(crate::emulator::native_line(row.last()?.trim())))
            .collect())
    }

    /// Starts it; no error if it is already running.
    pub async fn start(&self) -> Result<(), EngineError> {
        let started = self.engine.docker().start_container(self.name, None).await;
        started.map(drop).map_err(self.failed(text!("запустить", "start")))
    }

    /// Stops it with SIGTERM, and with SIGKILL after `limit`; no error if it is already stopped.
    pub async fn stop(&self, limit: Duration) -> Result<(), EngineError> {
        let seconds = i32::try_from(limit.as_secs()).unwrap_or(i32::MAX);
        let options = StopContainerOptions { t: Some(seconds), ..Default::default() };
        self.engine
            .docker()
            .stop_container(self.name, Some(options))
            .await
            .map(drop)
            .map_err(self.failed(text!("остановить", "stop")))
    }

    /// Sends a signal to its first process; no error if it is not running. The engine does not restart a container that
    /// was killed in this way.
    pub async fn kill(&self, signal: &str) -> Result<(), EngineError> {
        let options = KillContainerOptions { signal: signal.to_owned() };
        match self
            .engine
            .docker()
            .kill_container(self.name, Some(options))
            .await
            .map_err(self.failed(text!("убить", "kill")))
        {
            Err(error) if error.is_conflict() => Ok(()),
            other => other,
        }
    }

    /// Freezes all its processes; no error if they are already frozen.
    pub async fn pause(&self) -> Result<(), EngineError> {
        match self.engine.docker().pause_container(self.name).await.map_err(self.failed(text!("заморозить", "freeze")))
        {
            Err(error) if error.is_conflict() && self.is_paused().await? => Ok(()),
            other => other,
        }
    }

    /// Resumes its processes; no error if they are not frozen.
    pub async fn unpause(&self) -> Result<(), EngineError> {
        match self.engine.docker().unpause_container(self.name).await.map_err(self.failed(text!("разморозить", "thaw")))
        {
            Err(error @ EngineError::Refused { .. }) if !error.is_missing() && !self.is_paused().await? => Ok(()),
            other => other,
        }
    }

    async fn is_paused(&self) -> Result<bool, EngineError> {
        Ok(self.state().await?.0.paused == Some(true))
    }

    /// Runs a program in it. If the program takes longer than `limit`, it keeps running and this returns an error.
    pub async fn exec(&self, argv: &[String], env: &[String], limit: Duration) -> Result<Ran, EngineError> {
        self.exec_as(None, argv, env, limit).await
    }

    /// Runs a program as the given user, for example `0` for root.
    pub async fn exec_as(
        &self,
        user: Option<&str>,
        argv: &[String],
        env: &[String],
        limit: Duration,
    ) -> Result<Ran, EngineError> {
        let what = text!("запустить {}", "run {}", argv.first().map_or("nothing", String::as_str));
        match tokio::time::timeout(limit, self.run(user, argv, env, &what)).await {
            Ok(ran) => ran,
            Err(_) => {
                let why = text!("программа не завершилась за {} мс", "it did not end within {} ms", limit.as_millis());
                Err(EngineError::Refused { what: text!("{what} в {}", "{what} in {}", self.name), status: 408, why })
            }
        }
    }

    async fn run(&self, user: Option<&str>, argv: &[String], env: &[String], what: &Text) -> Result<Ran, EngineError> {
        let docker = self.engine.docker();
        let options = CreateExecOptions {
            attach_stdout: Some(true),
            attach_stderr: Some(true),
            cmd: Some(argv.to_vec()),
            env: Some(env.to_vec()),
            user: user.map(str::to_owned),
            ..Default::default()
        };
        let made = docker.create_exec(self.name, options).await.map_err(self.failed(what))?;
        let mut pieces = Pieces::default();
        if let StartExecResults::Attached { mut output, .. } =
            docker.start_exec(&made.id, None).await.map_err(self.failed(what))?
        {
            while let Some(piece) = output.next().await {
                pieces.keep(&piece.map_err(self.failed(what))?);
            }
        }
        let ended = docker.inspect_exec(&made.id).await.map_err(self.failed(what))?;
        Ok(pieces.end(ended.exit_code))
    }

    /// Passes the log after `mark`, or only its last lines, to `take` line by line. Returns the mark of the end, which
    /// is the time of the last line in ns. 0 is the start of the log.
    pub async fn logs(
        &self,
        mark: u64,
        last: Option<usize>,
        take: &mut (dyn FnMut(&[u8]) -> ControlFlow<()> + Send),
    ) -> Result<u64, EngineError> {
        let since = i32::try_from(mark / 1_000_000_000).unwrap_or(i32::MAX);
        // Read at least one line, because the mark comes from the last line.
        let tail = last.map_or_else(|| "all".to_owned(), |lines| lines.max(1).to_string());
        let options = LogsOptions { stdout: true, stderr: true, timestamps: true, since, tail, ..Default::default() };
        let mut stream = self.engine.docker().logs(self.name, Some(options));
        let mut end = mark;
        while let Some(piece) = stream.next().await {
            let piece = piece.map_err(self.failed(text!("прочитать журнал контейнера", "read the log of")))?;
            let Some((at, line)) = timed(piece.as_ref()) else { continue };
            if at > mark {
                end = end.max(at);
                if last != Some(0) && take(line).is_break() {
                    break;
                }
            }
        }
        Ok(end)
    }

    /// Reads a text file in it, even if it is not running.
    pub async fn file(&self, path: &str) -> Option<String> {
        first_file(&self.download(path).await?)
    }

    /// The user and the group that own a small file in it.
    pub async fn owner(&self, path: &str) -> Option<(u64, u64)> {
        let archive = self.download(path).await?;
        let header = tar::Archive::new(archive.as_slice()).entries().ok()?.next()?.ok()?.header().clone();
        header.uid().ok().zip(header.gid().ok())
    }

    /// Unpacks a tar archive in its root folder, even if it is not running.
    pub async fn upload(&self, archive: Vec<u8>) -> Result<(), EngineError> {
        let options = UploadToContainerOptionsBuilder::new().path("/").build();
        let put =
            self.engine.docker().upload_to_container(self.name, Some(options), bollard::body_full(archive.into()));
        put.await.map_err(self.failed(text!("скопировать файлы в", "copy files to")))
    }

    /// A file as a tar archive, with its owner and mode.
    pub(crate) async fn archive(&self, path: &str) -> Result<Vec<u8>, EngineError> {
        const LARGEST: usize = 256 << 20;
        let options = DownloadFromContainerOptionsBuilder::new().path(path).build();
        let mut stream = Box::pin(self.engine.docker().download_from_container(self.name, Some(options)));
        let (mut archive, failed) = (Vec::new(), || self.failed(text!("скопировать {path} из", "copy {path} from")));
        while let Some(piece) = stream.next().await {
            archive.extend_from_slice(&piece.map_err(failed())?);
            if archive.len() > LARGEST {
                return Err(failed()(std::io::Error::from(std::io::ErrorKind::FileTooLarge).into()));
            }
        }
        Ok(archive)
    }

    async fn download(&self, path: &str) -> Option<Vec<u8>> {
        let options = DownloadFromContainerOptionsBuilder::new().path(path).build();
        let mut stream = Box::pin(self.engine.docker().download_from_container(self.name, Some(options)));
        let mut archive = Vec::new();
        while let Some(piece) = stream.next().await {
            archive.extend_from_slice(&piece.ok()?);
            if archive.len() > MAX_FILE {
                return None;
            }
        }
        Some(archive)
    }

    fn failed(&self, what: impl Into<Text>) -> impl FnOnce(bollard::errors::Error) -> EngineError {
        let (what, container): (Text, _) = (what.into(), self.name.to_owned());
        let other = self.engine.failed(text!("{what} {container}"));
        move |error| match other(error) {
            EngineError::Refused { status: 404, why, .. } if why.en().contains("o such container") => {
                EngineError::NoContainer { container }
            }
            error => error,
        }
    }
}

fn first_file(archive: &[u8]) -> Option<String> {
    let mut archive = tar::Archive::new(archive);
    let entries = archive.entries().ok()?;
    let mut file = entries.filter_map(Result::ok).find(|entry| entry.header().entry_type().is_file())?;
    let mut text = String::new();
    std::io::Read::read_to_string(&mut file, &mut text).ok()?;
    Some(text)
}

/// A line and its time in ns, from `2026-11-23T06:12:40.123456789Z the line`.
fn timed(line: &[u8]) -> Option<(u64, &[u8])> {
    let space = line.iter().position(|byte| *byte == b' ')?;
    let at: Timestamp = std::str::from_utf8(&line[..space]).ok()?.parse().ok()?;
    Some((u64::try_from(at.as_nanosecond()).ok()?, &line[space + 1..]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_mark_of_a_log_line_is_its_time() {
        let at = "2026-11-23T06:12:40.000000002Z";
        let stamped = format!("{at} a line\n");
        let (mark, line) = timed(stamped.as_bytes()).unwrap();
        assert_eq!((mark % 1_000_000_000, line), (2, &b"a line\n"[..]));
        assert_eq!(timed(b"no time\n"), None);
    }

    #[test]
    fn a_file_is_extracted_from_its_archive() {
        let mut archive = tar::Builder::new(Vec::new());
        let mut header = tar::Header::new_gnu();
        header.set_size(8);
        archive.append_data(&mut header, "postgres0.yml", &b"scope: c"[..]).unwrap();
        assert_eq!(first_file(&archive.into_inner().unwrap()).as_deref(), Some("scope: c"));
        assert_eq!(first_file(b"nonsense"), None);
    }
}
