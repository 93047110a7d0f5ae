//! A program in a container whose input stays open.

use std::pin::Pin;

use bollard::exec::{CreateExecOptions, StartExecResults};
use futures_util::StreamExt;
use futures_util::stream::BoxStream;
use tokio::io::AsyncWrite;

use super::{Engine, EngineError};
use labrun_locale::text;

/// The ends of a running program. It reads the end of its input when they are dropped, or when labrun is killed.
pub struct Pipes {
    /// Its standard input.
    pub input: Pin<Box<dyn AsyncWrite + Send>>,
    /// Its standard output, in pieces.
    pub output: BoxStream<'static, Vec<u8>>,
}

impl Engine {
    /// Starts a program in a container, with these additional variables.
    pub async fn spawn(&self, container: &str, program: &str, env: Vec<String>) -> Result<Pipes, EngineError> {
        let what = text!("запустить {program} в {container}", "run {program} in {container}");
        let options = CreateExecOptions {
            attach_stdin: Some(true),
            attach_stdout: Some(true),
            cmd: Some(vec![program.to_owned()]),
            env: Some(env),
            ..Default::default()
        };
        let made = self.docker().create_exec(container, options).await.map_err(self.failed(what.clone()))?;
        match self.docker().start_exec(&made.id, None).await.map_err(self.failed(what.clone()))? {
            StartExecResults::Attached { input, output } => {
                let output = output.scan((), |(), piece| std::future::ready(piece.ok().map(|it| it.as_ref().to_vec())));
                Ok(Pipes { input, output: output.boxed() })
            }
            StartExecResults::Detached => {
                let why = text!("к программе не удалось подключиться", "the program could not be attached");
                Err(EngineError::Refused { what, status: 500, why })
            }
        }
    }
}
