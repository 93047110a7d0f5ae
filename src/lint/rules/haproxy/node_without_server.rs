use std::collections::HashSet;

use labrun_compose::member::Member;
use labrun_compose::project::is_open;
use labrun_compose::routing;
use labrun_lab::diagnostic::Code;
use labrun_lab::yaml::Node;

use crate::context::Context;
use crate::finding::Problem;
use crate::routes::Route;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::settings::{citus_group, cluster_name, has_standby, is_barred};
use labrun_lab::text;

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
            && !is_barred(member)
            && !member.tree.find(&["tags", "nofailover"]).and_then(Node::text).is_some_and(is_open)
    };
    let missing = |member: &&Member| {
        let service = member.service.as_ref().filter(|service| !service.names().any(|name| hosts.contains(name)))?;
        let owner = service.network_mode.as_deref().and_then(|mode| context.service_at(mode.strip_prefix("service:")?));
        if owner.is_some_and(|owner| owner.names().any(|name| hosts.contains(name))) {
            return None;
        }
        let message = text!("в `{}` нет сервера для `{}`", "`{}` has no server for `{}`", pool.name, service.name);
        let help = text!(
            "когда `{0}` станет лидером, клиенты не смогут к нему подключиться; добавьте `server {0} {0}:{1} check port {2}`",
            "clients cannot reach `{0}` when it becomes the leader; add `server {0} {0}:{1} check port {2}`",
            service.name,
            member.sql_port(),
            member.rest_port()
        );
        Some(Problem::new(message).on(&route.haproxy.file, pool.span.clone()).advice(help))
    };
    context.nodes.iter().filter(may_lead).filter_map(missing).collect()
}
