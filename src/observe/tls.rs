//! Encrypted connections to the nodes. labrun uses TLS wherever a server offers it, so it can observe such clusters without
//! further settings. Like libpq with `sslmode=prefer`, it does not verify the certificates, unless
//! [`crate::access`] says so for a server.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Arc, LazyLock, Mutex, PoisonError};

use labrun_tls::trust::{self, AcceptAll, Name, Trust};
use labrun_tls::{pem, provider};
use rustls::client::WantsClientCert;
use rustls::client::danger::ServerCertVerifier;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use rustls::{ClientConfig, ConfigBuilder};

use crate::access::{self, Tls};
use labrun_lab::{Text, text};

pub use labrun_http::Stream;

static CONFIG: LazyLock<Result<Arc<ClientConfig>, Text>> = LazyLock::new(|| config_for(&Tls::default()));

/// Whether each REST API and etcd server was last reached with TLS. A node can change this while it runs.
static WITH_TLS: Mutex<BTreeMap<SocketAddr, bool>> = Mutex::new(BTreeMap::new());

/// Whether the REST API or etcd server at this address was last reached with TLS, or is registered with it.
pub fn uses_tls(address: SocketAddr) -> bool {
    decided(address).unwrap_or(false)
}

/// The same, or `None` if it is not known yet.
pub(crate) fn decided(address: SocketAddr) -> Option<bool> {
    let registered = access::known(address).and_then(|known| known.server.is_encrypted);
    registered.or_else(|| WITH_TLS.lock().unwrap_or_else(PoisonError::into_inner).get(&address).copied())
}

/// Records how the server at this address was reached.
pub fn remember(address: SocketAddr, is_encrypted: bool) {
    WITH_TLS.lock().unwrap_or_else(PoisonError::into_inner).insert(address, is_encrypted);
}

/// The configuration for clients that open their connections themselves.
pub fn config() -> Result<Arc<ClientConfig>, Text> {
    CONFIG.clone()
}

/// The configuration for clients that accept only the certificates in this PEM text, and those that they have signed.
pub fn trusting(pem: &str) -> Result<Arc<ClientConfig>, Text> {
    let trusted = Trust::of(CertificateDer::pem_slice_iter(pem.as_bytes()).flatten().collect());
    let missing = || text!("в нём нет сертификата в формате PEM", "it has no certificate in PEM format");
    Ok(Arc::new(
        verifying(Some(trusted.ok_or_else(missing)?), Name::AlsoCommon).map_err(Text::Same)?.with_no_client_auth(),
    ))
}

/// The configuration for clients that verify only the name and the dates of a certificate.
pub fn with_any_issuer() -> Result<Arc<ClientConfig>, String> {
    Ok(Arc::new(builder(Arc::new(trust::AnyIssuer))?.with_no_client_auth()))
}

/// Without `trusted`, every certificate is accepted.
fn verifying(trusted: Option<Trust>, name: Name) -> Result<ConfigBuilder<ClientConfig, WantsClientCert>, String> {
    let verifier: Arc<dyn ServerCertVerifier> = match trusted {
        // This fails only if the system has no authorities. Servers without TLS can still be reached then.
        Some(trusted) => {
            trust::server_verifier(trusted, Vec::new(), name, provider()).unwrap_or_else(|_| Arc::new(trust::RejectAll))
        }
        None => Arc::new(AcceptAll),
    };
    builder(verifier)
}

fn builder(verifier: Arc<dyn ServerCertVerifier>) -> Result<ConfigBuilder<ClientConfig, WantsClientCert>, String> {
    let builder = ClientConfig::builder_with_provider(provider()).with_safe_default_protocol_versions();
    Ok(builder.map_err(|error| error.to_string())?.dangerous().with_custom_certificate_verifier(verifier))
}

/// The configuration with these certificates. It reads their files.
pub(crate) fn config_for(tls: &Tls) -> Result<Arc<ClientConfig>, Text> {
    let explain = |error: labrun_tls::Error| match error {
        labrun_tls::Error::Unreadable { path, source } => {
            text!("не удаётся прочитать {}: {source}", "cannot read {}: {source}", path.display())
        }
        other => Text::of(&other),
    };
    let name = if tls.ignores_name { Name::Any } else { Name::AlsoCommon };
    let builder = verifying(tls.verify.then(|| Trust::new(tls.ca.as_deref())).transpose().map_err(explain)?, name)
        .map_err(Text::Same)?;
    Ok(Arc::new(match &tls.cert {
        Some(cert) => {
            builder.with_client_cert_resolver(pem::identity(cert, tls.key.as_deref(), None).map_err(explain)?)
        }
        None => builder.with_no_client_auth(),
    }))
}

/// A server's TLS configuration with a new certificate, for tests.
#[cfg(test)]
pub(crate) fn server() -> tokio_rustls::TlsAcceptor {
    server_with_certificate(|_| ()).0
}

/// The same, with the certificate as PEM. As from `openssl req -x509`, it is self-signed and a CA.
#[cfg(test)]
pub(crate) fn server_with_certificate(
    change: fn(&mut rcgen::CertificateParams),
) -> (tokio_rustls::TlsAcceptor, String) {
    let mut params = rcgen::CertificateParams::new(["localhost".to_owned()]).unwrap();
    params.is_ca = rcgen::IsCa::Ca(rcgen::BasicConstraints::Unconstrained);
    change(&mut params);
    let key = rcgen::KeyPair::generate().unwrap();
    let certificate = params.self_signed(&key).unwrap();
    let key = rustls::pki_types::PrivateKeyDer::try_from(key.serialize_der()).unwrap();
    let config = rustls::ServerConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_no_client_auth()
        .with_single_cert(vec![certificate.der().clone()], key)
        .unwrap();
    (Arc::new(config).into(), certificate.pem())
}
