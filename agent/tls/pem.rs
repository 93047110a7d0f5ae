//! Reads certificates and keys from PEM files.

use std::path::Path;
use std::sync::Arc;

use pkcs8::der::zeroize::Zeroizing;
use rustls::RootCertStore;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, PrivatePkcs8KeyDer};
use rustls::sign::{CertifiedKey, SingleCertAndKey};

use super::{Error, legacy};
use labrun_formats::config::Secret;

fn read(path: &Path) -> Result<Zeroizing<String>, Error> {
    let text = std::fs::read_to_string(path);
    text.map(Zeroizing::new).map_err(|source| Error::Unreadable { path: path.into(), source })
}

fn unusable(path: &Path, reason: impl ToString) -> Error {
    Error::Unusable { path: path.into(), reason: reason.to_string() }
}

/// The certificate chain in `path`, with the node's own certificate first.
pub fn certificates(path: &Path) -> Result<Vec<CertificateDer<'static>>, Error> {
    let text = read(path)?;
    let chain: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(text.as_bytes()).collect();
    match chain {
        Ok(chain) if !chain.is_empty() => Ok(chain),
        Ok(_) => Err(unusable(path, "it contains no certificate")),
        Err(_) => Err(unusable(path, "it is not in PEM format, or it is incomplete")),
    }
}

/// When the first certificate of a file expires, in seconds since 1970; `None` if it cannot be read.
pub fn expiry(path: &Path) -> Option<u64> {
    use x509_cert::der::Decode;
    let chain = certificates(path).ok()?;
    let own = x509_cert::Certificate::from_der(chain.first()?).ok()?;
    Some(own.tbs_certificate().validity().not_after.to_unix_duration().as_secs())
}

/// A certificate chain with its key, which is in the same file unless there is a `keyfile`.
pub fn identity(
    certfile: &Path,
    keyfile: Option<&Path>,
    password: Option<&Secret>,
) -> Result<Arc<SingleCertAndKey>, Error> {
    let (chain, keyfile) = (certificates(certfile)?, keyfile.unwrap_or(certfile));
    let (key, provider) = (key(keyfile, password)?, super::provider());
    let wrong_key = || unusable(keyfile, "it is not the key of the certificate");
    let Some(old) = chain.first().and_then(legacy::version_1) else {
        return match CertifiedKey::from_der(chain, key, &provider) {
            Err(rustls::Error::InconsistentKeys(_)) => Err(wrong_key()),
            Err(rustls::Error::InvalidCertificate(_)) => Err(unusable(certfile, "it contains a damaged certificate")),
            other => Ok(Arc::new(other?.into())),
        };
    };
    let key = provider.key_provider.load_private_key(key)?;
    if key.public_key().is_some_and(|public| *public != *legacy::public_key(&old)) {
        return Err(wrong_key());
    }
    Ok(Arc::new(CertifiedKey::new(chain, key).into()))
}

/// The trusted certificates, also as CAs: those in `path`, or those of the system.
pub(super) fn authorities(path: Option<&Path>) -> Result<(Vec<CertificateDer<'static>>, RootCertStore), Error> {
    let all = path.map_or_else(|| Ok(rustls_native_certs::load_native_certs().certs), certificates)?;
    let mut roots = RootCertStore::empty();
    let (_, damaged) = roots.add_parsable_certificates(all.iter().cloned());
    match path {
        Some(path) if damaged > 0 => Err(unusable(path, "it contains a damaged certificate")),
        _ => Ok((all, roots)),
    }
}

/// The private key in `path`, decrypted with `password` if it is encrypted.
pub fn key(path: &Path, password: Option<&Secret>) -> Result<PrivateKeyDer<'static>, Error> {
    let text = read(path)?;
    match decrypted(path, &text, password)? {
        Some(document) => Ok(PrivatePkcs8KeyDer::from(document.as_bytes().to_vec()).into()),
        None => PrivateKeyDer::from_pem_slice(text.as_bytes())
            .map_err(|_| unusable(path, "it contains no complete private key in PEM format")),
    }
}

/// `None` if the key is not encrypted.
fn decrypted(path: &Path, text: &str, password: Option<&Secret>) -> Result<Option<pkcs8::SecretDocument>, Error> {
    if text.contains("Proc-Type: 4,ENCRYPTED") {
        let reason = "it is encrypted in OpenSSL's old format: convert it with `openssl pkcs8 -topk8 -in OLD -out NEW`";
        return Err(unusable(path, reason));
    }
    const BEGIN: &str = "-----BEGIN ENCRYPTED PRIVATE KEY-----";
    const END: &str = "-----END ENCRYPTED PRIVATE KEY-----";
    let Some(begin) = text.find(BEGIN) else { return Ok(None) };
    let end = text[begin..].find(END).ok_or_else(|| unusable(path, "its end is missing"))?;
    let password = password.ok_or_else(|| unusable(path, "it is encrypted, but no password is configured"))?;
    let (_, document) = pkcs8::SecretDocument::from_pem(&text[begin..begin + end + END.len()])
        .map_err(|error| unusable(path, error))?;
    let encrypted = pkcs8::EncryptedPrivateKeyInfoRef::try_from(document.as_bytes());
    let encrypted = encrypted.map_err(|error| unusable(path, error))?;
    match encrypted.decrypt(password.0.as_bytes()) {
        Ok(document) => Ok(Some(document)),
        Err(_) => Err(unusable(path, "it cannot be decrypted: is the password right?")),
    }
}
