//! The server of the page. It answers five requests: the page, its stylesheet and script, the stream of its changed parts,
//! and the actions of its buttons.

pub mod guard;
mod limits;
#[cfg(test)]
mod tests;

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::stream;
use http_body_util::combinators::UnsyncBoxBody;
use http_body_util::{BodyExt, Full, Limited, StreamBody};
use hyper::body::{Frame, Incoming};
use hyper::header::{CACHE_CONTROL, CONTENT_TYPE, HeaderName, HeaderValue};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Method, Request, Response, StatusCode};
use hyper_util::rt::{TokioIo, TokioTimer};
use serde::Deserialize;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{mpsc, oneshot, watch};
use tokio::task::JoinSet;

use self::guard::{Readers, Token};
use self::limits::{Connections, Place};
use crate::page::{self, Page, Parts};
use labrun_lab::model::{FaultKind, Lang};

/// The maximum size of a request's body and of its headers, in bytes.
const MAX_BODY: usize = 4 << 10;
const MAX_HEADERS: usize = 16 << 10;
/// How long a client may take to send the headers of a request.
const PATIENCE: Duration = Duration::from_secs(10);
/// How often something is sent if nothing changes, so that a closed connection is noticed.
const HEARTBEAT: Duration = Duration::from_secs(15);
/// How long to wait if no connection can be accepted, because there are too many open files.
const PAUSE: Duration = Duration::from_millis(200);

/// Everything from this server is allowed, and nothing else: no inline scripts, no other servers, no frames.
const HEADERS: [(&str, &str); 5] = [
    (
        "content-security-policy",
        "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; \
         frame-ancestors 'none'",
    ),
    ("cross-origin-resource-policy", "same-origin"),
    ("cross-origin-opener-policy", "same-origin"),
    ("referrer-policy", "no-referrer"),
    ("x-content-type-options", "nosniff"),
];

type Body = UnsyncBoxBody<Bytes, Infallible>;

/// What a button does.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(tag = "act", rename_all = "snake_case")]
pub enum Act {
    /// Inject a fault.
    Fault {
        /// Its kind.
        fault: FaultKind,
        /// A node or a role.
        node: String,
    },
    /// Undo all faults.
    Heal,
    /// Run the next step of the lab.
    Step,
    /// End the step-by-step mode.
    EndSteps,
    /// Start the page's own workload.
    StartWrites,
    /// Stop it.
    StopWrites,
}

/// The body of the request of a button.
#[derive(Deserialize)]
struct Sent {
    #[serde(flatten)]
    act: Act,
    lang: Lang,
}

/// An action that a user requested.
#[derive(Debug)]
pub struct Asked {
    /// The action.
    pub act: Act,
    /// The language of the answer.
    pub lang: Lang,
    /// Receives the result, or why the action failed.
    pub answer: oneshot::Sender<Result<String, String>>,
}

/// The parts of the page in each language.
#[derive(Debug, Default)]
pub struct Shown {
    /// In Russian.
    pub ru: Parts,
    /// In English.
    pub en: Parts,
}

impl Shown {
    fn in_lang(&self, lang: Lang) -> &Parts {
        match lang {
            Lang::Ru => &self.ru,
            Lang::En => &self.en,
        }
    }
}

/// The page, and what it needs.
pub struct Server {
    /// The page in Russian and in English.
    pub pages: Arc<[Page; 2]>,
    /// The language of those who do not select one.
    pub lang: Lang,
    /// Its parts.
    pub shown: watch::Receiver<Arc<Shown>>,
    /// Who may read it.
    pub readers: Readers,
    /// Allows changes.
    pub token: Token,
    /// Receives the actions.
    pub asked: mpsc::Sender<Asked>,
}

/// Answers requests until it is dropped.
pub async fn serve(listener: TcpListener, server: Server) {
    let (server, connections) = (Arc::new(server), Connections::default());
    let mut open = JoinSet::new();
    loop {
        let accepted = tokio::select! {
            accepted = listener.accept() => accepted,
            Some(_) = open.join_next() => continue,
        };
        match accepted {
            Ok((stream, from)) => {
                // A connection without a place is closed.
                if let Some(place) = connections.enter(from.ip()) {
                    open.spawn(connection(stream, Arc::clone(&server), place));
                }
            }
            Err(_) => tokio::time::sleep(PAUSE).await,
        }
    }
}

async fn connection(stream: TcpStream, server: Arc<Server>, _place: Place) {
    let answer = service_fn(|request| {
        let server = Arc::clone(&server);
        async move { Ok::<_, Infallible>(answer(request, &server).await) }
    });
    let mut http = http1::Builder::new();
    http.timer(TokioTimer::new()).header_read_timeout(PATIENCE).max_buf_size(MAX_HEADERS);
    // A client that breaks the connection or the protocol gets no answer.
    let _ = http.serve_connection(TokioIo::new(stream), answer).await;
}

