//! Recognises and explains the errors of TLS, most of which certificates cause. rustls shows them as names from its code.

use std::error::Error;
use std::io;

use rustls::{AlertDescription, CertificateError};

use labrun_lab::{Text, text};

/// The error of TLS among the causes of `error`.
pub(crate) fn tls_error<'a>(error: &'a (dyn Error + 'static)) -> Option<&'a rustls::Error> {
    if let Some(found) = error.downcast_ref() {
        return Some(found);
    }
    // The source of an I/O error is not the error that it wraps, but the source of that one.
    match error.downcast_ref::<io::Error>() {
        Some(error) => tls_error(error.get_ref()?),
        None => tls_error(error.source()?),
    }
}

/// What is wrong, if the cause of `error` is the certificate of the server `host` or that of labrun.
pub(crate) fn explain(error: &(dyn Error + 'static), host: &str) -> Option<Text> {
    use AlertDescription as Alert;
    Some(match tls_error(error)? {
        rustls::Error::InvalidCertificate(problem) => of_server(problem, host),
        rustls::Error::AlertReceived(Alert::CertificateRequired) => {
            text!("сервер требует сертификат клиента", "the server requires a client certificate")
        }
        rustls::Error::AlertReceived(
            Alert::BadCertificate
            | Alert::UnknownCA
            | Alert::CertificateUnknown
            | Alert::CertificateExpired
            | Alert::CertificateRevoked
            | Alert::UnsupportedCertificate
            | Alert::AccessDenied,
        ) => text!(
            "сервер не принимает сертификат клиента, или его нет",
            "the server does not accept the client certificate, or there is none"
        ),
        _ => return None,
    })
}

/// The error in words, whether or not TLS is its cause.
pub(crate) fn describe(error: &(dyn Error + 'static), host: &str) -> Text {
    use AlertDescription as Alert;
    use rustls::Error::{AlertReceived, InvalidMessage, PeerIncompatible};
    explain(error, host).unwrap_or_else(|| match tls_error(error) {
        // These are errors of I/O, and the first one has a link to the manual of rustls.
        None if ["close_notify", "tls handshake eof"].iter().any(|words| error.to_string().contains(words)) => {
            text!("сервер закрыл соединение", "the server closed the connection")
        }
        None => Text::of(error),
        Some(InvalidMessage(_)) => text!("сервер отвечает не по TLS", "the server does not answer in TLS"),
        Some(AlertReceived(Alert::UnrecognisedName)) => {
            text!("сервер не обслуживает имя {host}", "the server does not serve the name {host}")
        }
        Some(PeerIncompatible(_) | AlertReceived(Alert::ProtocolVersion | Alert::InsufficientSecurity)) => text!(
            "у сервера и labrun нет общей версии TLS (1.2 или 1.3) или общего шифра",
            "the server and labrun have no version of TLS (1.2 or 1.3) or no cipher in common"
        ),
        Some(AlertReceived(alert)) => text!(
            "сервер отклонил соединение (TLS alert {}); причину ищите в его журнале",
            "the server rejected the connection (TLS alert {}); see its log for the reason",
            u8::from(*alert)
        ),
        Some(_) => text!("ответ сервера нарушает протокол TLS", "the server's answer is not valid TLS"),
    })
}

fn of_server(problem: &CertificateError, host: &str) -> Text {
    use CertificateError as Problem;
    match problem {
        Problem::NotValidForName | Problem::NotValidForNameContext { .. } => {
            text!("сертификат сервера выдан не для имени {host}", "the server's certificate is not for the name {host}")
        }
        Problem::Expired | Problem::ExpiredContext { .. } => {
            text!("срок сертификата сервера истёк", "the server's certificate has expired")
        }
        Problem::UnknownIssuer | Problem::BadSignature => text!(
            "сертификат сервера не подписан доверенным центром сертификации (CA)",
            "the server's certificate is not signed by a trusted CA"
        ),
        // rustls has no variant for this error of webpki.
        Problem::Other(other) if format!("{other:?}").contains("CaUsedAsEndEntity") => text!(
            "сертификат сервера сам является центром сертификации (CA), и его нет среди доверенных; укажите как CA его самого или выпустите его с CA:FALSE",
            "the server's certificate is a CA itself, and is not among the trusted ones; use it as the CA, or issue it with CA:FALSE"
        ),
        Problem::NotValidYet | Problem::NotValidYetContext { .. } => {
            text!("срок сертификата сервера ещё не начался", "the server's certificate is not valid yet")
        }
        Problem::InvalidPurpose | Problem::InvalidPurposeContext { .. } => text!(
            "в extendedKeyUsage сертификата сервера нет serverAuth",
            "the server's certificate lacks serverAuth in its extendedKeyUsage"
        ),
        _ => text!(
            "формат, алгоритм или расширение в цепочке сертификатов сервера не приняты; её покажет `openssl s_client -showcerts`",
            "the format, an algorithm or an extension of the server's certificates is not accepted; `openssl s_client \
             -showcerts` shows them"
        ),
    }
}
