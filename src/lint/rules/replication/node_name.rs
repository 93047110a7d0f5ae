use std::collections::HashMap;

use labrun_compose::member::Member;
use labrun_lab::design::rules::names::name_each_node;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::settings::{citus_group, cluster_name};
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "node-name",
    code: Code::SameMember,
    effect: Effect::Start,
    explanation: Explanation {
        en: "Each node needs a name of its own in the cluster. A node does not start if a running node already has \
             the same name.",
        ru: "Каждому узлу нужно своё имя в кластере. Узел не запускается, если то же имя уже есть у работающего узла.",
    },
    example: Example { file: "compose.yaml", wrong: "PATRONI_NAME: first", right: "PATRONI_NAME: second", setup: &[] },
    check,
};

fn check(context: &Context) -> Vec<Problem> {
    let mut seen = HashMap::new();
    let wrong = |member: &&Member| {
        let (path, source) =
            (member.name_path(), member.service.as_ref().map_or(&member.file.name, |service| &service.name));
        let message = if member.lacks(path) {
            text!("у `{source}` нет имени узла `name`", "`{source}` has no `name` for its node")
        } else {
            let name = member.known(path).or_else(|| literal_name(member))?;
            let twin = seen.insert((cluster_name(member), citus_group(member), name.clone()), source.clone())?;
            text!(
                "у `{twin}` и `{source}` одно имя в кластере: `{name}`",
                "`{twin}` and `{source}` have the same member name `{name}`"
            )
        };
        Some(Problem::new(message).on_setting(context, member, path).advice(name_each_node()))
    };
    context.nodes.iter().filter_map(wrong).chain(context.copied_service.clone()).collect()
}

/// A name with a variable that nothing replaces.
fn literal_name(member: &Member) -> Option<String> {
    member.service.as_ref().filter(|service| member.has_file && member.is_whole && !service.startup.fills_variables)?;
    member.setting(&["name"])?.span.and(member.tree.get("name")?.scalar())
}
