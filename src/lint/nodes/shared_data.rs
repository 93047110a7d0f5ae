//! Rules for servers that have the same data directory.

use std::collections::HashMap;

use super::data::{HOME, PATH};
use super::plain;
use crate::Located;
use crate::lab::diagnostic::{Code, Diagnostic};
use crate::lab::localized;
use labrun_compose::kind::Kind;
use labrun_compose::member::Member;
use labrun_compose::origin::mount;
use labrun_compose::project::{Service, Volume};
use labrun_compose::submission::Submission;

pub(crate) fn judge(submission: &Submission) -> Vec<Diagnostic> {
    // In a swarm, each host has its own volumes.
    if submission.surroundings.is_swarm {
        return Vec::new();
    }
    let (mut findings, mut directories, mut users) = (Vec::new(), Vec::new(), HashMap::new());
    for member in &submission.members {
        let Some(service) = &member.service else { continue };
        match member.known(&PATH) {
            Some(data) => directories.push((service, data, true)),
            None => findings.extend(likely_shared(submission, member, service, &mut users)),
        }
    }
    let others = submission
        .project
        .services
        .iter()
        .filter(|service| service.kind == Kind::OtherPostgres && submission.member_of(&service.name).is_none());
    directories.extend(others.filter_map(|service| Some((service, default_data(service)?, false))));
    let mut owners = HashMap::new();
    for (service, data, is_known) in &directories {
        let Some((volume, rest)) = mount(service, data.trim_end_matches('/')) else { continue };
        let Some(source) = &volume.source else { continue };
        if let Some((first, was_known)) = owners.insert((source, rest), (&service.name, is_known))
            // Each node can have its own folder of a volume.
            && !submission.file(&volume.at).text.contains("subpath:")
        {
            let message = localized!(
                "у `{first}` и `{}` один каталог данных",
                "`{first}` and `{}` have the same data directory",
                service.name
            );
            findings.push(shared(submission, volume, message).warning_if(!is_known || !was_known));
        }
    }
    findings
}

fn shared(submission: &Submission, volume: &Volume, message: String) -> Diagnostic {
    let help = localized!("дайте каждому узлу свой том", "give each node its own volume");
    Diagnostic::error(Code::SharedData, message).within(submission, &volume.at).advice(help)
}

/// The data directory of a server that the official image starts without Patroni.
fn default_data(service: &Service) -> Option<String> {
    let may_differ = !service.unread_env_files.is_empty()
        || !service.profiles.is_empty()
        || ["-D", "data_directory", "config"].iter().any(|option| service.startup.mentions(option));
    let major = plain::official(service).filter(|_| !may_differ)?.postgres()?;
    let default = if major < 18 { format!("{HOME}/data") } else { format!("{HOME}/{major}/docker") };
    Some(service.environment.get("PGDATA").cloned().unwrap_or(default))
}

/// Reports nodes whose only volume is the same one, if their data directory is not known.
fn likely_shared<'a>(
    submission: &Submission,
    member: &Member,
    service: &'a Service,
    users: &mut HashMap<&'a str, &'a str>,
) -> Option<Diagnostic> {
    let named: Vec<_> =
        service.volumes.iter().filter(|volume| !volume.is_read_only && !volume.target.contains('.')).collect();
    let [volume] = named[..] else { return None };
    let holds_data = ["/postgresql", "/data", "/pgdata", "/patroni"].iter().any(|end| volume.target.ends_with(end))
        && !volume.target.starts_with("/etc");
    let is_unset = member.text(&PATH).is_none();
    let first =
        users.insert(volume.source.as_deref().filter(|_| holds_data && is_unset && !volume.is_path)?, &service.name)?;
    let message = localized!(
        "у `{first}` и `{}` один том для данных",
        "`{first}` and `{}` have the same volume for their data",
        service.name
    );
    Some(shared(submission, volume, message).warning_if(true))
}
