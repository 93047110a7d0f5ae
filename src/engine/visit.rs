//! Runs one of labrun's programs in the network of a container, in a temporary container that shares the network.
//!
//! The temporary container uses the other container's image, which is always available, and the program is copied into
//! it with all that it needs. If labrun is killed, the leftover container can be found by its
//! labels.

use std::collections::HashMap;
use std::time::Duration;

use bollard::body_full;
use bollard::models::{ContainerCreateBody, HostConfig};
use bollard::query_parameters::{
    AttachContainerOptionsBuilder, CreateContainerOptions, RemoveContainerOptionsBuilder,
    UploadToContainerOptionsBuilder, WaitContainerOptions,
};
use futures_util::StreamExt;

use super::container::{Pieces, Ran};
use super::{Engine, EngineError};
use labrun_locale::Text;
use labrun_locale::text;

/// The time limit for the program.
const LIMIT: Duration = Duration::from_secs(30);
/// The path of the program. The name makes labrun act as the agent, if it is used as one.
pub const PROGRAM: &str = "/labrun-agent-visitor";

impl Engine {
    /// Runs `program` with `args` in the network of the container `host`, as root, with permission to change only that
    /// network. `program` is an archive from [`pack`].
    pub async fn visit(
        &self,
        host: &str,
        packed: bytes::Bytes,
        args: &[String],
        labels: HashMap<String, String>,
    ) -> Result<Ran, EngineError> {
        let what = text!("запустить программу в сети контейнера {host}", "run a program in the network of {host}");
        let image = self.container(host).inspect().await?.image;
        let network = HostConfig { network_mode: Some(format!("container:{host}")), ..Default::default() };
        self.run_visitor(visitor(image, network, args, labels), Some(packed), what).await
    }

    /// The same in the network of the engine's machine. The `image` must have the program, and nothing untrusted.
    pub async fn visit_machine(
        &self,
        image: &str,
        args: &[String],
        labels: HashMap<String, String>,
    ) -> Result<Ran, EngineError> {
        let what = text!("запустить программу в сети компьютера", "run a program in the machine's network");
        self.run_visitor(visitor(Some(image.to_owned()), on_machine(), args, labels), None, what).await
    }

    async fn run_visitor(
        &self,
        body: ContainerCreateBody,
        packed: Option<bytes::Bytes>,
        what: Text,
    ) -> Result<Ran, EngineError> {
        let made = self.docker().create_container(None::<CreateContainerOptions>, body).await;
        let visitor = made.map_err(self.failed(&what))?.id;
        let ran = tokio::time::timeout(LIMIT, self.carry_out(&visitor, packed, &what)).await;
        let options = RemoveContainerOptionsBuilder::new().force(true).v(true).build();
        let removed = self.docker().remove_container(&visitor, Some(options)).await.map_err(self.failed(&what));
        let why = || text!("программа не завершилась за {} с", "it did not end within {} s", LIMIT.as_secs());
        let ran = ran.map_err(|_| EngineError::Refused { what: what.clone(), status: 408, why: why() })??;
        removed.map(|()| ran)
    }

    async fn carry_out(&self, visitor: &str, packed: Option<bytes::Bytes>, what: &Text) -> Result<Ran, EngineError> {
        let docker = self.docker();
        if let Some(packed) = packed {
            let options = UploadToContainerOptionsBuilder::new().path("/").build();
            docker.upload_to_container(visitor, Some(options), body_full(packed)).await.map_err(self.failed(what))?;
        }
        // Without `logs`: the engine would repeat what the program printed between the start and its reading of the log.
        let options = AttachContainerOptionsBuilder::new().stdout(true).stderr(true).stream(true).build();
        let mut attached = docker.attach_container(visitor, Some(options)).await.map_err(self.failed(what))?;
        self.container(visitor).start().await?;
        let mut pieces = Pieces::default();
        while let Some(piece) = attached.output.next().await {
            pieces.keep(&piece.map_err(self.failed(what))?);
        }
        // The output ends shortly before the program does.
        let mut ended = docker.wait_container(visitor, None::<WaitContainerOptions>);
        let code = match ended.next().await {
            Some(Ok(ended)) => Some(ended.status_code),
            Some(Err(bollard::errors::Error::DockerContainerWaitError { code, .. })) => Some(code),
            Some(Err(error)) => return Err(self.failed(what)(error)),
            None => None,
        };
        Ok(pieces.end(code))
    }
}

