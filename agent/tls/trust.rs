//! Certificate verification. A certificate is accepted if a trusted CA signed it, as webpki checks it, or, as in
//! OpenSSL, if it is itself among the trusted certificates. The latter is needed for a self-signed certificate from
//! `openssl req -x509` that is used as server certificate, client certificate and CA: webpki does not accept a CA
//! certificate as a server's or client's own. Neither does it accept [`legacy`] certificates.

use std::path::Path;
use std::sync::Arc;

use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::CryptoProvider;
use rustls::pki_types::{CertificateDer, CertificateRevocationListDer, ServerName, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::server::{ParsedCertificate, WebPkiClientVerifier};
use rustls::{CertificateError, DigitallySignedStruct, DistinguishedName, RootCertStore, SignatureScheme};
use x509_cert::der::Decode;

use super::{Error, legacy, pem};

/// The trusted CAs, and the certificates that are trusted themselves.
#[derive(Debug)]
pub struct Trust {
    roots: Arc<RootCertStore>,
    named: Vec<CertificateDer<'static>>,
    has_revocations: bool,
}

impl Trust {
    /// The contents of `path`, or the CAs of the system.
    pub fn new(path: Option<&Path>) -> Result<Trust, Error> {
        let (named, roots) = pem::authorities(path)?;
        Ok(Trust { roots: Arc::new(roots), named, has_revocations: false })
    }

    /// These certificates; `None` if none of them is valid.
    pub fn of(named: Vec<CertificateDer<'static>>) -> Option<Trust> {
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(named.iter().cloned());
        (!roots.is_empty()).then(|| Trust { roots: Arc::new(roots), named, has_revocations: false })
    }

    /// Whether this certificate is trusted without webpki, and if so, whether it is valid at this time. Only webpki reads
    /// lists of revoked certificates, so with such lists it decides about all that a CA has signed.
    fn accepts(&self, certificate: &CertificateDer, now: UnixTime) -> Option<Result<(), rustls::Error>> {
        let old = legacy::version_1(certificate).filter(|_| !self.has_revocations);
        let is_signer = |known| old.as_ref().is_some_and(|old| legacy::is_signed_by(old, known));
        self.named.iter().any(|known| known == certificate || is_signer(known)).then(|| {
            let parsed = x509_cert::Certificate::from_der(certificate).map_err(|_| CertificateError::BadEncoding)?;
            let validity = parsed.tbs_certificate().validity();
            let (from, until) = (validity.not_before.to_unix_duration(), validity.not_after.to_unix_duration());
            match now.as_secs() {
                now if now < from.as_secs() => Err(CertificateError::NotValidYet.into()),
                now if now > until.as_secs() => Err(CertificateError::Expired.into()),
                _ => Ok(()),
            }
        })
    }
}

/// Whether the host name must match the server's certificate.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Name {
    Checked,
    /// As in libpq, the common name counts if there are no alternative names.
    AlsoCommon,
    Any,
}

/// Verifies servers, for a client.
pub fn server_verifier(
    trust: Trust,
    revoked: Vec<CertificateRevocationListDer<'static>>,
    name: Name,
    provider: Arc<CryptoProvider>,
) -> Result<Arc<dyn ServerCertVerifier>, Error> {
    let trust = Trust { has_revocations: !revoked.is_empty(), ..trust };
    let builder = WebPkiServerVerifier::builder_with_provider(trust.roots.clone(), provider).with_crls(revoked);
    let by_authority = builder.build().map_err(|error| rustls::Error::General(error.to_string()))?;
    Ok(Arc::new(Servers { trust, by_authority, name }))
}

/// Verifies clients, for a server. With `optional`, clients without a certificate are accepted too.
pub fn client_verifier(
    trust: Trust,
    optional: bool,
    provider: Arc<CryptoProvider>,
) -> Result<Arc<dyn ClientCertVerifier>, Error> {
    let builder = WebPkiClientVerifier::builder_with_provider(trust.roots.clone(), provider);
    let builder = if optional { builder.allow_unauthenticated() } else { builder };
    let by_authority = builder.build().map_err(|error| rustls::Error::General(error.to_string()))?;
    Ok(Arc::new(Clients { trust, by_authority }))
}

