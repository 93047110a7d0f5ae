use std::collections::HashSet;

use labrun_compose::member::Member;
use labrun_compose::routing;
use labrun_lab::design::rules::proxy::ProxyMistake;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::routes::Route;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::settings::{citus_group, cluster_name, has_standby, tags};

pub(crate) const RULE: Rule = Rule {
    name: "node-without-server",
    code: Code::WrongServer,
    effect: Effect::Routing,
    explanation: Explanation {
        en: "Any node can become the leader, so HAProxy's section for writes needs a `server` line for each node. If \
             a node's line is missing, you notice the mistake only when that node becomes the leader.",
        ru: "Лидером может стать любой узел, поэтому в разделе HAProxy для записи нужна строка `server` для каждого \
             узла. Если строки для узла нет, ошибка станет заметна, только когда этот узел станет лидером.",
    },
    example: Example {
        file: "haproxy.cfg",
        wrong: "",
        right: "    server second second:5432 check port 8008\n",
        setup: &[],
    },
    check: |context| context.each_route(check),
};

fn check(context: &Context, route: &Route) -> Vec<Problem> {
    let pool = route.pool;
    // A server with an unknown host may be the missing node, and a standby cluster can have the same scope.
    if !route.is_for_writes
        || pool.servers.iter().any(|server| context.service_at(&server.host).is_none())
        || has_standby(context)
    {
        return Vec::new();
    }
    let hosts: HashSet<_> = pool.servers.iter().map(|server| &server.host).collect();
    let cluster = |member: &Member| (cluster_name(member), citus_group(member));
    let served = pool.servers.iter().find_map(|server| routing::member(context, server)).map(cluster);
    let may_lead = |member: &&&Member| {
        member.known(&["scope"]).is_some()
            && Some(cluster(member)) == served
            && tags(member).is_some_and(|tags| tags.never_leads.is_none())
    };
    let missing = |member: &&Member| {
        let service = member.service.as_ref().filter(|service| !service.names().any(|name| hosts.contains(name)))?;
        let owner = service.network_mode.as_deref().and_then(|mode| context.service_at(mode.strip_prefix("service:")?));
        if owner.is_some_and(|owner| owner.names().any(|name| hosts.contains(name))) {
            return None;
        }
        let mistake = ProxyMistake::NoServer { node: service.name.clone() };
        Some(route.problem(mistake.reason(), &mistake, Some(member)))
    };
    context.nodes.iter().filter(may_lead).filter_map(missing).collect()
}
