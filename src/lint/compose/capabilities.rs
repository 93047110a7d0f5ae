//! A rule for containers that start as root without the capabilities that their entry point uses.

use crate::Located;
use crate::lab::diagnostic::{Code, Diagnostic};
use crate::lab::localized;
use crate::lab::yaml::Node;
use crate::scripts::shell::{commands, keeps_errexit};
use labrun_compose::base::{Base, Product, name_and_tag};
use labrun_compose::project::Service;
use labrun_compose::runs::image;
use labrun_compose::submission::Submission;

/// The most services that are looked at.
const MAX_JUDGED: usize = 100;
/// Official images, the command for which their entry point changes the user, and whether it always runs `chown`.
const IMAGES: [(&str, &str, bool); 3] =
    [("postgres", "postgres", false), ("redis", "redis-server", false), ("zookeeper", "zkServer.sh", true)];

pub(crate) fn judge(submission: &Submission) -> Vec<Diagnostic> {
    submission.project.services.iter().take(MAX_JUDGED).filter_map(|service| lacking(submission, service)).collect()
}

/// Whether the start of a container as root changes the user, and whether it must change the owner of a file.
fn needs(submission: &Submission, service: &Service) -> Option<(bool, bool)> {
    let is_root = |user: &str| ["root", "0"].contains(&user.split(':').next().unwrap_or(user));
    let built = image(&submission.project, service);
    let user = service.user.as_ref().or(built.and_then(|built| Some(&built.stage.user.as_ref()?.0)));
    let base = labrun_compose::runs::base_name(&submission.project, service)?;
    let (name, tag) = name_and_tag(base);
    let official = IMAGES.into_iter().find(|(known, ..)| *known == name);
    let has_root = official.is_some() || Base::of(base).is_some_and(|base| base.product != Product::Haproxy);
    user.map_or(has_root, |user| is_root(user)).then_some(())?;
    if let Some((_, program, chowns)) = official
        && service.entrypoint.is_none()
        && built.is_none_or(|built| built.stage.entrypoint.is_empty() && !built.stage.mentions("entrypoint"))
        && service.command.first().is_none_or(|first| first == program || first.starts_with('-'))
    {
        // Later images of Redis can stay root.
        return (name != "redis" || tag.starts_with(['5', '6', '7'])).then_some((true, chowns));
    }
    let lines = || {
        let fatal = service.startup.lines().iter().filter(|line| !line.contains("||"));
        fatal.map(|line| line.split_once("sh -c ").map_or(line.as_str(), |(_, inner)| inner))
    };
    let switches = |words: Vec<&str>| words.first().is_some_and(|first| ["gosu", "su-exec"].contains(first));
    let chowns = |words: Vec<&str>| {
        let owner = words.iter().skip(1).find(|word| !word.starts_with('-'));
        words.first() == Some(&"chown") && owner.is_some_and(|owner| !is_root(owner) && !owner.contains('$'))
    };
    let stops = keeps_errexit(&service.startup.lines().join("\n"));
    Some((
        lines().any(|line| commands(line).any(switches)),
        lines().any(|line| (stops || line.contains("&&")) && commands(line).any(chowns)),
    ))
}

fn lacking(submission: &Submission, service: &Service) -> Option<Diagnostic> {
    // Compose joins the lists of several files.
    let values = |key: &'static str| {
        submission.compose_trees.iter().filter_map(move |(_, tree)| tree.find(&["services", &service.name, key]))
    };
    let has = |key, name: &str| {
        let mut names = values(key).flat_map(Node::items).filter_map(Node::text);
        names.any(|own| {
            own.contains('$') && key == "cap_add"
                || [name, "ALL"].contains(&own.to_uppercase().trim_start_matches("CAP_"))
        })
    };
    values("cap_drop").next_back().filter(|list| !list.items().is_empty())?;
    let is_unknown = values("privileged").chain(values("extends")).next().is_some();
    let (switches, chowns) = needs(submission, service).filter(|_| !is_unknown)?;
    let needed = [("SETUID", switches), ("SETGID", switches), ("CHOWN", chowns)];
    let (name, _) = needed.into_iter().find(|(name, is)| *is && has("cap_drop", name) && !has("cap_add", name))?;
    let message = localized!(
        "`{}`, вероятно, не запустится: его скрипту запуска нужна привилегия {name}, а `cap_drop` её отнимает",
        "`{}` probably does not start: its start script needs the capability {name}, which `cap_drop` removes",
        service.name
    );
    let help = localized!(
        "добавьте `cap_add: [CHOWN, DAC_OVERRIDE, FOWNER, SETGID, SETUID]`",
        "add `cap_add: [CHOWN, DAC_OVERRIDE, FOWNER, SETGID, SETUID]`"
    );
    // The rules for nodes report a change of the user.
    let is_reported = name != "CHOWN" && submission.member_of(&service.name).is_some();
    (!is_reported).then(|| Diagnostic::warning(Code::CannotStart, message).within(submission, &service.at).advice(help))
}

#[cfg(test)]
mod tests {
    use crate::tests::cases::{COMPOSE, reports};

    #[test]
    fn an_entry_point_needs_its_capabilities() {
        for (keys, expected) in [
            ("image: postgres:16-alpine, cap_drop: [ALL]", true),
            ("image: redis:7, command: redis-server --save 1 1, cap_drop: [cap_setgid]", true),
            ("image: zookeeper:3.9, cap_drop: [ALL], cap_add: [SETUID, SETGID]", true),
            ("image: debian:12, command: sh -c 'chown 999 /data && sleep 1', cap_drop: [ALL]", true),
            ("image: postgres:16, command: sh -c 'exec gosu postgres psql', cap_drop: [ALL]", true),
            ("image: debian:12, command: sh -c 'chown 999 /data; sleep 1', cap_drop: [ALL]", false),
            ("image: postgres:16, cap_drop: [ALL], cap_add: [SETUID, CAP_SETGID]", false),
            ("image: postgres:16, cap_drop: [ALL], user: postgres", false),
            ("image: postgres:16, cap_drop: [ALL], command: psql", false),
            ("image: postgres:16, cap_drop: [NET_RAW]", false),
            ("image: redis:8, cap_drop: [ALL]", false),
        ] {
            let service = format!("  other: {{{keys}}}\n  proxy:\n").leak();
            assert_eq!(reports(&[(COMPOSE, "  proxy:\n", service)], "needs the capability"), expected, "{keys}");
        }
    }
}
