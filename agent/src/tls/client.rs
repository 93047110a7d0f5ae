//! TLS clients: for requests to other members, with the settings of Patroni's `ctl:` section, and for the stores.

use std::path::Path;
use std::sync::Arc;

use rustls::ClientConfig;
use rustls::client::danger::ServerCertVerifier;

use super::trust::{self, AcceptAll, Name, Trust};
use super::{Error, pem};
use crate::config::{Etcd, Identity, PeerAccess, ServerCheck, ZooKeeperTls};

/// The configuration for requests to other members. With `insecure`, the server's certificate is not verified; if this
/// node has a client certificate, only the host name is not verified.
pub fn client(access: &PeerAccess) -> Result<Arc<ClientConfig>, Error> {
    let check = match (access.insecure, &access.identity) {
        (false, _) => ServerCheck::IssuerAndName,
        (true, Some(_)) => ServerCheck::Issuer,
        (true, None) => ServerCheck::Nothing,
    };
    configuration(check, access.cacert.as_deref(), access.identity.as_ref())
}

/// The configuration for etcd.
pub fn etcd(settings: &Etcd) -> Result<Arc<ClientConfig>, Error> {
    configuration(settings.server_check, settings.cacert.as_deref(), settings.identity.as_ref())
}

fn configuration(
    check: ServerCheck,
    cacert: Option<&Path>,
    identity: Option<&Identity>,
) -> Result<Arc<ClientConfig>, Error> {
    let builder = ClientConfig::builder_with_provider(super::provider()).with_safe_default_protocol_versions()?;
    let builder = builder.dangerous().with_custom_certificate_verifier(verifier(check, cacert)?);
    let Some(identity) = identity else { return Ok(Arc::new(builder.with_no_client_auth())) };
    let identity = pem::identity(&identity.certfile, identity.keyfile.as_deref(), identity.password.as_ref())?;
    Ok(Arc::new(builder.with_client_cert_resolver(identity)))
}

fn verifier(check: ServerCheck, cacert: Option<&Path>) -> Result<Arc<dyn ServerCertVerifier>, Error> {
    let name = match check {
        ServerCheck::Nothing => return Ok(Arc::new(AcceptAll)),
        ServerCheck::Issuer => Name::Any,
        ServerCheck::IssuerAndName => Name::Checked,
        ServerCheck::IssuerAndCommonName => Name::AlsoCommon,
    };
    trust::server_verifier(Trust::new(cacert)?, Vec::new(), name, super::provider())
}

/// The configuration for ZooKeeper. The server's certificate must be signed by a trusted CA; the host name is not
/// verified.
pub fn zookeeper(settings: &ZooKeeperTls) -> Result<Arc<ClientConfig>, Error> {
    let provider = super::provider();
    let verifier =
        trust::server_verifier(Trust::new(settings.cacert.as_deref())?, Vec::new(), Name::Any, provider.clone())?;
    let builder = ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions()?;
    let builder = builder.dangerous().with_custom_certificate_verifier(verifier);
    let Some(cert) = &settings.cert else { return Ok(Arc::new(builder.with_no_client_auth())) };
    let identity = pem::identity(cert, settings.key.as_deref(), settings.key_password.as_ref())?;
    Ok(Arc::new(builder.with_client_cert_resolver(identity)))
}
