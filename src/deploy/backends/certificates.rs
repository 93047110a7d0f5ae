//! Creates the certificates of a deployment, from which the backends give each node its own.
//!
//! ```text
//! certificates/     0700, in the deployment's folder
//!   ca.crt          the authorities
//!   <node>/         ca.crt, NAME.crt, NAME.key
//! ```
//! The key of the certificate authority is not stored, so nobody can use it to sign other certificates. Those that an
//! edit adds get a further authority, and `ca.crt` then has both.

use std::fs::DirBuilder;
use std::net::Ipv4Addr;
use std::os::unix::fs::DirBuilderExt;
use std::path::Path;
use std::time::{Duration, SystemTime};

use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair, KeyUsagePurpose,
    SanType,
};

use crate::backends::local::folder::NodeFolder;
use crate::deployment::layout::{AUTHORITY_FILE, CERTIFICATES, gets_certificates};
use crate::paths::name_of;
use crate::{DeployError, Deployment};
use labrun_lab::model::Certificate;
use labrun_lab::text;
use labrun_operation::file_error::FileAct;
use labrun_topology::{ConfigFile, NodePlan, Plan, Service};

const AUTHORITY_DAYS: i16 = 3650;
const DAY: Duration = Duration::from_secs(24 * 60 * 60);

/// Creates the certificates of the plan that the deployment in `dir` lacks.
pub fn create(plan: &Plan, dir: &Path) -> Result<(), DeployError> {
    let dir = dir.join(CERTIFICATES);
    let former = std::fs::read_to_string(dir.join(AUTHORITY_FILE)).unwrap_or_default();
    // A key is written after its certificate and its authority.
    let exists = |path: &str| {
        !former.is_empty() && dir.join(path).with_extension("key").metadata().is_ok_and(|key| key.len() > 0)
    };
    let mut files = issue_all(plan, &former).map_err(not_issued)?;
    let is_authority = |file: &ConfigFile| Path::new(&file.path).ends_with(AUTHORITY_FILE);
    files.retain(|file| is_authority(file) || !exists(&file.path));
    if files.iter().all(is_authority) {
        return Ok(());
    }
    files.sort_by_key(|file| !is_authority(file));
    DirBuilder::new().recursive(true).mode(0o700).create(&dir).map_err(DeployError::io(FileAct::Create, &dir))?;
    files.iter().try_for_each(|file| NodeFolder { dir: &dir, user: None }.write(file))
}

/// Removes the certificates that the plan does not have. If their names are used again, they can be for other hosts.
pub fn remove_unused(plan: &Plan, dir: &Path) -> Result<(), DeployError> {
    let entries = |dir: &Path| std::fs::read_dir(dir).into_iter().flatten().flatten().map(|entry| entry.path());
    for folder in entries(&dir.join(CERTIFICATES)) {
        let has_node = plan.node(&name_of(&folder)).is_some();
        for file in entries(&folder) {
            let is_used =
                file.ends_with(AUTHORITY_FILE) || plan.certificates.contains_key(&name_of(&file.with_extension("")));
            if !has_node || !is_used {
                std::fs::remove_file(&file).map_err(DeployError::io(FileAct::Remove, &file))?;
            }
        }
    }
    Ok(())
}

/// New certificates for the services of an exported project, which may not start without them. They are among the other files
/// of their nodes.
pub fn for_exported_services(plan: &Plan) -> Result<Vec<ConfigFile>, DeployError> {
    let in_project = |file: ConfigFile| {
        let (name, rest) = file.path.split_once('/')?;
        plan.nodes.iter().find(|node| node.name == name && matches!(node.service, Service::Generic { .. }))?;
        Some(ConfigFile { path: format!("{name}/{CERTIFICATES}/{rest}"), ..file })
    };
    Ok(issue_all(plan, "").map_err(not_issued)?.into_iter().filter_map(in_project).collect())
}

fn not_issued(error: rcgen::Error) -> DeployError {
    DeployError::process(text!("создать сертификаты", "create the certificates"), error)
}

/// The files of a node. Their paths are relative to the folder of its configuration file.
pub fn of_node(deployment: &Deployment, node: &NodePlan) -> Result<Vec<ConfigFile>, DeployError> {
    if !gets_certificates(&deployment.plan, node) {
        return Ok(Vec::new());
    }
    let own = deployment.plan.certificates.keys().flat_map(|name| [format!("{name}.crt"), format!("{name}.key")]);
    let read = |name: String| {
        let path = deployment.dir.join(CERTIFICATES).join(&node.name).join(&name);
        let content = std::fs::read_to_string(&path).map_err(DeployError::io(FileAct::Read, &path))?;
        Ok(file(format!("{CERTIFICATES}/{name}"), content))
    };
    own.chain([AUTHORITY_FILE.to_owned()]).map(read).collect()
}

