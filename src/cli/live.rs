//! `labrun watch --open`: the live page in the browser. Its buttons do the same as the commands `labrun fault`, `labrun heal`
//! and `labrun step`.

use std::fs::OpenOptions;
use std::io::Write;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::process::Stdio;

use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt, StreamExt};
use miette::Diagnostic;
use serde_json::json;
use tokio::net::TcpListener;
use tokio::process::Command;
use tokio::sync::mpsc;

use super::{CliError, Globals, exit, fault, gate, heal, output, step};
use labrun_deploy::Deployment;
use labrun_lab::model::{FaultKind, Lang};
use labrun_lab::{locale, localized};
use labrun_live::page::Choice;
use labrun_live::server::guard::{Readers, Token};
use labrun_live::server::{Act, Asked};
use labrun_live::{Settings, Writing};
use labrun_operation::{launched, stop};
use labrun_verify::stepping::protocol::{Outcome, Request};
use labrun_verify::world::live::Live;
use labrun_verify::{empty_run, runner};

/// The file through which the browser opens the page, in the deployment's folder.
pub const LINK: &str = "watch.html";

/// Serves the page until the user ends it.
pub async fn run(globals: &Globals, address: SocketAddr) -> Result<u8, CliError> {
    let deployment = globals.deployment_to_look()?;
    // The buttons must change this deployment, even if there is a second one later.
    let globals = &Globals { name: Some(deployment.name.clone()), ..globals.clone() };
    let failed = |what: String| move |source| CliError::Io { what, source };
    let published = launched::get().and_then(|launched| launched.page);
    let listener = TcpListener::bind(published.map_or(address, |page| page.inside)).await;
    let listener =
        listener.map_err(failed(localized!("открыть порт {address} для страницы", "open {address} for the page")))?;
    let address = listener.local_addr().map_err(failed(localized!("узнать порт", "find the port")))?;
    let address = published.map_or(address, |page| page.outside);
    let new_token = || Token::random().map_err(failed(localized!("создать токен", "create a token")));
    let readers = if address.ip().is_loopback() { Readers::Knowing(new_token()?) } else { Readers::All };
    let settings = settings(&deployment, readers, new_token()?).await?;
    let url = own_url(address, &settings.readers, &settings.token);
    let (sender, mut asked) = mpsc::channel(16);
    let stop = stop::requested();
    tokio::pin!(stop);
    // The first poll installs the signal handlers. Without them, a signal would leave the link's file behind.
    if (&mut stop).now_or_never().is_some() {
        return Ok(exit::OK);
    }
    let link = Link::new(&deployment.dir, &url);
    tell(globals, address, &url)?;
    link.open();
    let (writing, wanted) = Writing::new();
    let mut serving = tokio::spawn(labrun_live::run(listener, deployment, settings, sender, wanted));
    let (writes, mut acting) = (&writing, FuturesUnordered::new());
    loop {
        tokio::select! {
            () = &mut stop => break,
            ended = &mut serving => {
                ended.map_err(|error| failed(localized!("показать страницу", "serve the page"))(error.into()))??;
                break;
            }
            Some(Asked { act, lang, answer }) = asked.recv() => acting.push(async move {
                // A page that was closed needs no answer.
                let _ = answer.send(carry_out(globals, writes, act, lang).await);
            }),
            Some(()) = acting.next() => {}
        }
    }
    // This removes the table of the page's own workload.
    let _ = writing.set(false).await;
    serving.abort();
    Ok(exit::OK)
}

/// Reads the lab and finds out what the deployment supports.
async fn settings(deployment: &Deployment, readers: Readers, token: Token) -> Result<Settings, CliError> {
    let loaded = deployment.load_lab()?;
    let backend = deployment.backend();
    let mut run = empty_run(&loaded, deployment, "", jiff::Timestamp::now());
    run.versions = runner::versions(&Live::new(backend.as_ref())).await;
    let needs_only_a_node = |fault: &FaultKind| !fault.is_of_edge() && *fault != FaultKind::Heal;
    let faults = FaultKind::ALL.into_iter().filter(needs_only_a_node);
    let choice = Choice {
        faults: faults
            .filter(|fault| backend.lacks(*fault).or_else(|| deployment.inapplicable(*fault, None)).is_none())
            .collect(),
        nodes: deployment.nodes.iter().map(|node| node.name.clone()).collect(),
        has_leader: deployment.has_postgres(),
    };
    Ok(Settings { lab: run, choice, lang: locale::lang(), readers, token })
}

/// Does what a button means. The answer is in the language of its page.
async fn carry_out(globals: &Globals, writing: &Writing, act: Act, lang: Lang) -> Result<String, String> {
    let done = match act {
        Act::StartWrites => match may_write(globals).await {
            Ok(()) => return set_writing(writing, true, lang).await,
            Err(refusal) => Err(refusal),
        },
        Act::StopWrites => return set_writing(writing, false, lang).await,
        Act::Fault { fault, node } => inject(globals, fault, node, lang).await,
        Act::Heal => undo(globals, lang).await,
        Act::Step => step::request(globals, Request::Step).await.map(|outcome| after_step(globals, &outcome, lang)),
        Act::EndSteps => step::request(globals, Request::Quit).await.map(|outcome| after_step(globals, &outcome, lang)),
    };
    done.map_err(|error| {
        locale::within(lang, || {
            let help = error.help().map(|help| format!("\n{}", globals.suggest(&help.to_string())));
            format!("{error}{}", help.unwrap_or_default())
        })
    })
}

async fn may_write(globals: &Globals) -> Result<(), CliError> {
    gate::pass_writes(&globals.deployment_to_look()?).await
}

