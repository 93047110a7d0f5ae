use std::collections::HashMap;

use labrun_compose::files::is_yaml;
use labrun_compose::member::Member;
use labrun_compose::project::is_open;
use labrun_compose::routing;
use labrun_yaml::diagnostic::{Code, typo};

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::settings::{cluster_name, has_standby};
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "different-scopes",
    code: Code::OtherScope,
    effect: Effect::Replication,
    explanation: Explanation {
        en: "Nodes find each other by `scope` and `namespace`. If two nodes differ in either setting, each node \
             becomes the leader of its own cluster, and both nodes accept writes.",
        ru: "Узлы находят друг друга по `scope` и `namespace`. Если у двух узлов различается хотя бы одна из этих \
             настроек, каждый узел становится лидером своего кластера, и оба узла принимают записи.",
    },
    example: Example {
        file: "compose.yaml",
        wrong: "      PATRONI_SCOPE: shop2\n",
        right: "      PATRONI_SCOPE: shop\n",
        setup: &[("compose.yaml", "NAME: second\n", "NAME: second\n      PATRONI_SCOPE: shop\n")],
    },
    check: |context| context.once(check),
};

fn check(context: &Context) -> Option<Problem> {
    let namespace = |member: &Member| cluster_name(member).namespace;
    let has_namespace = context.members.iter().any(|member| namespace(member) != "service");
    let is_known = |member: &&Member| {
        let is_open = |path: &[&str]| member.text(path).is_some_and(|text| is_open(&text));
        // A file that is missing or was not read can set the namespace.
        let mounts_file = member.service.iter().flat_map(|own| &own.volumes).any(|one| is_yaml(&one.target));
        let may_have_other = has_namespace && mounts_file && !member.has_file && member.text(&["namespace"]).is_none();
        !may_have_other && !is_open(&["namespace"]) && member.known(&["scope"]).is_some()
    };
    let members: Vec<&Member> = context.nodes.iter().copied().filter(is_known).collect();
    let mut sizes = HashMap::<_, usize>::new();
    members.iter().for_each(|member| {
        *sizes.entry(cluster_name(member)).or_default() += member.service.as_ref().map_or(1, |service| service.replicas)
    });
    // Several clusters are intended if each has several nodes, or one follows another.
    let has_standby = has_standby(context);
    let other = *members.iter().rev().find(|member| sizes[&cluster_name(member)] == 1 && !has_standby)?;
    let first = *members.iter().find(|member| cluster_name(member) != cluster_name(other))?;
    // Each cluster can have a separate pool, and be scaled at the start.
    let pools = context.proxies.iter().flat_map(|(haproxy, _)| &haproxy.pools);
    let is_other = |host: &str| other.service.as_ref().is_some_and(|service| service.names().any(|name| name == host));
    let has_own_pool = pools
        .clone()
        .any(|pool| routing::leads_to_leader(pool) && pool.servers.iter().all(|server| is_other(&server.host)));
    let is_in_pool = pools.flat_map(|pool| &pool.servers).any(|server| is_other(&server.host));
    // A single node beside a whole cluster can be the target of an upgrade.
    let ours = cluster_name(first);
    let theirs = cluster_name(other);
    let is_beside = sizes[&ours] > 1
        && !is_in_pool
        && ours.namespace == theirs.namespace
        && typo(theirs.scope.as_deref()?, ours.scope.as_deref()).is_none();
    if has_own_pool || is_beside {
        return None;
    }
    // Without a proxy for both, two single nodes can be shards, or the two ends of a logical replication.
    let may_be_meant = sizes[&ours] == 1 && other.service.is_some() && !is_in_pool;
    let difference = theirs.difference(&ours)?;
    let path = [difference.key];
    let message = text!(
        "два кластера: здесь `{}`, а `{}` — в {}",
        "two clusters: `{}` here, `{}` in {}",
        difference.own,
        difference.other,
        first.source(&path)
    );
    let (file, span) = context.place_of_setting(other, &path);
    Some(
        Problem::new(message)
            .doubtful_if(may_be_meant)
            .at(file, span, text!("другое имя кластера", "a different cluster name"))
            .advice(difference.remedy()),
    )
}
