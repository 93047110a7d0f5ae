//! Prepares the HTTP request of a step or of a workload.

use std::net::SocketAddr;

use regex::Regex;

use super::StepEnv;
use super::target::{self, Target};
use crate::Trouble;
use labrun_lab::steps::{HttpStep, HttpTls};
use labrun_lab::{Text, text};
use labrun_observe::http::{Call, Transport, basic_credentials};
use labrun_observe::tls;

/// A request with the values of its templates and the current node of its target.
pub(crate) struct Prepared {
    pub target: Target,
    pub call: Call,
    /// `expect_body`.
    pub pattern: Option<Regex>,
    /// The arguments of `curl` for the same request, without secrets.
    pub curl: Vec<String>,
}

/// Fills the templates and resolves the target. From now on, the run hides the secrets of the request.
pub(crate) async fn prepare(step: &HttpStep, env: &StepEnv<'_>) -> Result<Prepared, Trouble> {
    let request = step.filled(&env.context)?;
    let (mut shown, mut headers) = (request.clone(), request.sent_headers());
    let credentials = request.basic_login().map(|(user, password)| basic_credentials(user, password));
    headers.extend(credentials.iter().map(|credentials| ("Authorization".to_owned(), format!("Basic {credentials}"))));
    env.recorder.hide(shown.take_secrets().into_iter().chain(credentials));
    let pattern = request.expect_body.as_deref().map(Regex::new).transpose();
    let pattern = pattern.map_err(|error| Trouble::NoValue(text!("`expect_body`: {error}")))?;
    let target = target::resolve(&request.on, env.world).await?;
    let (address, is_side) = port(&target.node, request.port.as_deref(), env)?;
    let mut curl = shown.curl_arguments();
    let transport = match &request.tls {
        Some(options) => encrypted(options, (&target.node, address), env, &mut curl)?,
        None if is_side => Transport::Detected,
        None => Transport::Plain,
    };
    // The author of a project has tried it at `localhost`, and frameworks such as Django refuse any other name.
    let is_in_project = env.world.deployment().planned(&target.node).is_some_and(|it| it.compose_service.is_some());
    let has_host = headers.iter().any(|(name, _)| name.eq_ignore_ascii_case("host"));
    if is_in_project && !has_host && request.tls.is_none() {
        let host = format!("localhost:{}", address.port());
        curl.extend(["-H".to_owned(), format!("Host: {host}")]);
        headers.push(("Host".to_owned(), host));
    }
    let (method, path, shown_path) =
        (request.method.word().to_owned(), request.path_and_query(), shown.path_and_query());
    let call = Call { method, address, path, shown_path, headers, body: request.payload(), transport };
    Ok(Prepared { target, call, pattern, curl })
}

/// The address of a port, and whether it is the REST API of an agent or the statistics page of HAProxy.
fn port(node: &str, name: Option<&str>, env: &StepEnv<'_>) -> Result<(SocketAddr, bool), Trouble> {
    let found = env.world.deployment().node(node).and_then(|node| {
        let address = name.map_or(Some(node.side.unwrap_or(node.main)), |name| node.port(name))?;
        Some((address, node.side == Some(address)))
    });
    let name = name.unwrap_or_default();
    found.ok_or_else(|| Trouble::NotThere(text!("у {node} нет порта `{name}`", "{node} has no port `{name}`")))
}

/// The transport for `tls`. Adds the arguments with which `curl` does the same.
fn encrypted(
    options: &HttpTls,
    (node, address): (&str, SocketAddr),
    env: &StepEnv<'_>,
    curl: &mut Vec<String>,
) -> Result<Transport, Trouble> {
    let host = options.host.as_deref().unwrap_or(node).to_owned();
    curl.extend(["--resolve".to_owned(), format!("{host}:{}:{}", address.port(), address.ip())]);
    if options.insecure {
        return Ok(Transport::Tls(host, tls::config().map_err(Trouble::Infra)?));
    }
    if options.any_issuer {
        return Ok(Transport::Tls(host, tls::with_any_issuer().map_err(|why| Trouble::Infra(Text::Same(why)))?));
    }
    let (path, pem) = match &options.ca {
        Some(path) => {
            let file = env.library.map(|library| library.file(path)).transpose().map_err(Text::of);
            let missing = || text!("в папке лабораторной нет такого файла", "the lab's folder has no such file");
            (path.clone(), file.and_then(|file| Ok(file.flatten().ok_or_else(missing)?.text.clone())))
        }
        None => {
            let path = env.world.deployment().authority_file();
            (path.display().to_string(), std::fs::read_to_string(&path).map_err(Text::of))
        }
    };
    let config = pem.and_then(|pem| tls::trusting(&pem)).map_err(|why| Trouble::NoValue(text!("{path}: {why}")))?;
    curl.extend(["--cacert".to_owned(), path]);
    Ok(Transport::Tls(host, config))
}
