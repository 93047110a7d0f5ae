use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;

use super::*;
use crate::tls::Stream;

const LIMIT: Duration = Duration::from_secs(20);

/// Answers all requests of a connection with 200, with TLS or without it. A server without TLS cannot read a
/// ClientHello, and the reverse, so it closes the connection.
async fn serve(listener: &TcpListener, encrypted: bool) -> bool {
    let (stream, _) = listener.accept().await.unwrap();
    let mut stream: Box<dyn Stream> = match encrypted {
        false => Box::new(stream),
        true => match tls::server().accept(stream).await {
            Ok(stream) => Box::new(stream),
            Err(_) => return false,
        },
    };
    let mut start = [0; 4];
    stream.read_exact(&mut start).await.unwrap();
    let is_request = start == *b"GET ";
    if is_request {
        stream.write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\nhi").await.unwrap();
        stream.shutdown().await.unwrap();
    }
    is_request
}

fn call(listener: &TcpListener, transport: Transport) -> Call {
    let (method, address) = ("GET".to_owned(), listener.local_addr().unwrap());
    Call { method, address, path: "/".into(), shown_path: "/".into(), headers: Vec::new(), body: None, transport }
}

/// The request that a server has read, and the result of its `response`.
async fn answered(change: impl Fn(&mut Call), response: &[u8]) -> (String, Result<Answer, Failure>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let mut call = call(&listener, Transport::Plain);
    change(&mut call);
    let server = async {
        let (mut stream, mut sent) = (listener.accept().await.unwrap().0, String::new());
        while !sent.ends_with("\r\n\r\n") {
            sent.push(stream.read_u8().await.unwrap().into());
        }
        // The client closes the connection if the response is too large.
        let _ = stream.write_all(response).await;
        sent
    };
    tokio::join!(server, call.send(LIMIT))
}

#[tokio::test]
async fn a_request_has_its_headers_and_its_response_can_be_chunked() {
    let change = |call: &mut Call| {
        call.headers = vec![("Host".into(), "shop".into()), ("X-A".into(), "1".into())];
        (call.method, call.body) = ("POST".into(), Some(String::new()));
    };
    let response =
        b"HTTP/1.1 200 OK\r\nVary: a\r\nVary: b\r\ntransfer-encoding: chunked\r\n\r\n1\r\nh\r\n1\r\ni\r\n0\r\n\r\n";
    let (sent, answer) = answered(change, response).await;
    assert_eq!(sent, "POST / HTTP/1.1\r\nhost: shop\r\nconnection: close\r\nx-a: 1\r\ncontent-length: 0\r\n\r\n");
    let answer = answer.unwrap();
    assert_eq!((answer.body.as_str(), answer.headers["vary"].as_str()), ("hi", "a, b"));
}

#[tokio::test]
async fn a_response_is_limited_and_its_error_has_no_secrets() {
    let response = [b"HTTP/1.1 200 OK\r\n\r\n".to_vec(), vec![b'x'; MAX_BODY + 1]].concat();
    let failure = answered(|call| call.path = "/?token=hunter2".into(), &response).await.1.unwrap_err();
    let message = failure.error.to_string();
    assert!(failure.was_connected && message.contains("limit of 4 MiB") && !message.contains("hunter2"), "{message}");
}

/// Answers one request, and closes the connection without `close_notify`.
async fn answer_abruptly(listener: &TcpListener, server: &tokio_rustls::TlsAcceptor, rest: &str) {
    let Ok(mut stream) = server.accept(listener.accept().await.unwrap().0).await else { return };
    assert!(stream.read(&mut [0; 4096]).await.unwrap() > 0);
    stream.write_all(format!("HTTP/1.1 200 OK\r\n{rest}").as_bytes()).await.unwrap();
    stream.flush().await.unwrap();
}