async fn answer(request: Request<Incoming>, server: &Server) -> Response<Body> {
    let method = request.method().clone();
    let path = match server.readers.admit(request.uri().path()) {
        Ok(path) => path.to_owned(),
        Err(refusal) => return text(refusal.status(), refusal.words()),
    };
    if let Err(refusal) = guard::check(&method, &path, request.headers(), &server.token) {
        return text(refusal.status(), refusal.words());
    }
    let lang = match request.uri().query() {
        Some("lang=ru") => Lang::Ru,
        Some("lang=en") => Lang::En,
        _ => server.lang,
    };
    match (&method, path.as_str()) {
        (&Method::GET, "/") => {
            let page = &server.pages[usize::from(lang == Lang::En)];
            let shown = Arc::clone(&server.shown.borrow());
            whole(StatusCode::OK, "text/html; charset=utf-8", page.html(shown.in_lang(lang)))
        }
        (&Method::GET, "/live.css") => whole(StatusCode::OK, "text/css; charset=utf-8", page::stylesheet()),
        (&Method::GET, "/live.js") => whole(StatusCode::OK, "text/javascript; charset=utf-8", page::SCRIPT.to_owned()),
        (&Method::GET, "/events") => events(server.shown.clone(), lang),
        (&Method::POST, "/act") => act(request, server).await,
        _ => text(StatusCode::NOT_FOUND, "There is no such page.\n"),
    }
}

/// Carries out the action of a button. Its answer is a sentence for the user.
async fn act(request: Request<Incoming>, server: &Server) -> Response<Body> {
    let body = Limited::new(request.into_body(), MAX_BODY).collect().await;
    let sent = body.ok().and_then(|body| serde_json::from_slice::<Sent>(&body.to_bytes()).ok());
    let Some(Sent { act, lang }) = sent else {
        return text(StatusCode::BAD_REQUEST, "This is not an action of the page.\n");
    };
    let (answer, result) = oneshot::channel();
    let _ = server.asked.send(Asked { act, lang, answer }).await;
    match result.await {
        Ok(Ok(done)) => text(StatusCode::OK, &done),
        Ok(Err(why)) => text(StatusCode::CONFLICT, &why),
        Err(_) => text(StatusCode::SERVICE_UNAVAILABLE, "labrun is ending.\n"),
    }
}

/// A stream of server-sent events. Each is a JSON object with the parts that have changed; the first one has all.
fn events(mut shown: watch::Receiver<Arc<Shown>>, lang: Lang) -> Response<Body> {
    shown.mark_changed();
    let events = stream::unfold((shown, Arc::<Shown>::default()), move |(mut shown, sent)| async move {
        loop {
            let Ok(changed) = tokio::time::timeout(HEARTBEAT, shown.changed()).await else {
                return Some((event(": still here\n\n".to_owned()), (shown, sent)));
            };
            // The page ends with labrun.
            changed.ok()?;
            let now = Arc::clone(&shown.borrow_and_update());
            let before = sent.in_lang(lang);
            let parts = now.in_lang(lang).iter().filter(|(id, html)| before.get(*id) != Some(*html));
            let parts: serde_json::Map<_, _> =
                parts.map(|(id, html)| ((*id).to_owned(), html.as_str().into())).collect();
            if !parts.is_empty() {
                let text = format!("retry: 1000\ndata: {}\n\n", serde_json::Value::Object(parts));
                return Some((event(text), (shown, now)));
            }
        }
    });
    respond(StatusCode::OK, "text/event-stream", StreamBody::new(events).boxed_unsync())
}

fn event(text: String) -> Result<Frame<Bytes>, Infallible> {
    Ok(Frame::data(Bytes::from(text)))
}

fn text(status: StatusCode, text: &str) -> Response<Body> {
    whole(status, "text/plain; charset=utf-8", text.to_owned())
}

fn whole(status: StatusCode, kind: &'static str, text: String) -> Response<Body> {
    respond(status, kind, Full::new(Bytes::from(text)).boxed_unsync())
}

fn respond(status: StatusCode, kind: &'static str, body: Body) -> Response<Body> {
    let mut response = Response::new(body);
    *response.status_mut() = status;
    let headers = response.headers_mut();
    headers.insert(CONTENT_TYPE, HeaderValue::from_static(kind));
    headers.insert(CACHE_CONTROL, HeaderValue::from_static("no-store"));
    headers.extend(HEADERS.map(|(name, value)| (HeaderName::from_static(name), HeaderValue::from_static(value))));
    response
}
