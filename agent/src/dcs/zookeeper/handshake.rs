//! The beginning of a connection: opens a session, and logs in.

use std::time::Duration;

use tokio::io::AsyncWriteExt;

use super::client::{Stream, frame, header, operation, read_frame};
use super::wire::{Reader, Writer};
use super::{Error, Refusal, sasl};
use crate::config::{Secret, ZooKeeper};

/// The number of all requests with credentials.
const LOGIN: i32 = -4;

/// Returns the session and the timeout that the server has granted.
pub(super) async fn open(stream: &mut Box<dyn Stream>, requested: Duration) -> Result<(i64, Duration), Error> {
    // A server refuses clients that have seen a later transaction than its own, and after a restore all servers would.
    // A new session needs no such check: it is a transaction itself, so its server has applied all earlier ones.
    let (protocol, last_transaction, session, password) = (0, 0, 0, [0; 16]);
    let request = Writer::default().int(protocol).long(last_transaction).int(requested.as_millis() as i32);
    let answer = exchange(stream, request.long(session).bytes(&password).flag(false)).await?;
    let mut answer = Reader(&answer);
    let (_protocol, granted, session) = (answer.int()?, answer.int()?, answer.long()?);
    match u64::try_from(granted) {
        Ok(granted) if granted > 0 && session != 0 => Ok((session, Duration::from_millis(granted))),
        _ => Err(Error::Malformed),
    }
}

/// Sends the credentials of `zookeeper.auth_data`.
pub(super) async fn log_in(stream: &mut Box<dyn Stream>, settings: &ZooKeeper) -> Result<(), Error> {
    if let Some((user, password)) = &settings.sasl {
        log_in_with_sasl(stream, user, password).await?;
    }
    for (scheme, credential) in &settings.auth {
        let request = Writer::default().int(LOGIN).int(operation::LOGIN);
        let answer = exchange(stream, request.int(0).text(scheme).bytes(credential.0.as_bytes())).await?;
        header(&mut Reader(&answer))?.2?;
    }
    Ok(())
}

async fn log_in_with_sasl(stream: &mut Box<dyn Stream>, user: &str, password: &Secret) -> Result<(), Error> {
    let challenge = match sasl_step(stream, "").await {
        // A server with Kerberos takes the empty message for an invalid ticket.
        Err(Error::Refused(_)) => String::new(),
        // The session has just been opened on this connection, so the server is not down.
        Err(Error::Lost) => return Err(Error::Refused(Refusal::SaslEnded)),
        challenge => challenge?,
    };
    let response = sasl::respond(&challenge, user, &password.0).ok_or(Error::Refused(Refusal::NoSasl))?;
    match sasl_step(stream, &response.message).await {
        Ok(proof) if proof == response.proof => Ok(()),
        // With `allowSaslFailedClients`, a wrong password is answered with an empty message.
        Ok(_) | Err(Error::Refused(_)) => Err(Error::Refused(Refusal::Login)),
        Err(error) => Err(error),
    }
}

async fn sasl_step(stream: &mut Box<dyn Stream>, message: &str) -> Result<String, Error> {
    let answer = exchange(stream, Writer::default().int(0).int(operation::SASL).text(message)).await?;
    let mut answer = Reader(&answer);
    header(&mut answer)?.2?;
    answer.text()
}

async fn exchange(stream: &mut Box<dyn Stream>, request: Writer) -> Result<Vec<u8>, Error> {
    stream.write_all(&frame(&request.done())).await.map_err(|_| Error::Lost)?;
    stream.flush().await.map_err(|_| Error::Lost)?;
    read_frame(stream).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_connection_that_ends_during_the_sasl_login_points_to_the_fips_mode() {
        let (ours, servers) = tokio::io::duplex(64);
        drop(servers);
        let mut stream: Box<dyn Stream> = Box::new(ours);
        let error = log_in_with_sasl(&mut stream, "user", &Secret("password".into())).await.unwrap_err();
        assert!(error.to_string().contains("zookeeper.fips-mode=false"), "{error}");
    }
}
