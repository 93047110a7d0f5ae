//! The options of a server that determine how its check connects (HAProxy's Configuration Manual, section 5.2). The
//! address and the port are not among them, because HAProxy itself reports those.

use std::path::{Path, PathBuf};

use super::Unsupported;
use super::rules::Connect;
use super::sections::{Line, UNKNOWN};

/// Options without an effect on the request and its answer. Those for the details of TLS can make HAProxy's handshake
/// fail, which it reports.
const FLAGS: &str = "agent-check allow-0rtt backup check disabled enabled force-sslv3 force-tlsv10 force-tlsv11 \
    force-tlsv12 force-tlsv13 no-agent-check no-backup no-check no-ssl-reuse no-sslv3 no-tfo no-tls-tickets no-tlsv10 \
    no-tlsv11 no-tlsv12 no-tlsv13 non-stick ssl-reuse stick strict-maxconn tfo tls-tickets";
/// The same for options with a value.
const WITH_VALUE: &str = "agent-addr agent-inter agent-port agent-send alpn ciphers ciphersuites cookie crl-file \
    downinter error-limit fall fastinter guid hash-key id init-addr init-state inter interface max-reuse maxconn \
    maxqueue minconn npn observe on-error on-marked-down on-marked-up pool-conn-name pool-low-conn pool-max-conn \
    pool-purge-delay proxy-v2-options redir resolve-net resolve-opts resolve-prefer resolvers rise slowstart sni source \
    ssl-max-ver ssl-min-ver tcp-ut usesrc weight ws";

/// How a check uses TLS.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Tls {
    /// Whether the server's certificate is verified.
    pub verifies: bool,
    pub ca_file: Option<PathBuf>,
    /// The name that the certificate must have. Without one, HAProxy accepts any.
    pub name: Option<String>,
    /// The file with the client's certificate.
    pub certificate: Option<PathBuf>,
}

/// The TLS settings of a check; `None` if it does not use TLS. `global` has the lines of that section.
pub(super) fn tls(options: &[String], connect: &Connect, global: &[Line]) -> Result<Option<Tls>, Unsupported> {
    let global = |name: &str| global.iter().rfind(|line| line[0] == name).map_or("", |line| line[1].as_str());
    let mut tls = Tls { verifies: global("ssl-server-verify") != "none", ..Tls::default() };
    let (mut for_sessions, mut for_checks, mut sni) = (false, None, None);
    let (mut has_own_target, mut sends_proxy) = (false, false);
    let mut words = options.iter().map(String::as_str);
    while let Some(word) = words.next() {
        let is_in = |list: &str| list.split(' ').any(|known| known == word);
        let mut value = || words.next().unwrap_or_default();
        match word {
            "ssl" | "no-ssl" => for_sessions = word == "ssl",
            "check-ssl" | "no-check-ssl" => for_checks = Some(word == "check-ssl"),
            "port" | "addr" => has_own_target = !value().is_empty(),
            "verify" => tls.verifies = value() != "none",
            "ca-file" => tls.ca_file = Some(Path::new(global("ca-base")).join(value())),
            "crt" => tls.certificate = Some(Path::new(global("crt-base")).join(value())),
            "verifyhost" => tls.name = Some(value().to_owned()),
            "no-verifyhost" => tls.name = None,
            "check-sni" => sni = Some(value().to_owned()),
            _ if word.contains(UNKNOWN) => return Err(Unsupported::UnknownText),
            _ if word.starts_with("send-proxy") => sends_proxy = true,
            _ if word.starts_with("no-send-proxy") => sends_proxy = false,
            _ if is_in(WITH_VALUE) => _ = value(),
            _ if is_in(FLAGS) => {}
            _ => return Err(Unsupported::Keyword(word.to_owned())),
        }
    }
    // A check is wrapped like a session only if it goes to the same place.
    if connect.is_default && sends_proxy && !has_own_target {
        return Err(Unsupported::Keyword("send-proxy".into()));
    }
    let by_server = for_checks.unwrap_or(for_sessions && !has_own_target);
    tls.name = connect.sni.clone().or(sni.filter(|_| connect.is_default)).or(tls.name);
    Ok((connect.has_tls || (connect.is_default && by_server)).then_some(tls))
}
