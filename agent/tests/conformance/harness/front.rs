//! A server in front of ZooKeeper that behaves like another one: it grants shorter sessions, or is an older version.

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicI32, Ordering};

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;

/// The types of requests that ZooKeeper 3.4 knows.
const KNOWN_BY_3_4: std::ops::RangeInclusive<i32> = 0..=14;
const LOGIN_AND_WATCHES: std::ops::RangeInclusive<i32> = 100..=101;
const UNSUPPORTED: i32 = -6;

pub struct Front {
    pub address: SocketAddr,
    /// The maximum session timeout, in milliseconds.
    longest: Arc<AtomicI32>,
    cuts: watch::Sender<()>,
}

impl Front {
    pub async fn start(address: Ipv4Addr, server: &str, is_old: bool) -> Front {
        let listener = TcpListener::bind((address, 0)).await.unwrap();
        let address = listener.local_addr().unwrap();
        let longest = Arc::new(AtomicI32::new(i32::MAX));
        let cuts = watch::Sender::new(());
        let (server, limit, cut) = (server.to_owned(), longest.clone(), cuts.clone());
        tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                let server = TcpStream::connect(&server).await.unwrap();
                let (limit, mut cut) = (limit.load(Ordering::Relaxed), cut.subscribe());
                tokio::spawn(async move {
                    tokio::select! {
                        _ = forward(client, server, limit, is_old) => {}
                        _ = cut.changed() => {}
                    }
                });
            }
        });
        Front { address, longest, cuts }
    }

    /// Closes all connections. New sessions have at most this timeout.
    pub fn restart(&self, longest: i32) {
        self.longest.store(longest, Ordering::Relaxed);
        self.cuts.send_replace(());
    }
}

async fn forward(mut client: TcpStream, mut server: TcpStream, longest: i32, is_old: bool) -> std::io::Result<()> {
    let (mut requests, mut answers) = client.split();
    let (mut from_server, mut to_server) = server.split();
    let mut is_first = true;
    let refused = async {
        loop {
            let length = requests.read_i32().await?;
            let mut message = vec![0; length as usize];
            requests.read_exact(&mut message).await?;
            let int = |at: usize| i32::from_be_bytes(message[at..at + 4].try_into().unwrap());
            if std::mem::take(&mut is_first) {
                let timeout = int(12).min(longest);
                message[12..16].copy_from_slice(&timeout.to_be_bytes());
            } else if is_old && !KNOWN_BY_3_4.contains(&int(4)) && !LOGIN_AND_WATCHES.contains(&int(4)) && int(4) != -11
            {
                return Ok::<_, std::io::Error>(int(0));
            }
            to_server.write_i32(length).await?;
            to_server.write_all(&message).await?;
        }
    };
    let number = tokio::select! {
        number = refused => number?,
        copied = tokio::io::copy(&mut from_server, &mut answers) => return copied.map(drop),
    };
    // An old server answers an unknown request, and then closes the connection.
    answers.write_i32(16).await?;
    answers.write_i32(number).await?;
    answers.write_i64(0).await?;
    answers.write_i32(UNSUPPORTED).await
}
