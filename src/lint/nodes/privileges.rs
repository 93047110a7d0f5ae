//! Rules for containers with fewer rights than a node needs: dropped capabilities, and a read-only file system.

use crate::Located;
use crate::lab::diagnostic::{Code, Diagnostic};
use crate::lab::localized;
use crate::lab::yaml::Node;
use labrun_compose::member::Member;
use labrun_compose::project::Service;
use labrun_compose::runs::image;
use labrun_compose::spilo;
use labrun_compose::submission::Submission;

pub(crate) fn dropped(submission: &Submission, service: &Service) -> Option<Diagnostic> {
    let list = |key: &str| {
        submission.compose_trees.iter().rev().find_map(|(_, tree)| tree.find(&["services", &service.name, key]))
    };
    let has = |key: &str, name: &str| {
        let mut names = list(key).map(Node::items).unwrap_or_default().iter().filter_map(Node::text);
        names.any(|own| own.to_uppercase().trim_start_matches("CAP_") == name)
    };
    let starts_as_root = match image(&submission.project, service) {
        Some(built) => {
            built.stage.user.as_ref().is_none_or(|(user, _)| user == "root")
                && !service.startup.is_unknown
                && service.startup.may_switch_user()
        }
        None => spilo::launches(service),
    };
    let is_dropped = |name: &&str| has("cap_drop", "ALL") && !has("cap_add", name) && !has("cap_add", "ALL");
    let name =
        ["SETUID", "SETGID"].into_iter().find(is_dropped).filter(|_| starts_as_root && service.user.is_none())?;
    let message = localized!(
        "`{}`, вероятно, не запустится: без {name} root не может стать пользователем postgres",
        "`{}` probably does not start: without {name}, root cannot become the user postgres",
        service.name
    );
    let help = localized!(
        "добавьте `cap_add: [CHOWN, DAC_OVERRIDE, FOWNER, SETGID, SETUID]`",
        "add `cap_add: [CHOWN, DAC_OVERRIDE, FOWNER, SETGID, SETUID]`"
    );
    Some(Diagnostic::warning(Code::CannotStart, message).within(submission, &service.at).advice(help))
}

/// The mounts of a container with `read_only`, which can write nowhere else. `None` for other containers.
pub(crate) fn writable_folders<'a>(
    submission: &'a Submission,
    service: &'a Service,
) -> Option<impl Iterator<Item = &'a str>> {
    let values = move |key| {
        submission.compose_trees.iter().filter_map(move |(_, tree)| tree.find(&["services", &service.name, key]))
    };
    values("read_only").next_back()?.scalar().filter(|text| text == "true" && values("extends").next().is_none())?;
    let in_memory = values("tmpfs").flat_map(|node| node.items().iter().chain([node])).filter_map(Node::text);
    Some(
        in_memory
            .filter_map(|text| text.split(':').next())
            .chain(service.volumes.iter().map(|volume| volume.target.as_str())),
    )
}

/// Reports a read-only container without a folder for the socket of PostgreSQL.
pub(crate) fn read_only(submission: &Submission, member: &Member, service: &Service) -> Option<Diagnostic> {
    let mut folders = writable_folders(submission, service)?;
    let has_folder = folders.any(|folder| folder.starts_with("/run") || folder.starts_with("/var/run"))
        || member.text(&super::resources::parameter(member, "unix_socket_directories")).is_some();
    let message = localized!(
        "`{}`, вероятно, не запустится: с `read_only` PostgreSQL не создаст сокет в /var/run/postgresql",
        "`{}` probably does not start: with `read_only`, PostgreSQL cannot create its socket in /var/run/postgresql",
        service.name
    );
    let help = localized!(
        "добавьте `tmpfs: [/var/run/postgresql, /tmp]` и задайте `pgpass: /tmp/pgpass`",
        "add `tmpfs: [/var/run/postgresql, /tmp]`, and set `pgpass: /tmp/pgpass`"
    );
    (!has_folder).then(|| Diagnostic::warning(Code::CannotStart, message).within(submission, &service.at).advice(help))
}

#[cfg(test)]
mod tests {
    use crate::tests::cases::{COMPOSE, DOCKERFILE, SCRIPT, reports};

    #[test]
    fn root_needs_capabilities_to_change_the_user() {
        let start = ("start.sh", "", "#!/bin/sh\nexec gosu postgres patroni /etc/patroni.yml\n");
        let check = |keys| {
            let edits = [SCRIPT[0], SCRIPT[1], start, (DOCKERFILE, "USER postgres\n", ""), (COMPOSE, "build: .", keys)];
            reports(&edits, "root cannot become")
        };
        assert!(check("build: .\n    cap_drop: [ALL]"));
        assert!(!check("build: .\n    cap_drop: [ALL]\n    cap_add: [SETUID, CAP_SETGID]"));
    }
}