async fn set_writing(writing: &Writing, is_on: bool, lang: Lang) -> Result<String, String> {
    writing.set(is_on).await.map_err(|why| why.get(lang).to_owned())?;
    Ok(locale::within(lang, || match is_on {
        true => {
            localized!("Клиенты пишут через HAProxy и напрямую.", "Clients are writing through HAProxy and directly.")
        }
        false => localized!("Клиенты остановлены.", "The clients have stopped."),
    }))
}

async fn inject(globals: &Globals, fault: FaultKind, node: String, lang: Lang) -> Result<String, CliError> {
    let entry = fault::Args::to_node(fault, node).inject(&globals.deployment()?).await?;
    let fault = entry.spec.words();
    Ok(locale::within(lang, || localized!("Вызван сбой: {fault}", "Injected: {fault}")))
}

async fn undo(globals: &Globals, lang: Lang) -> Result<String, CliError> {
    let undone = heal::undo(&globals.deployment()?).await?.join("; ");
    Ok(locale::within(lang, || match undone.is_empty() {
        true => localized!("Активных сбоев нет.", "There are no active faults."),
        false => localized!("Отменено: {undone}", "Undone: {undone}"),
    }))
}

fn after_step(globals: &Globals, outcome: &Outcome, lang: Lang) -> String {
    locale::within(lang, || match outcome {
        Outcome::Waits { step, failed: None, .. } => localized!("Дальше: {step}", "Next: {step}"),
        Outcome::Waits { step, failed: Some(_), .. } => {
            let again = globals.suggest("labrun step --again");
            localized!("{step} не прошёл; повторить: {again}", "{step} did not pass; repeat it: {again}")
        }
        Outcome::Ended { .. } => {
            let report = globals.suggest("labrun report");
            localized!("Проверка закончена; написать отчёт: {report}", "The run has ended; write its report: {report}")
        }
        Outcome::Refused { why } => why.get(lang).to_owned(),
        Outcome::Broken { why } => why.clone(),
    })
}

/// The address of the page with the token. The fragment is never sent, so the token appears in no log.
fn own_url(address: SocketAddr, readers: &Readers, token: &Token) -> String {
    let own = match address.ip() {
        IpAddr::V4(ip) if ip.is_unspecified() => SocketAddr::from((Ipv4Addr::LOCALHOST, address.port())),
        IpAddr::V6(ip) if ip.is_unspecified() => SocketAddr::from((Ipv4Addr::LOCALHOST, address.port())),
        _ => address,
    };
    format!("http://{own}{}#token={}", readers.front_page(), token.secret())
}

/// Prints the address of the page.
fn tell(globals: &Globals, address: SocketAddr, url: &str) -> Result<(), CliError> {
    if globals.json {
        return output::line(&json!({"url": url, "address": address}).to_string());
    }
    output::line(url)?;
    let read_only = match address.ip() {
        ip if ip.is_loopback() => String::new(),
        ip if ip.is_unspecified() => {
            let port = address.port();
            localized!(
                "для других компьютеров, только просмотр: http://АДРЕС-ЭТОГО-КОМПЬЮТЕРА:{port}/\n",
                "for other computers, read-only: http://ADDRESS-OF-THIS-COMPUTER:{port}/\n"
            )
        }
        _ => localized!(
            "для других компьютеров, только просмотр: http://{address}/\n",
            "for other computers, read-only: http://{address}/\n"
        ),
    };
    output::message!("{read_only}{}", localized!("закончить: Ctrl-C", "press Ctrl-C to end"));
    Ok(())
}

/// A private file that leads the browser to the page. The address itself must not be on a command line, where other users of
/// this computer could read the token.
struct Link(Option<PathBuf>);

impl Link {
    /// Without write access to the folder there is no file; the user can open the printed address.
    fn new(dir: &Path, url: &str) -> Link {
        let path = dir.join(LINK);
        let _ = std::fs::remove_file(&path);
        let text = format!(
            "<!doctype html>\n<meta http-equiv=\"refresh\" content=\"0; url={url}\">\n<a href=\"{url}\">labrun</a>\n"
        );
        let file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(&path);
        Link(file.and_then(|mut file| file.write_all(text.as_bytes())).is_ok().then_some(path))
    }

    /// Opens it, if there is a screen and a program for this.
    fn open(&self) {
        let has_screen = ["DISPLAY", "WAYLAND_DISPLAY"].iter().any(|name| std::env::var_os(name).is_some());
        let folders = std::env::var_os("PATH").unwrap_or_default();
        let find = |name: &str| std::env::split_paths(&folders).map(|dir| dir.join(name)).find(|file| file.is_file());
        let program = find("xdg-open").or_else(|| find("open")).filter(|_| has_screen);
        if let (Some(program), Some(path)) = (program, &self.0) {
            let mut command = Command::new(program);
            command.arg(path).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
            // Ctrl-C in this terminal must not end the browser. If it cannot start, the user has the address.
            let _ = command.process_group(0).spawn();
        }
    }
}

impl Drop for Link {
    fn drop(&mut self) {
        if let Some(path) = &self.0 {
            let _ = std::fs::remove_file(path);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn the_address_for_the_browser_is_in_a_private_file_that_is_removed() {
        let dir = tempfile::tempdir().unwrap();
        let token = Token::random().unwrap();
        let url = own_url(([0, 0, 0, 0], 8080).into(), &Readers::All, &token);
        assert_eq!(url, format!("http://127.0.0.1:8080/#token={}", token.secret()));
        let link = Link::new(dir.path(), &url);
        let path = dir.path().join(LINK);
        assert_eq!(std::fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
        assert!(std::fs::read_to_string(&path).unwrap().contains(&url));
        drop(link);
        assert!(!path.exists());
    }
}
