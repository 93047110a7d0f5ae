use labrun_lab::model::DcsKind;
use labrun_topology::Credentials;
use rcgen::{BasicConstraints, CertificateParams, DnType, IsCa, KeyPair};
use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio_rustls::TlsAcceptor;

use super::*;
use crate::haproxy::{self, Page};
use crate::testing::{LIMIT, Mock, listener};
use crate::{Dcs, ObserveError, Observer, Sql, SqlError, http};

/// A certificate with its key, as `openssl req -x509 -subj /CN=db1` creates it: its own CA, without alternative names.
struct Own(tempfile::NamedTempFile);

impl Own {
    fn new() -> Own {
        let (mut params, key) = (CertificateParams::default(), KeyPair::generate().unwrap());
        params.distinguished_name.push(DnType::CommonName, "db1");
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, params.self_signed(&key).unwrap().pem() + &key.serialize_pem()).unwrap();
        Own(file)
    }

    fn acceptor(&self, asks_clients: bool) -> TlsAcceptor {
        use labrun_tls::{pem, provider, trust};
        let builder = rustls::ServerConfig::builder_with_provider(provider());
        let builder = builder.with_safe_default_protocol_versions().unwrap();
        let trusted = trust::Trust::new(Some(self.0.path())).unwrap();
        let builder = match asks_clients {
            true => builder.with_client_cert_verifier(trust::client_verifier(trusted, false, provider()).unwrap()),
            false => builder.with_no_client_auth(),
        };
        Arc::new(builder.with_cert_resolver(pem::identity(self.0.path(), None, None).unwrap())).into()
    }

    fn server(&self, host: &str) -> Server {
        let tls = Tls { verify: true, ca: Some(self.0.path().into()), ..Tls::default() };
        Server { host: host.into(), is_encrypted: None, tls, login: Some(("admin".into(), "hunter2".into())) }
    }
}

fn ok(_: &str) -> (u16, String) {
    (200, String::new())
}

#[tokio::test]
async fn a_login_is_sent_only_after_the_certificate_was_verified() {
    let (own, other) = (Own::new(), Own::new());
    let mock = Mock::start(Some(own.acceptor(false)), ok).await;
    for server in [other.server("db1"), own.server("db2")] {
        register(mock.address, &server).unwrap();
        let error = http::get(mock.address, "/", LIMIT).await.unwrap_err();
        assert!(matches!(error, ObserveError::Certificate { .. }), "{error}");
    }
    assert!(mock.requests().is_empty());
    register(mock.address, &own.server("db1")).unwrap();
    assert_eq!(http::get(mock.address, "/", LIMIT).await.unwrap().status, 200);
    let request = mock.requests().remove(0);
    assert!(request.contains("host: db1:") && request.contains(&http::basic_credentials("admin", "hunter2")));
}

#[tokio::test]
async fn plain_text_is_used_only_if_tls_is_neither_required_nor_was_seen() {
    let (own, mock) = (Own::new(), Mock::start(None, ok).await);
    register(mock.address, &Server { is_encrypted: Some(true), ..own.server("db1") }).unwrap();
    assert!(http::get(mock.address, "/", LIMIT).await.is_err() && mock.requests().is_empty());
    register(mock.address, &own.server("db1")).unwrap();
    assert!(http::get(mock.address, "/", LIMIT).await.is_ok());
    tls::remember(mock.address, true);
    assert!(http::get(mock.address, "/", LIMIT).await.is_err() && mock.requests().len() == 1);
}

#[tokio::test]
async fn a_client_certificate_is_presented_and_its_absence_is_named() {
    let own = Own::new();
    let (mock, mut server) = (Mock::start(Some(own.acceptor(true)), ok).await, own.server("db1"));
    register(mock.address, &server).unwrap();
    let error = http::get(mock.address, "/", LIMIT).await.unwrap_err();
    assert!(error.is_about_access() && error.to_string().contains("client certificate"), "{error}");
    server.tls.cert = server.tls.ca.clone();
    register(mock.address, &server).unwrap();
    assert!(http::get(mock.address, "/", LIMIT).await.is_ok());
}

#[tokio::test]
async fn a_rejected_login_is_an_error_only_for_a_registered_server() {
    let mock = Mock::start(None, |_| (401, "no auth header received".into())).await;
    assert_eq!(http::get(mock.address, "/", LIMIT).await.unwrap().status, 401);
    register(mock.address, &Server::default()).unwrap();
    let error = haproxy::statistics(mock.address, &Page::default(), LIMIT).await.unwrap_err();
    assert_eq!(http::rejection(&error).map(|answer| answer.status), Some(401), "{error}");
    let view = Observer::new(Dcs::over_rest(&[mock.address], LIMIT), Vec::new(), None).look().await;
    assert!(view.access_trouble.is_some());
}

#[tokio::test]
async fn etcd_gets_its_login() {
    for (password, is_accepted) in [("right", true), ("wrong", false)] {
        let mock = Mock::start(None, |request| {
            let refuse = |message: &str| (400, json!({"code": 3, "message": message}).to_string());
            match request.contains("auth/authenticate") {
                true if request.contains("right") => (200, json!({"header": {}, "token": "t"}).to_string()),
                true => refuse("etcdserver: authentication failed, invalid user ID or password"),
                false if request.contains("authorization: t") => (200, json!({"header": {}}).to_string()),
                false => refuse("etcdserver: user name is empty"),
            }
        })
        .await;
        let login = Some(("root".into(), password.into()));
        register(mock.address, &Server { login, ..Server::default() }).unwrap();
        match Dcs::new(DcsKind::Etcd, &[mock.address], "/service/a", LIMIT).get("leader").await {
            Ok(key) => assert!(is_accepted && key.is_none()),
            Err(error) => assert!(!is_accepted && matches!(error, ObserveError::Login { .. }), "{error}"),
        }
    }
}

#[tokio::test]
async fn a_session_is_not_opened_with_a_wrong_certificate_or_without_required_tls() {
    let (own, other, listener) = (Own::new(), Own::new(), listener().await);
    let address = listener.local_addr().unwrap();
    register(address, &Server { is_encrypted: Some(true), ..other.server("db1") }).unwrap();
    let names = json!({"superuser": "a", "superuser_password": "b", "replication": "", "replication_password": ""});
    let credentials: Credentials = serde_json::from_value(names).unwrap();
    for offer in *b"SN" {
        let serve = async {
            let mut stream = listener.accept().await.unwrap().0;
            stream.read_u64().await.unwrap();
            stream.write_u8(offer).await.unwrap();
            assert!(own.acceptor(false).accept(stream).await.is_err());
        };
        let (session, ()) = tokio::join!(Sql::connect(address, &credentials, LIMIT), serve);
        assert!(matches!(session, Err(SqlError::Certificate { .. })));
    }
}

#[test]
fn a_missing_file_is_named_and_a_password_is_not() {
    let mut server = Own::new().server("db1");
    server.tls.ca = Some("/missing/ca.crt".into());
    assert!(register(([127, 0, 33, 0], 1).into(), &server).unwrap_err().en().contains("/missing/ca.crt"));
    assert!(!format!("{server:?}").contains("hunter2"));
}
