//! Requests to the real server.

use std::net::SocketAddr;

use tokio::io::{AsyncReadExt, AsyncWriteExt};

use super::*;
use crate::page::Choice;
use crate::story::testing::{failover, story};

/// A running server, and what its buttons requested.
struct Running {
    address: SocketAddr,
    token: Token,
    shown: watch::Sender<Arc<Shown>>,
    asked: mpsc::Receiver<Asked>,
    _serving: JoinSet<()>,
}

async fn start() -> Running {
    start_for(Readers::All).await
}

async fn start_for(readers: Readers) -> Running {
    let mut story = story(9_000);
    story.samples = failover(9_000);
    let pages = [Lang::Ru, Lang::En].map(|lang| Page::new(lang, &story, Choice::default()).unwrap());
    let first = Shown { ru: pages[0].parts(&story), en: pages[1].parts(&story) };
    let (sender, shown) = watch::channel(Arc::new(first));
    let (asks, asked) = mpsc::channel(1);
    let token = Token::random().unwrap();
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let mut serving = JoinSet::new();
    let server = Server { pages: Arc::new(pages), lang: Lang::En, shown, readers, token: token.clone(), asked: asks };
    serving.spawn(serve(listener, server));
    Running { address, token, shown: sender, asked, _serving: serving }
}

impl Running {
    /// Sends a request with these additional headers.
    async fn send(&self, line: &str, headers: &str, body: &str) -> TcpStream {
        let mut stream = TcpStream::connect(self.address).await.unwrap();
        let host = if headers.to_lowercase().contains("host:") {
            String::new()
        } else {
            format!("Host: {}\r\n", self.address)
        };
        let length = body.len();
        let request =
            format!("{line} HTTP/1.1\r\n{host}{headers}Connection: close\r\nContent-Length: {length}\r\n\r\n{body}");
        stream.write_all(request.as_bytes()).await.unwrap();
        stream
    }

    async fn answer(&self, line: &str, headers: &str, body: &str) -> String {
        let mut text = Vec::new();
        // The server can close the connection before it has read everything.
        let _ = self.send(line, headers, body).await.read_to_end(&mut text).await;
        String::from_utf8(text).unwrap()
    }

    fn own(&self) -> String {
        format!("Origin: http://{}\r\nX-Labrun-Token: {}\r\n", self.address, self.token.secret())
    }
}

fn status(answer: &str) -> &str {
    answer.split(' ').nth(1).unwrap_or_default()
}

#[tokio::test]
async fn the_page_needs_only_this_server_and_has_no_token() {
    let running = start().await;
    let page = running.answer("GET /?lang=ru", "", "").await;
    assert!(page.contains("<html lang=\"ru\">") && page.contains("pg-master"), "{page}");
    assert!(!page.contains(running.token.secret()));
    assert!(page.contains("content-security-policy: default-src 'none'; script-src 'self'"), "{page}");
    for file in ["live.css", "live.js"] {
        assert!(page.contains(&format!("\"{file}\"")));
        assert_eq!(status(&running.answer(&format!("GET /{file}"), "", "").await), "200");
    }
    assert_eq!(status(&running.answer("GET /../Cargo.toml", "", "").await), "404");
}

#[tokio::test]
async fn a_private_page_answers_only_below_its_secret_folder() {
    let readers = Readers::Knowing(Token::random().unwrap());
    let (folder, running) = (readers.front_page(), start_for(readers).await);
    let guessed = format!("/{}/", "0".repeat(32));
    for path in ["/", "/events", "/live.js", "//", &guessed, &folder[..32]] {
        assert_eq!(status(&running.answer(&format!("GET {path}"), "", "").await), "403", "{path}");
    }
    assert!(running.answer(&format!("GET {folder}?lang=ru"), "", "").await.contains("pg-master"));
    assert_eq!(status(&running.answer(&format!("GET {folder}live.js"), "", "").await), "200");
}

#[tokio::test]
async fn only_the_page_with_the_token_can_change_something() {
    let mut running = start().await;
    let body = r#"{"act":"fault","fault":"stop","node":"leader","lang":"en"}"#;
    let wrong = format!("Origin: http://{}\r\nX-Labrun-Token: {}\r\n", running.address, "0".repeat(32));
    let foreign = format!("Origin: http://example.org\r\nX-Labrun-Token: {}\r\n", running.token.secret());
    let rebound = format!("Host: example.org\r\nX-Labrun-Token: {}\r\n", running.token.secret());
    for (headers, expected) in [("", "403"), (&wrong, "403"), (&foreign, "403"), (&rebound, "421")] {
        assert_eq!(status(&running.answer("POST /act", headers, body).await), expected, "{headers}");
    }
    assert!(running.asked.try_recv().is_err());

    let (own, address) = (running.own(), running.address);
    let requested = async {
        let asked = running.asked.recv().await.unwrap();
        asked.answer.send(Ok("done".to_owned())).unwrap();
        (asked.act, asked.lang)
    };
    let mut stream = TcpStream::connect(address).await.unwrap();
    let length = body.len();
    let request = format!(
        "POST /act HTTP/1.1\r\nHost: {address}\r\n{own}Connection: close\r\nContent-Length: {length}\r\n\r\n{body}"
    );
    stream.write_all(request.as_bytes()).await.unwrap();
    let mut answer = String::new();
    let (asked, _) = tokio::join!(requested, stream.read_to_string(&mut answer));
    assert_eq!(asked, (Act::Fault { fault: FaultKind::Stop, node: "leader".into() }, Lang::En));
    assert!(status(&answer) == "200" && answer.ends_with("done"), "{answer}");
}

#[tokio::test]
async fn requests_that_are_too_large_or_no_action_are_refused() {
    let running = start().await;
    let own = running.own();
    for body in ["", "{}", r#"{"act":"format_disk","lang":"en"}"#, r#"{"act":"fault","fault":"stop","lang":"en"}"#] {
        assert_eq!(status(&running.answer("POST /act", &own, body).await), "400", "{body}");
    }
    let long = format!(r#"{{"act":"heal","lang":"en","more":"{}"}}"#, "x".repeat(MAX_BODY));
    assert_eq!(status(&running.answer("POST /act", &own, &long).await), "400");
    let header = format!("X-Long: {}\r\n", "x".repeat(MAX_HEADERS));
    assert_eq!(status(&running.answer("GET /", &header, "").await), "431");
}

/// Reads until the text contains `end`.
async fn read_to(stream: &mut TcpStream, end: &str) -> String {
    let mut text = Vec::new();
    while !String::from_utf8_lossy(&text).contains(end) {
        assert!(stream.read_buf(&mut text).await.unwrap() > 0, "{}", String::from_utf8_lossy(&text));
    }
    String::from_utf8_lossy(&text).into_owned()
}

#[tokio::test]
async fn after_the_complete_page_only_changed_parts_are_sent() {
    let running = start().await;
    let mut stream = running.send("GET /events?lang=en", "", "").await;
    let first = read_to(&mut stream, "\"topology\":").await;
    assert!(first.contains("\"status\":"), "{first}");
    let now = Arc::clone(&running.shown.borrow());
    let mut en = now.en.clone();
    en.insert("status", "a new line of text".to_owned());
    running.shown.send_replace(Arc::new(Shown { ru: now.ru.clone(), en }));
    let next = read_to(&mut stream, "a new line of text").await;
    let event = next.rsplit("data: ").next().unwrap();
    assert!(event.starts_with("{\"status\":\"a new line of text\"}"), "{event}");
}