/// The body, or the error.
async fn over_tls(server: &tokio_rustls::TlsAcceptor, host: &str, ca: &str, rest: &str) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let call = call(&listener, Transport::Tls(host.to_owned(), tls::trusting(ca).unwrap()));
    let ((), answer) = tokio::join!(answer_abruptly(&listener, server, rest), call.send(LIMIT));
    answer.map_or_else(|failure| failure.error.to_string(), |answer| answer.body)
}

#[tokio::test]
async fn a_self_signed_certificate_must_be_the_trusted_one_valid_and_for_the_host() {
    let own = tls::server_with_certificate(|_| ());
    let other = tls::server_with_certificate(|params| params.is_ca = rcgen::IsCa::NoCa);
    let old = tls::server_with_certificate(|params| params.not_after = rcgen::date_time_ymd(2001, 1, 1));
    let early = tls::server_with_certificate(|params| params.not_before = rcgen::date_time_ymd(3001, 1, 1));
    for (server, host, trusted, end) in [
        (&own, "localhost", &own, "hi"),
        (&own, "shop", &own, "is not for the name shop"),
        (&own, "localhost", &other, "or issue it with CA:FALSE"),
        (&other, "localhost", &own, "is not signed by a trusted CA"),
        (&old, "localhost", &old, "has expired"),
        (&early, "localhost", &early, "is not valid yet"),
    ] {
        let text = over_tls(&server.0, host, &trusted.1, "content-length: 2\r\n\r\nhi").await;
        assert!(text.ends_with(end), "{text}");
    }
    assert!(tls::trusting("not a certificate").is_err());
}

#[tokio::test]
async fn a_body_ends_with_the_connection_unless_more_was_announced() {
    let (server, own) = tls::server_with_certificate(|_| ());
    assert_eq!(over_tls(&server, "localhost", &own, "\r\nhi").await, "hi");
    for rest in ["content-length: 3\r\n\r\nhi", "transfer-encoding: chunked\r\n\r\n2\r\nhi\r\n"] {
        let text = over_tls(&server, "localhost", &own, rest).await;
        assert!(text.ends_with("its body is incomplete or damaged"), "{text}");
    }
}

/// Answers anything without TLS, as nginx does on a port with TLS.
async fn ask_for_https(listener: &TcpListener) {
    let mut stream = listener.accept().await.unwrap().0;
    assert!(stream.read(&mut [0; 4096]).await.unwrap() > 0);
    stream.write_all(b"HTTP/1.1 400 Bad Request\r\n\r\nThe plain HTTP request was sent to HTTPS port").await.unwrap();
}

#[tokio::test]
async fn a_server_that_asks_for_https_gets_it() {
    let listener = crate::testing::listener().await;
    let address = listener.local_addr().unwrap();
    tokio::spawn(async move {
        ask_for_https(&listener).await;
        answer_abruptly(&listener, &tls::server(), "\r\nhi").await;
    });
    assert_eq!(get(address, "/", LIMIT).await.unwrap().body, "hi");
}

#[tokio::test]
async fn a_port_without_tls_is_described_in_words() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let call = call(&listener, Transport::Tls("web".to_owned(), tls::config().unwrap()));
    let Failure { error, was_connected } = tokio::join!(ask_for_https(&listener), call.send(LIMIT)).1.unwrap_err();
    assert!(!was_connected && error.to_string().ends_with("the server does not answer in TLS"), "{error}");
}

#[tokio::test]
async fn a_node_is_asked_with_tls_if_it_requires_it_and_without_it_if_it_does_not() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    // Each change needs one failed attempt. Later requests begin with what worked.
    for (encrypted, attempts) in [(false, 1), (true, 2), (true, 1), (false, 2), (false, 1)] {
        let server = async {
            let mut used = 1;
            while !serve(&listener, encrypted).await {
                used += 1;
            }
            used
        };
        let (answer, used) = tokio::join!(get(address, "/", LIMIT), server);
        assert_eq!((answer.unwrap().body.as_str(), used), ("hi", attempts), "with TLS: {encrypted}");
        assert_eq!(url(address, "/").starts_with("https:"), encrypted);
    }
}
