//! Ends pg_rewind or pg_basebackup if its source is lost. TCP does not notice a server that hangs on a running machine.

use std::time::{Duration, Instant};

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::process::Command;

use super::{Error, program};
use crate::decide::Upstream;

/// Tells whether the cluster has gone on without this source.
pub type IsReplaced<'a> = &'a (dyn Fn(&Upstream) -> bool + Sync);

const LOOK: Duration = Duration::from_secs(2);
/// Every server answers this message with one byte, before any login.
const SSL_REQUEST: [u8; 8] = [0, 0, 0, 8, 4, 210, 22, 47];

/// Runs a program that reads from `from`. It is killed if that is replaced and then does not answer for `ttl`.
pub(super) async fn run(
    command: Command,
    from: &Upstream,
    ttl: Duration,
    is_replaced: IsReplaced<'_>,
) -> Result<String, Error> {
    let lost = async {
        let mut usable = Instant::now();
        while usable.elapsed() < ttl {
            tokio::time::sleep(LOOK).await;
            if !is_replaced(from) || answers(from, ttl).await {
                usable = Instant::now();
            }
        }
    };
    tokio::select! {
        result = program::run_with_progress(command) => result,
        () = lost => Err(Error::SourceLost(from.clone())),
    }
}

async fn answers(source: &Upstream, limit: Duration) -> bool {
    for server in source.port.with_hosts(&source.host) {
        if matches!(tokio::time::timeout(limit, ping(server)).await, Ok(Ok(_))) {
            return true;
        }
    }
    false
}

async fn ping(server: (&str, u16)) -> std::io::Result<u8> {
    let mut stream = TcpStream::connect(server).await?;
    stream.write_all(&SSL_REQUEST).await?;
    stream.read_u8().await
}