fn file(path: String, content: String) -> ConfigFile {
    ConfigFile { secret: path.ends_with(".key"), path, content }
}

/// Issues them with a new authority, which joins the `former` ones.
fn issue_all(plan: &Plan, former: &str) -> Result<Vec<ConfigFile>, rcgen::Error> {
    if plan.certificates.is_empty() {
        return Ok(Vec::new());
    }
    let name = match former.matches("BEGIN CERTIFICATE").count() {
        0 => "labrun CA".to_owned(),
        count => format!("labrun CA {}", count + 1),
    };
    let mut params = params(&name, Vec::new(), AUTHORITY_DAYS)?;
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign];
    let key = KeyPair::generate()?;
    let authority = format!("{former}{}", params.self_signed(&key)?.pem());
    let issuer = Issuer::new(params, key);
    let mut files = Vec::new();
    for node in plan.nodes.iter().filter(|node| gets_certificates(plan, node)) {
        files.push(file(format!("{}/{AUTHORITY_FILE}", node.name), authority.clone()));
        for (name, wanted) in &plan.certificates {
            let key = KeyPair::generate()?;
            files.push(file(format!("{}/{name}.crt", node.name), issue(wanted, node, &key, &issuer)?.pem()));
            files.push(file(format!("{}/{name}.key", node.name), key.serialize_pem()));
        }
    }
    files.push(file(AUTHORITY_FILE.to_owned(), authority));
    Ok(files)
}

fn issue(
    wanted: &Certificate,
    node: &NodePlan,
    key: &KeyPair,
    issuer: &Issuer<'_, KeyPair>,
) -> Result<rcgen::Certificate, rcgen::Error> {
    let mut hosts = wanted.hosts.clone();
    if hosts.is_empty() {
        hosts = vec![node.name.clone(), node.address.to_string(), "localhost".to_owned(), "127.0.0.1".to_owned()];
    }
    let mut params = params(&hosts[0], hosts.clone(), wanted.days)?;
    // libpq before version 15 compares an address only with the DNS names of a certificate.
    for address in hosts.into_iter().filter(|host| host.parse::<Ipv4Addr>().is_ok()) {
        params.subject_alt_names.push(SanType::DnsName(address.try_into()?));
    }
    // etcd also uses its certificate as a client of itself.
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
    params.use_authority_key_identifier_extension = true;
    if wanted.self_signed { params.self_signed(key) } else { params.signed_by(key, issuer) }
}

/// A certificate that expires after `days`. It is valid from a day earlier, because the clock of a container engine can
/// differ.
fn params(subject: &str, hosts: Vec<String>, days: i16) -> Result<CertificateParams, rcgen::Error> {
    let (now, span) = (SystemTime::now(), DAY * u32::from(days.unsigned_abs()));
    let end = if days < 0 { now - span } else { now + span };
    let mut params = CertificateParams::new(hosts)?;
    params.distinguished_name.push(DnType::CommonName, subject);
    (params.not_before, params.not_after) = ((end.min(now) - DAY).into(), end.into());
    Ok(params)
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn each_node_has_its_own_private_keys_and_keeps_them() {
        let dir = tempfile::tempdir().unwrap();
        let plan = crate::sketch(&labrun_lab::load("builtin:tls").unwrap(), 0).unwrap();
        let deployment = Deployment { dir: dir.path().to_owned(), plan, ..crate::testing::deployment() };
        let files = || {
            create(&deployment.plan, &deployment.dir).unwrap();
            deployment.plan.nodes.iter().map(|node| of_node(&deployment, node).unwrap()).collect::<Vec<_>>()
        };
        let first = files();
        let [_, a, b, haproxy] = &first[..] else { panic!("the lab has four nodes") };
        let shared: Vec<_> = a.iter().filter(|file| b.contains(file)).map(|file| file.path.as_str()).collect();
        assert_eq!((shared, haproxy.len()), (vec!["certificates/ca.crt"], 0));
        let key = dir.path().join("certificates/pg-a/server.key");
        assert_eq!(key.metadata().unwrap().permissions().mode() & 0o777, 0o600);
        assert!(files() == first, "a second deployment keeps the files");
        std::fs::remove_file(dir.path().join("certificates/ca.crt")).unwrap();
        assert!(files() != first, "an incomplete folder is replaced");
    }
}
