//! Certificates that OpenSSL accepts, and therefore Patroni, but webpki does not: those of X.509 version 1, and those
//! that have their host only as the common name. `openssl x509 -req` before OpenSSL 3.2 creates both unless it is given
//! extensions, and so do the commands in PostgreSQL's manual.

use rustls::client::danger::HandshakeSignatureValid;
use rustls::crypto::{self, WebPkiSupportedAlgorithms};
use rustls::pki_types::{CertificateDer, ServerName, SignatureVerificationAlgorithm};
use rustls::{CertificateError, DigitallySignedStruct};
use x509_cert::der::{Decode, Encode};
use x509_cert::spki::{AlgorithmIdentifierOwned, ObjectIdentifier};
use x509_cert::{Certificate, Version};

const COMMON_NAME: ObjectIdentifier = ObjectIdentifier::new_unwrap("2.5.4.3");
const ALTERNATIVE_NAMES: ObjectIdentifier = ObjectIdentifier::new_unwrap("2.5.29.17");
const NAME_CONSTRAINTS: ObjectIdentifier = ObjectIdentifier::new_unwrap("2.5.29.30");

/// `None` for any other version. Version 1 has no extensions, so there is nothing to check but its signature and dates.
pub(super) fn version_1(certificate: &CertificateDer) -> Option<Certificate> {
    let parsed = Certificate::from_der(certificate).ok()?;
    let signed = parsed.tbs_certificate();
    (signed.version() == Version::V1 && signed.extensions().is_none()).then_some(parsed)
}

/// The public key, as a `SubjectPublicKeyInfo` in DER.
pub(super) fn public_key(certificate: &Certificate) -> Vec<u8> {
    certificate.tbs_certificate().subject_public_key_info().to_der().unwrap_or_default()
}

/// Whether this CA has signed the certificate itself. One that may sign only some names is not accepted.
pub(super) fn is_signed_by(certificate: &Certificate, authority: &CertificateDer) -> bool {
    let (Ok(authority), Ok(signed)) = (Certificate::from_der(authority), certificate.tbs_certificate().to_der()) else {
        return false;
    };
    let kind = identifier(certificate.signature_algorithm());
    let mut candidates = algorithms().all.iter().filter(|one| *one.signature_alg_id() == *kind);
    authority.tbs_certificate().subject() == certificate.tbs_certificate().issuer()
        && !has_extension(&authority, NAME_CONSTRAINTS)
        && candidates.any(|one| has_signed(&authority, *one, &signed, certificate.signature().raw_bytes()))
}

/// Whether the certificate has no alternative names, and this host as its common name. As in libpq, `*` stands for the
/// first part of a name.
pub fn has_common_name(certificate: &CertificateDer, host: &ServerName) -> bool {
    let Ok(certificate) = Certificate::from_der(certificate) else { return false };
    let mut fields = certificate.tbs_certificate().subject().iter();
    let Some(name) = fields.find(|field| field.oid == COMMON_NAME).map(|field| field.value.value()) else {
        return false;
    };
    let host = host.to_str();
    let (name, host) = match (name.strip_prefix(b"*."), host.split_once('.')) {
        (Some(domain), Some((_, ours))) => (domain, ours),
        _ => (name, &*host),
    };
    name.eq_ignore_ascii_case(host.as_bytes()) && !has_extension(&certificate, ALTERNATIVE_NAMES)
}

/// Verifies that the other side has the key of its certificate, which can be of any version.
pub(super) fn verify_tls12_signature(
    message: &[u8],
    certificate: &CertificateDer,
    signature: &DigitallySignedStruct,
) -> Result<HandshakeSignatureValid, rustls::Error> {
    let Some(old) = version_1(certificate) else {
        return crypto::verify_tls12_signature(message, certificate, signature, &algorithms());
    };
    let schemes = algorithms().mapping.iter().filter(|(scheme, _)| *scheme == signature.scheme);
    match schemes.flat_map(|(_, all)| *all).any(|one| has_signed(&old, *one, message, signature.signature())) {
        true => Ok(HandshakeSignatureValid::assertion()),
        false => Err(CertificateError::BadSignature.into()),
    }
}

/// The same for TLS 1.3.
pub(super) fn verify_tls13_signature(
    message: &[u8],
    certificate: &CertificateDer,
    signature: &DigitallySignedStruct,
) -> Result<HandshakeSignatureValid, rustls::Error> {
    match version_1(certificate).as_ref().map(public_key) {
        Some(key) => crypto::verify_tls13_signature_with_raw_key(message, &key.into(), signature, &algorithms()),
        None => crypto::verify_tls13_signature(message, certificate, signature, &algorithms()),
    }
}

pub(super) fn algorithms() -> WebPkiSupportedAlgorithms {
    super::provider().signature_verification_algorithms
}

fn has_signed(
    owner: &Certificate,
    algorithm: &dyn SignatureVerificationAlgorithm,
    message: &[u8],
    signature: &[u8],
) -> bool {
    let key = owner.tbs_certificate().subject_public_key_info();
    *algorithm.public_key_alg_id() == *identifier(&key.algorithm)
        && algorithm.verify_signature(key.subject_public_key.raw_bytes(), message, signature).is_ok()
}

/// The form in which rustls names an algorithm: its fields in DER, without the enclosing sequence.
fn identifier(algorithm: &AlgorithmIdentifierOwned) -> Vec<u8> {
    [algorithm.oid.to_der(), algorithm.parameters.to_der()].map(Result::unwrap_or_default).concat()
}

fn has_extension(certificate: &Certificate, id: ObjectIdentifier) -> bool {
    certificate.tbs_certificate().extensions().into_iter().flatten().any(|extension| extension.extn_id == id)
}
