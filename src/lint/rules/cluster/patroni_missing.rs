use labrun_compose::project::Service;
use labrun_compose::{Kind, kind};
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "patroni-missing",
    code: Code::PartMissing,
    effect: Effect::Start,
    explanation: Explanation {
        en: "The project runs PostgreSQL, but no Patroni. labrun's rules and checks for a cluster do not apply to \
             other managers, such as repmgr.",
        ru: "В проекте есть PostgreSQL, но нет Patroni. Правила и проверки labrun для кластера не подходят к другим \
             системам управления, например к repmgr.",
    },
    example: Example {
        file: "compose.yaml",
        wrong: "image: postgres:15",
        right: "build: .\n    command: patroni /etc/patroni.yml",
        setup: &[("compose.yaml", "PATRONI_", "NODE_"), ("Dockerfile", "", "RUN sed -i s/a/b/ /etc/patroni.yml\n")],
    },
    check: |context| context.once(check),
};

/// Programs that manage a cluster like Patroni does, by a part of the names of their images.
const MANAGERS: [(&str, &str); 4] = [
    ("repmgr", "repmgr"),
    ("stolon", "Stolon"),
    ("auto-failover", "pg_auto_failover"),
    ("auto_failover", "pg_auto_failover"),
];

fn check(context: &Context) -> Option<Problem> {
    context.whole_cluster().filter(|_| context.has_only_plain_servers())?;
    // Patroni can be started by hand in a container that only waits.
    let mut commands = context.project.dockerfiles.iter().flat_map(|built| built.stage.commands());
    if context.lab.is_none() && commands.any(|command| kind::patroni_requirement(command).is_some()) {
        return None;
    }
    let manager = |service: &Service| {
        let image = kind::last_part(service.image.as_deref()?);
        MANAGERS.iter().find(|(part, _)| image.contains(part)).map(|(_, name)| *name)
    };
    let servers = context.services().filter(|service| service.kind == Kind::OtherPostgres);
    let first = servers.clone().min_by_key(|service| manager(service).is_none())?;
    let message = match manager(first) {
        Some(name) => text!(
            "кластером PostgreSQL управляет {name}, а не Patroni",
            "{name} manages this PostgreSQL cluster, not Patroni"
        ),
        // Beside a DCS, a script or an unknown image can start Patroni.
        None if !context.dcs().is_empty() && servers.clone().any(|service| service.startup.unknown.is_some()) => {
            return None;
        }
        None => text!("`{}` — PostgreSQL без Patroni", "`{}` runs PostgreSQL without Patroni", first.name),
    };
    let help =
        text!("настройки кластера labrun проверяет только для Patroni", "labrun only checks clusters with Patroni");

    Some(Problem::new(message).within(context, &first.at).advice(help).doubtful_if(context.may_be_extended()))
}