/// The signature of a handshake is always verified, whatever the reason for trusting the certificate. All verifiers need
/// the same three methods.
macro_rules! verify_signatures {
    () => {
        fn verify_tls12_signature(
            &self,
            message: &[u8],
            certificate: &CertificateDer,
            signature: &DigitallySignedStruct,
        ) -> Result<HandshakeSignatureValid, rustls::Error> {
            legacy::verify_tls12_signature(message, certificate, signature)
        }

        fn verify_tls13_signature(
            &self,
            message: &[u8],
            certificate: &CertificateDer,
            signature: &DigitallySignedStruct,
        ) -> Result<HandshakeSignatureValid, rustls::Error> {
            legacy::verify_tls13_signature(message, certificate, signature)
        }

        fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
            legacy::algorithms().supported_schemes()
        }
    };
}

/// Accepts every server certificate (`ctl.insecure`).
#[derive(Debug)]
pub struct AcceptAll;

impl ServerCertVerifier for AcceptAll {
    fn verify_server_cert(
        &self,
        _: &CertificateDer,
        _: &[CertificateDer],
        _: &ServerName,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        Ok(ServerCertVerified::assertion())
    }

    verify_signatures!();
}

/// Verifies the name and the dates of a server's certificate, but not who signed it.
#[derive(Debug)]
pub struct AnyIssuer;

impl ServerCertVerifier for AnyIssuer {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer,
        chain: &[CertificateDer],
        name: &ServerName,
        ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        let itself = Trust::of(vec![certificate.clone().into_owned()]).ok_or(CertificateError::BadEncoding)?;
        let verifier = server_verifier(itself, Vec::new(), Name::AlsoCommon, crate::provider());
        verifier.map_err(|_| CertificateError::BadEncoding)?.verify_server_cert(certificate, chain, name, ocsp, now)
    }

    verify_signatures!();
}

/// Accepts no server certificate, for a system without CAs.
#[derive(Debug)]
pub struct RejectAll;

impl ServerCertVerifier for RejectAll {
    fn verify_server_cert(
        &self,
        _: &CertificateDer,
        _: &[CertificateDer],
        _: &ServerName,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        Err(CertificateError::UnknownIssuer.into())
    }

    verify_signatures!();
}

#[derive(Debug)]
struct Servers {
    trust: Trust,
    by_authority: Arc<WebPkiServerVerifier>,
    name: Name,
}

impl ServerCertVerifier for Servers {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer,
        chain: &[CertificateDer],
        name: &ServerName,
        ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        // The name is checked last, so everything else is right if only it is wrong.
        let verified = match self.trust.accepts(certificate, now) {
            Some(valid) => valid.and_then(|()| match ParsedCertificate::try_from(certificate) {
                Ok(parsed) => rustls::client::verify_server_name(&parsed, name),
                Err(_) => Err(CertificateError::NotValidForName.into()),
            }),
            None => self.by_authority.verify_server_cert(certificate, chain, name, ocsp, now).map(drop),
        };
        match verified {
            Ok(()) => {}
            Err(rustls::Error::InvalidCertificate(
                CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. },
            )) if self.name == Name::Any
                || (self.name == Name::AlsoCommon && legacy::has_common_name(certificate, name)) => {}
            Err(error) => return Err(error),
        }
        Ok(ServerCertVerified::assertion())
    }

    verify_signatures!();
}

#[derive(Debug)]
struct Clients {
    trust: Trust,
    by_authority: Arc<dyn ClientCertVerifier>,
}

impl ClientCertVerifier for Clients {
    fn verify_client_cert(
        &self,
        certificate: &CertificateDer,
        chain: &[CertificateDer],
        now: UnixTime,
    ) -> Result<ClientCertVerified, rustls::Error> {
        match self.trust.accepts(certificate, now) {
            Some(itself) => itself.map(|()| ClientCertVerified::assertion()),
            None => self.by_authority.verify_client_cert(certificate, chain, now),
        }
    }

    fn offer_client_auth(&self) -> bool {
        self.by_authority.offer_client_auth()
    }

    fn client_auth_mandatory(&self) -> bool {
        self.by_authority.client_auth_mandatory()
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        self.by_authority.root_hint_subjects()
    }

    verify_signatures!();
}
