use labrun_compose::member::Member;
use labrun_compose::spilo;
use labrun_compose::store::Store;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::facts;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::settings::has_standby;
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "store-not-configured",
    code: Code::WrongDcs,
    effect: Effect::Start,
    explanation: Explanation {
        en: "A node needs the address of the store (DCS). Without that address, Patroni exits. Spilo, an image that \
             contains Patroni, starts its own etcd instead, so each Spilo node forms a separate cluster.",
        ru: "Узлу нужен адрес хранилища (DCS). Без этого адреса Patroni завершается. Spilo, образ с Patroni, вместо \
             этого запускает собственный etcd, поэтому каждый узел Spilo образует отдельный кластер.",
    },
    example: Example { file: "patroni.yml", wrong: "", right: "etcd3:\n  hosts: store:2379\n", setup: &[] },
    check: |context| context.each_node(check),
};

fn check(context: &Context, member: &Member) -> Option<Problem> {
    of_spilo(context, member).or_else(|| of_patroni(context, member))
}

fn of_spilo(context: &Context, member: &Member) -> Option<Problem> {
    let service = member.service.as_ref().filter(|own| {
        spilo::launches(own) && member.store().is_none() && own.unread_env_files.is_empty() && own.from_shell.is_empty()
    })?;
    if service.environment.keys().any(|name| facts::SPILO_STORES.value.iter().any(|start| name.starts_with(start))) {
        return None;
    }
    let message = text!(
        "у Spilo в `{}` нет адреса DCS, поэтому он запускает свой etcd и образует отдельный кластер",
        "Spilo in `{}` has no address of a DCS, so it starts its own etcd and forms a separate cluster",
        service.name
    );
    let help = text!(
        "задайте `ETCD3_HOSTS` или `ZOOKEEPER_HOSTS`; Spilo не читает ни переменные `PATRONI_*`, ни подключённый файл",
        "set `ETCD3_HOSTS` or `ZOOKEEPER_HOSTS`; Spilo reads neither `PATRONI_*` variables nor a mounted file"
    );
    Some(
        Problem::new(message)
            .within(context, &service.at)
            .advice(help)
            .doubtful_if(context.node_count() < 2 || has_standby(context)),
    )
}

fn of_patroni(context: &Context, member: &Member) -> Option<Problem> {
    let store = member.store();
    let has_addresses = match store {
        None => false,
        Some(Store::Other(_)) => true,
        Some(_) => member.addresses().is_some(),
    };
    if has_addresses || !member.is_whole {
        return None;
    }
    let store = store.or_else(|| context.store().map(|(_, store)| store));
    let has_etcd = store.map_or(context.zookeepers.is_empty(), Store::is_etcd);
    let store = if has_etcd { Store::Etcd } else { Store::Zookeeper };
    let server = context.servers(store).first();
    let example = server.map_or(if has_etcd { "etcd" } else { "zoo" }, |server| server.name.as_str());
    let message = text!("в {} нет адреса DCS", "{} has no address of a DCS", member.file.name);
    let place = member.place(&[store.section(), "hosts"]);
    Some(Problem::new(message).on(&member.file, place).advice(text!(
        "добавьте `{}:`, а под ним с отступом `hosts: ['{example}:{}']`",
        "add `{}:` and below it, indented, `hosts: ['{example}:{}']`",
        store.section(),
        store.port()
    )))
}
