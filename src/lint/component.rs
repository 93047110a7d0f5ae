//! Which part of a project a finding is about. A mistake in an application does not explain why the cluster fails.

use std::collections::HashSet;

use labrun_compose::project::Service;
use labrun_compose::{Kind, Submission};
use labrun_yaml::diagnostic::Code;

use crate::rules::cluster::proxy_missing;
use crate::{Expected, Finding};

/// A part of a project, in the order of importance.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Component {
    /// The project as a whole, the nodes, the store, the lab's services, or a service that these wait for.
    #[default]
    Cluster,
    /// HAProxy.
    Proxy,
    /// A service that the checks do not need.
    Other,
}

/// The component of each finding.
pub fn components(findings: &[Finding], submission: &Submission, expected: &Expected) -> Vec<Component> {
    let essential = essential_services(submission, expected);
    let of_service = |service: &Service| match service.kind {
        _ if essential.contains(service.name.as_str()) => Component::Cluster,
        Kind::Haproxy => Component::Proxy,
        _ => Component::Other,
    };

    let of_finding = |finding: &Finding| {
        if finding.rule.name == proxy_missing::RULE.name {
            // If there is a configuration, something that was not recognized may run it.
            return Some(if submission.proxies.is_empty() { Component::Proxy } else { Component::Other });
        }
        let path =
            &finding.location().filter(|_| !essential.is_empty() && finding.rule.code != Code::InvalidCompose)?.0.name;
        if submission.proxies.iter().any(|(haproxy, _)| haproxy.file.name == *path) {
            return Some(Component::Proxy);
        }
        let services = || submission.project.services.iter();
        let of_lines = service_of(submission, finding).map(of_service);
        let builders = || services().filter(|service| service.dockerfile.as_ref() == Some(path)).map(of_service).min();
        let readers = || services().filter_map(|service| Some((distance(service, path)?, of_service(service)))).min();
        let is_of_member = submission.members.iter().any(|member| member.file.name == *path);
        of_lines.or_else(builders).or_else(|| Some(readers().filter(|_| !is_of_member)?.1))
    };
    findings.iter().map(|finding| of_finding(finding).unwrap_or_default()).collect()
}

fn essential_services<'a>(submission: &'a Submission, expected: &Expected) -> HashSet<&'a str> {
    let is_server = |service: &&Service| {
        [Kind::Patroni, Kind::Etcd, Kind::Zookeeper, Kind::Consul].contains(&service.kind)
            || submission.member_of(&service.name).is_some()
            || (service.kind == Kind::OtherPostgres && submission.members.is_empty())
            || expected.services.contains(&service.name)
    };
    let (mut names, mut left) = (HashSet::new(), Vec::from_iter(submission.project.services.iter().filter(is_server)));
    while let Some(service) = left.pop() {
        if names.insert(service.name.as_str()) {
            left.extend(service.depends_on.iter().filter_map(|need| submission.project.service(&need.service)));
        }
    }
    names
}

/// How far a file is below the nearest mount or build context of a service.
fn distance(service: &Service, path: &str) -> Option<usize> {
    let mounts = service.volumes.iter().filter(|volume| volume.is_path).filter_map(|volume| volume.source.as_ref());
    let folders =
        mounts.chain(&service.context).map(|folder| if folder == "." { "" } else { folder.trim_start_matches("./") });
    folders.filter_map(|folder| Some(std::path::Path::new(path).strip_prefix(folder).ok()?.components().count())).min()
}

/// The service in whose lines a finding is.
fn service_of<'a>(submission: &'a Submission, finding: &Finding) -> Option<&'a Service> {
    let (file, span) = finding.location()?;
    let above = submission
        .project
        .services
        .iter()
        .filter(|service| service.at.file == file.name && service.at.span.start <= span.start);
    above.max_by_key(|service| service.at.span.start)
}
