//! Answers that a real server gives only at moments that a test cannot choose.

use std::net::Ipv4Addr;

use labrun_formats::config::Secret;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;

use super::super::Watch;
use super::*;

const SUCCESS: &str = r#"{"header":{"cluster_id":"1"}}"#;

/// A server that answers each request with the status and the body that `answer` returns for its text.
async fn serve(answer: fn(&str) -> (u16, &'static str)) -> Endpoint {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
    let port = listener.local_addr().unwrap().port();
    tokio::spawn(async move {
        while let Ok((mut stream, _)) = listener.accept().await {
            tokio::spawn(async move {
                let mut request = Vec::new();
                while stream.read_buf(&mut request).await.is_ok_and(|read| read > 0) {
                    if request.ends_with(b"}") {
                        let (status, body) = answer(&String::from_utf8(std::mem::take(&mut request)).unwrap());
                        let answer = format!("HTTP/1.1 {status} X\r\ncontent-length: {}\r\n\r\n{body}", body.len());
                        let _ = stream.write_all(answer.as_bytes()).await;
                    }
                }
            });
        }
    });
    Endpoint { host: "127.0.0.1".into(), port, tls: false }
}

fn client(endpoints: &[Endpoint]) -> Client {
    let login = Some(("me".to_owned(), Secret("word".into())));
    Client::without_tls(&Settings { endpoints: endpoints.to_vec(), login, ..Settings::default() })
}

async fn read(client: &Client) -> Result<Value, Error> {
    client.call("kv/range", &json!({}), Repeat::Always).await
}

#[tokio::test]
async fn a_server_that_cannot_answer_is_left_for_the_next_one() {
    let stopping = serve(|request| match request.contains("member/list") {
        true => (200, SUCCESS),
        false => (500, r#"{"code":2,"message":"not a primary lessor"}"#),
    });
    let (stopping, working) = (stopping.await, serve(|_| (200, SUCCESS)).await);
    let client = client(&[stopping.clone(), working.clone()]);
    let abandoned = client.abandoned();
    read(&client).await.unwrap();
    assert_eq!(client.servers(), [working, stopping]);
    assert!(abandoned.has_changed().unwrap(), "watches are not told");
}

#[tokio::test]
async fn members_are_listed_after_the_login_if_etcd_requires_it() {
    let closed = serve(|_| (503, "")).await;
    let server = serve(|request| match (request.contains("authenticate"), request.contains("authorization: new")) {
        (true, _) => (200, r#"{"header":{"cluster_id":"1"},"token":"new"}"#),
        (_, true) => (200, r#"{"header":{"cluster_id":"1"},"members":[{"clientURLs":["http://127.0.0.1:1"]}]}"#),
        _ => (400, r#"{"code":3,"message":"etcdserver: user name is empty"}"#),
    });
    let client = client(&[closed, server.await]);
    read(&client).await.unwrap();
    assert_eq!(client.servers().len(), 3);
}

#[tokio::test]
async fn the_members_behind_a_proxy_are_not_used() {
    let proxy = serve(|_| (200, r#"{"header":{},"members":[{"clientURLs":["http://127.0.0.1:1"]}]}"#)).await;
    let endpoints = vec![proxy];
    let client =
        Client::without_tls(&Settings { endpoints: endpoints.clone(), are_proxies: true, ..Settings::default() });
    read(&client).await.unwrap();
    assert_eq!(client.servers(), endpoints);
}

#[tokio::test]
async fn requests_name_their_program() {
    let server = serve(|request| if request.contains("user-agent: labrun/") { (200, SUCCESS) } else { (403, "") });
    read(&client(&[server.await])).await.unwrap();
}

#[tokio::test]
async fn a_watch_ends_when_the_server_cancels_it() {
    const MESSAGES: &str = concat!(
        r#"{"result":{"header":{},"created":true}}"#,
        "\n",
        r#"{"result":{"header":{},"canceled":true,"cancel_reason":"compacted"}}"#,
        "\n",
    );
    let server = serve(|request| (200, if request.contains("/v3/watch") { MESSAGES } else { SUCCESS })).await;
    let mut watch = Watch::begin(&client(&[server]), &json!({})).await.unwrap();
    assert_eq!(watch.next().await.unwrap_err(), r#"has cancelled the watch: "compacted""#);
}

#[tokio::test]
async fn one_server_of_another_cluster_ends_a_session_only_after_its_lease() {
    let ours = serve(|request| match request.contains("kv/range") {
        true => (503, r#"{"code":14,"message":"etcdserver: no leader"}"#),
        false => (200, SUCCESS),
    });
    let endpoints = vec![ours.await, serve(|_| (200, r#"{"header":{"cluster_id":"2"}}"#)).await];
    let settings = Settings { endpoints, ..Settings::default() };
    let with = |ttl| Client::new(&settings, |_| Err(String::new()), ttl, None).unwrap();
    let error = read(&with(Duration::from_secs(3600))).await.unwrap_err().to_string();
    assert!(error.contains("no leader") && error.contains("another etcd cluster"), "{error}");
    assert!(matches!(read(&with(Duration::ZERO)).await, Err(Error::Expired)));
}