/// The settings for a container in the network of the engine's machine.
pub fn on_machine() -> HostConfig {
    // An engine that remaps users gives the machine's network only to a container that it does not remap.
    let host = Some("host".to_owned());
    HostConfig { network_mode: host.clone(), userns_mode: host, ..Default::default() }
}

/// A container that runs [`PROGRAM`], and may change nothing but its network.
pub fn visitor(
    image: Option<String>,
    network: HostConfig,
    args: &[String],
    labels: HashMap<String, String>,
) -> ContainerCreateBody {
    ContainerCreateBody {
        image,
        entrypoint: Some(vec![PROGRAM.to_owned()]),
        cmd: Some(args.to_vec()),
        user: Some("0".to_owned()),
        labels: Some(labels),
        attach_stdout: Some(true),
        attach_stderr: Some(true),
        host_config: Some(HostConfig {
            cap_drop: Some(vec!["ALL".to_owned()]),
            cap_add: Some(vec!["NET_ADMIN".to_owned()]),
            ..network
        }),
        ..Default::default()
    }
}

/// Packs the program and its libraries, with their paths, into an archive for the engine.
pub fn pack(files: &[(String, &[u8])]) -> std::io::Result<bytes::Bytes> {
    let mut archive = tar::Builder::new(Vec::new());
    for (path, content) in files {
        let mut header = tar::Header::new_gnu();
        header.set_size(content.len() as u64);
        header.set_mode(0o755);
        archive.append_data(&mut header, path.trim_start_matches('/'), *content)?;
    }
    Ok(archive.into_inner()?.into())
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
    use tokio::net::{UnixListener, UnixStream};
    use tokio::sync::watch;

    use super::*;
    use crate::Address;

    /// Answers like an engine whose containers print `{}` as soon as they start. A client that has asked for the log as
    /// well as for the stream gets the output twice.
    async fn answer(stream: UnixStream, started: watch::Sender<bool>) {
        let mut stream = BufReader::new(stream);
        loop {
            let (mut head, mut length) = (String::new(), 0);
            while stream.read_line(&mut head).await.is_ok_and(|read| read > 2) {
                let last = head.lines().last().unwrap_or_default().to_lowercase();
                length = last.strip_prefix("content-length: ").map_or(length, |value| value.parse().unwrap());
            }
            stream.read_exact(&mut vec![0; length]).await.unwrap();
            let Some(request) = head.lines().next() else { return };
            let json = |body: &str| format!("HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n{body}", body.len());
            if request.contains("/attach") {
                stream
                    .write_all(b"HTTP/1.1 101 UPGRADED\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n")
                    .await
                    .unwrap();
                started.subscribe().wait_for(|started| *started).await.unwrap();
                let copies = if request.contains("logs=true") { 2 } else { 1 };
                stream.write_all(&b"\x01\0\0\0\0\0\0\x02{}".repeat(copies)).await.unwrap();
                return;
            }
            if request.contains("/start") {
                started.send_replace(true);
            }
            let body = r#"{"ApiVersion": "1.41", "Id": "visitor", "Warnings": [], "StatusCode": 0}"#;
            stream.write_all(json(body).as_bytes()).await.unwrap();
        }
    }

    #[tokio::test]
    async fn output_at_the_very_start_is_returned_once() {
        let dir = std::env::temp_dir().join(format!("labrun-engine-{}", std::process::id()));
        let listener = UnixListener::bind(&dir).unwrap();
        let (started, _) = watch::channel(false);
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                tokio::spawn(answer(stream, started.clone()));
            }
        });
        let engine = Engine::connect(&Address::Unix(dir.clone())).await.unwrap();
        let ran = engine.visit("host", bytes::Bytes::new(), &[], HashMap::new()).await;
        std::fs::remove_file(dir).unwrap();
        assert_eq!(ran.unwrap(), Ran { code: Some(0), stdout: "{}".to_owned(), ..Ran::default() });
    }
}
