//! Validates the fragments of Patroni's YAML: keys that labrun sets itself, misplaced keys, required keys, and timing.

use indexmap::IndexMap;
use serde_json::{Map, Value};

use crate::design::rules::lease::Lease;
use crate::diagnostic::{Code, listed};
use crate::meaning::Meaning;
use crate::model::{CheckFile, DcsKind, NetworkKind, Node, Step, StepAction, Topology};
use crate::patroni_keys::{ADDRESSES, OWN, SECTIONS, advice, is_of_another_cluster, node_and_port, without_effect};
use crate::settings::{self, at};
use crate::text;

/// The path of a fragment in the lab.
type At<'a> = &'a [&'a str];

impl Meaning<'_> {
    pub(crate) fn patroni(&mut self, topology: &Topology) {
        let dcs = topology.dcs().unwrap_or(DcsKind::Zookeeper);
        self.fragment(&topology.defaults.postgres.patroni, &["topology", "defaults", "postgres", "patroni"], dcs);
        let mut judged = false;
        for (name, node) in &topology.nodes {
            let Node::Postgres(node) = node else { continue };
            self.fragment(&node.patroni, &["topology", "nodes", name, "patroni"], dcs);
            let merged = settings::patroni(&topology.defaults, node);
            self.addresses(topology, name, &merged);
            // Check settings of the whole cluster only once, or where a node overrides them.
            let dcs = ["topology", "nodes", name, "patroni", "bootstrap", "dcs"];
            if !judged || self.tree.find(&dcs).is_some() {
                self.timing(topology, name, &merged);
                judged = true;
            }
        }
        self.required(topology);
        self.commits_wait(topology);
        self.sites_are_known(topology);
        self.crash_safety(topology);
    }

    /// Checks a fragment as written, in a lab with this DCS.
    fn fragment(&mut self, fragment: &Map<String, Value>, place: At<'_>, dcs: DcsKind) {
        for path in OWN {
            let keys: Vec<&str> = path.split('.').collect();
            if at(fragment, &keys).is_some() {
                let span = self.key(&[place, &keys].concat());
                self.error(Code::OwnSetting, text!("labrun задаёт `{path}` сам", "labrun sets `{path}` itself"), span)
                    .with_help(text!(
                        "значение зависит от того, где работает узел; уберите эту настройку (имя узла в кластере \
                         задаётся ключом `member`)",
                        "it depends on the backend; remove it (set a member's name with `member` of its node)"
                    ));
            }
        }
        for known in SECTIONS.iter().filter(|known| !known.path.is_empty()) {
            let keys: Vec<&str> = known.path.split('.').collect();
            if let Some(value) = at(fragment, &keys).filter(|value| !value.is_object()) {
                let span = self.value(&[place, &keys].concat());
                let message = match value.is_null() {
                    true => text!(
                        "`{}` должен быть набором ключей, а он пуст",
                        "`{}` must be a mapping, but it is empty",
                        known.path
                    ),
                    false => text!(
                        "`{}` должен быть набором ключей, а не отдельным значением",
                        "`{}` must be a mapping, but it is another value",
                        known.path
                    ),
                };
                self.error(Code::WrongType, message, span);
            }
        }
        let is_store =
            |key: &str| is_of_another_cluster("", key) || DcsKind::ALL.iter().any(|dcs| dcs.section() == key);
        for key in fragment.keys().filter(|key| *key != dcs.section() && is_store(key)) {
            let span = self.key(&[place, &[key.as_str()]].concat());
            let (store, own) = (dcs.name(), dcs.section());
            let text = text!(
                "`{key}` не поддерживается: в этой лабораторной один кластер, который хранит своё состояние в {store}",
                "`{key}` is not supported: this lab has one cluster, which keeps its state in {store}"
            );
            self.error(Code::OwnSetting, text, span).with_help(text!(
                "уберите этот раздел: labrun сам создаёт раздел `{own}` по узлам лабораторной",
                "remove it; labrun creates the section `{own}` from the lab's nodes"
            ));
        }
        // Only a warning: Patroni starts nevertheless, and a lab can show this mistake. The report of a run notes it.
        for (path, key) in without_effect(fragment) {
            let keys: Vec<&str> = path.split('.').filter(|key| !key.is_empty()).collect();
            let span = self.key(&[place, &keys, &[key]].concat());
            let shown = if path.is_empty() {
                text!("на верхнем уровне", "at the top level")
            } else {
                text!("в `{path}`", "under `{path}`")
            };
            self.warning(
                Code::Misplaced,
                text!("Patroni не учитывает `{key}` {shown}", "Patroni does not read `{key}` {shown}"),
                span,
            )
            .with_help(advice(path, key, crate::model::AgentKind::Labrun));
        }
    }

    /// Checks the keys that every member's complete configuration must have. What is missing is reported once for all
    /// nodes that miss it.
    fn required(&mut self, topology: &Topology) {
        let mut missing: IndexMap<Vec<String>, Vec<&str>> = IndexMap::new();
        let (mut members, mut can_begin) = (0, false);
        for (name, node) in &topology.nodes {
            let Node::Postgres(node) = node else { continue };
            members += 1;
            let merged = settings::patroni(&topology.defaults, node);
            can_begin |= merged.contains_key("bootstrap");
            let missed = self.missing(name, &merged);
            if !missed.is_empty() {
                missing.entry(missed).or_default().push(name);
            }
        }
        if members > 0 && !can_begin {
            let place = self.key(&["topology", "defaults", "postgres", "patroni"]);
            self.error(
                Code::MissingKey,
                text!(
                    "в настройках Patroni нет `bootstrap`, поэтому ни один узел не создаст кластер",
                    "the Patroni settings have no `bootstrap`, so no node creates the cluster"
                ),
                place,
            )
            .with_help(text!(
                "для синхронного кластера добавьте `preset: ha` в `topology`; для асинхронного, как по умолчанию в Patroni, \
                 добавьте `bootstrap: {{}}` в `topology.defaults.postgres.patroni`",
                "for a synchronous cluster, add `preset: ha` to `topology`; for Patroni's asynchronous defaults, \
                 add `bootstrap: {{}}` to `topology.defaults.postgres.patroni`"
            ));
        }
        for (paths, nodes) in missing {
            let paths = listed(paths.iter().map(String::as_str));
            let (place, what) = match nodes.as_slice() {
                all if all.len() == members => (
                    self.key(&["topology", "defaults", "postgres", "patroni"]),
                    text!("в настройках Patroni", "the Patroni settings have"),
                ),
                [one] => (self.key(&["topology", "nodes", one]), text!("у `{one}`", "`{one}` has")),
                some => (
                    self.key(&["topology", "nodes", some[0]]),
                    text!("у узлов {}", "{} have", listed(some.iter().copied())),
                ),
            };
            self.error(Code::MissingKey, text!("{what} нет {paths}", "{what} no {paths}"), place).with_help(text!(
                "задайте это в `topology.defaults.postgres.patroni`: эти настройки действуют на всех узлах",
                "set it in `topology.defaults.postgres.patroni`, which applies to all nodes"
            ));
        }
    }

    /// The required settings that a node does not have. Values that are not valid are reported.
    fn missing(&mut self, name: &str, merged: &Map<String, Value>) -> Vec<String> {
        let mut missing = Vec::new();
        match merged.get("scope") {
            None => missing.push("scope".to_owned()),
            Some(scope) if scope.as_str().is_none_or(|scope| scope.is_empty() || scope.contains('/')) => {
                let span = self.setting_of(name, &["scope"]);
                self.error(
                    Code::WrongType,
                    text!(
                        "`scope` должен быть непустой строкой без `/`",
                        "`scope` must be a string that is not empty and has no `/`"
                    ),
                    span,
                )
                .with_help(text!("это имя кластера", "it is the name of the cluster"));
            }
            Some(_) => {}
        }
        for user in ["superuser", "replication"] {
            for key in ["username", "password"] {
                let path = ["postgresql", "authentication", user, key];
                match at(merged, &path) {
                    None => missing.push(path.join(".")),
                    Some(value) if value.as_str().is_none_or(str::is_empty) => {
                        let span = self.setting_of(name, &path);
                        self.error(
                            Code::WrongType,
                            text!("`{key}` должен быть непустой строкой", "`{key}` must be a string that is not empty"),
                            span,
                        )
                        .with_help(text!("возьмите значение в кавычки", "put it in quotes"));
                    }
                    Some(_) => {}
                }
            }
        }
        missing
    }

    /// Checks addresses that the lab sets itself. A wrong one is only a warning, because a lab can show a mistake.
    fn addresses(&mut self, topology: &Topology, name: &str, merged: &Map<String, Value>) {
        let dcs = topology.dcs().unwrap_or(DcsKind::Zookeeper);
        for (path, port) in ADDRESSES {
            let keys: Vec<&str> = path.split('.').collect();
            let Some(value) = at(merged, &keys) else { continue };
            let span = self.setting_of(name, &keys);
            let is_list = keys[1] == "hosts";
            // The section of another store was already reported.
            if is_list && keys[0] != dcs.section() {
                continue;
            }
            let texts: Option<Vec<&str>> = match value {
                Value::Array(items) if is_list => items.iter().map(Value::as_str).collect(),
                Value::String(text) if !is_list => Some(vec![text]),
                _ => None,
            };
            let read = texts
                .and_then(|texts| texts.into_iter().map(|text| node_and_port(text, port)).collect::<Option<Vec<_>>>());
            let Some(hosts) = read else {
                let form = match is_list {
                    true => text!("список вида `УЗЕЛ:ПОРТ`", "a list of `NODE:PORT`"),
                    false => text!("адрес вида `УЗЕЛ:ПОРТ`", "`NODE:PORT`"),
                };
                self.error(Code::WrongType, text!("в `{path}` нужен {form}", "`{path}` must be {form}"), span)
                    .with_help(text!(
                        "уберите настройку, если не хотите показать ошибку: labrun сам задаёт верное значение",
                        "remove it, unless you want to show a mistake: labrun sets the right value"
                    ));
                continue;
            };
            for (host, given) in hosts {
                let is_right = match topology.nodes.get(host) {
                    Some(node) if node.dcs().is_some() => is_list,
                    _ => !is_list && host == name,
                };
                if !is_right || given != port {
                    let message = match is_list {
                        true => {
                            text!("по адресу `{host}:{given}` нет {}", "{} is not at `{host}:{given}`", dcs.name())
                        }
                        false => {
                            text!("`{host}:{given}` — не адрес узла `{name}`", "`{name}` is not at `{host}:{given}`")
                        }
                    };
                    self.warning(Code::OwnSetting, message, span.clone()).with_help(text!(
                        "уберите `{path}`, если не хотите показать ошибку: labrun сам задаёт верное значение",
                        "remove `{path}`, unless you want to show a mistake: labrun sets the right value"
                    ));
                }
            }
        }
    }

    /// A lab whose nodes have their own network needs rules for connections from other machines.
    pub(crate) fn access_rules(&mut self, topology: &Topology, checks: &[&CheckFile]) {
        let mut steps = checks.iter().flat_map(|check| check.steps.iter().chain(&check.finally));
        let is_network_fault =
            |step: &Step| matches!(&step.action, StepAction::Fault(fault) if fault.kind.is_of_network());
        let needs_rules = topology.network == NetworkKind::Separate
            || settings::has_limited_disks(topology)
            || steps.any(is_network_fault);
        if needs_rules {
            self.require_access_rules(topology);
        }
    }

    pub(crate) fn require_access_rules(&mut self, topology: &Topology) {
        if !settings::has_access_rules(topology) {
            let place = self.key(&["topology", "defaults", "postgres", "patroni"]);
            let message = text!(
                "в настройках Patroni нет `pg_hba`, поэтому PostgreSQL отклоняет подключения с других узлов",
                "the Patroni settings have no `pg_hba`, so PostgreSQL rejects connections from other nodes"
            );
            self.error(Code::MissingKey, message, place).with_help(text!(
                "добавьте `pg_hba: [host all all all md5, host replication all all md5]` в `bootstrap`",
                "add `pg_hba: [host all all all md5, host replication all all md5]` to `bootstrap`"
            ));
        }
    }

    /// Checks the timing of the lease.
    fn timing(&mut self, topology: &Topology, name: &str, merged: &Map<String, Value>) {
        let mut seconds = [None; 3];
        for (key, value) in Lease::KEYS.into_iter().zip(&mut seconds) {
            let Some(given) = at(merged, &["bootstrap", "dcs", key]) else { continue };
            let Some(given) = given.as_i64() else {
                let message =
                    text!("`{key}` должен быть целым числом секунд", "`{key}` must be a whole number of seconds");
                self.error(Code::WrongType, message, self.dcs(name, key));
                return;
            };
            *value = Some(given.max(0).unsigned_abs());
        }

        let lease = Lease::written(seconds);
        for (key, defect) in lease.defects() {
            self.warning(Code::Timing, defect.reason, self.dcs(name, key)).with_help(defect.remedy);
        }
        self.session_limit(topology, name, lease.effective().ttl.cast_signed());
    }

    /// By default, ZooKeeper limits session timeouts to between 2 and 20 ticks (see ZooKeeper's "Administrator's
    /// Guide"). The leases of etcd last at least 1.5 election timeouts.
    fn session_limit(&mut self, topology: &Topology, name: &str, ttl: i64) {
        let ttl_ms = ttl.saturating_mul(1000);
        let problem = topology.nodes.values().find_map(|node| match node {
            Node::Zookeeper(node) => {
                let settings = node.effective(&topology.defaults);
                let tick = i64::from(settings.tick_time.unwrap_or_default());
                let most = settings.max_session_timeout.map_or(tick * 20, i64::from);
                (ttl_ms > most).then(|| {
                    (
                        text!(
                            "`ttl: {ttl}` больше максимального таймаута сессии ZooKeeper: {most} мс",
                            "`ttl: {ttl}` is longer than ZooKeeper's maximum session timeout of {most} ms"
                        ),
                        text!(
                            "аренда истекала бы раньше, чем через `ttl`; увеличьте `maxSessionTimeout` или уменьшите `ttl`",
                            "the lease would expire earlier than `ttl`; increase `maxSessionTimeout` or reduce `ttl`"
                        ),
                    )
                })
            }
            Node::Etcd(node) => {
                let settings = node.effective(&topology.defaults);
                let least = i64::from(settings.election_timeout.unwrap_or_default()) * 3 / 2;
                (ttl_ms < least).then(|| {
                    (
                        text!(
                            "`ttl: {ttl}` меньше минимальной аренды etcd: {least} мс",
                            "`ttl: {ttl}` is shorter than etcd's minimum lease of {least} ms"
                        ),
                        text!(
                            "аренда истекала бы позже, чем через `ttl`; уменьшите `election-timeout` или увеличьте `ttl`",
                            "the lease would expire later than `ttl`; reduce `election-timeout` or increase `ttl`"
                        ),
                    )
                })
            }
            _ => None,
        });
        if let Some((message, help)) = problem {
            let span = self.dcs(name, "ttl");
            self.warning(Code::Timing, message, span).with_help(help);
        }
    }

    /// The location of a dynamic setting.
    fn dcs(&self, name: &str, key: &str) -> std::ops::Range<usize> {
        self.setting_of(name, &["bootstrap", "dcs", key])
    }

    /// The location of a setting: at the node or in the defaults.
    pub(crate) fn setting_of(&self, name: &str, path: &[&str]) -> std::ops::Range<usize> {
        let own = [&["topology", "nodes", name, "patroni"], path].concat();
        match self.tree.find(&own) {
            Some(_) => self.value(&own),
            None => self.value(&[&["topology", "defaults", "postgres", "patroni"], path].concat()),
        }
    }
}
