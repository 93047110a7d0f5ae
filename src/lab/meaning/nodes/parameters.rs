//! Validates the parameters of PostgreSQL on which replication and recovery depend.

use labrun_formats::config::{CrossSite, flag};
use serde_json::Value;

use crate::design::rules::commits;
use crate::design::{SyncMode, never_leads};
use crate::diagnostic::Code;
use crate::kinds::postgres::effective::setting;
use crate::meaning::Meaning;
use crate::model::Topology;
use crate::settings::{self, at};
use crate::text;

impl Meaning<'_> {
    /// Warns of parameters with which a node may not come back after a crash.
    pub(super) fn crash_safety(&mut self, topology: &Topology) {
        let without_fsync = text!(
            "без `fsync` сбой питания может повредить данные; сбои labrun этого не покажут",
            "without `fsync`, a power failure can corrupt the data; labrun's faults cannot show that"
        );
        let without_full_pages = text!(
            "без `full_page_writes` не работает pg_rewind, поэтому прежний лидер может не вернуться в кластер",
            "without `full_page_writes`, pg_rewind does not work, so a former leader may not rejoin"
        );

        for (parameter, message) in [("fsync", without_fsync), ("full_page_writes", without_full_pages)] {
            let turned_off = topology.postgres_nodes().find_map(|(name, node)| {
                let fragment = settings::patroni(&topology.defaults, node);
                let (path, value) = setting(&fragment, "parameters", parameter)?;
                (flag(Some(value)) == Some(false)).then(|| self.setting_of(name, &path))
            });
            if let Some(place) = turned_off {
                self.warning(Code::NotCrashSafe, message, place)
                    .with_help(text!("уберите эту настройку", "remove this setting"));
            }
        }
    }

    /// Warns if a possible leader of a synchronous cluster does not wait for its standby.
    pub(super) fn commits_wait(&mut self, topology: &Topology) {
        for (name, node) in topology.postgres_nodes() {
            let fragment = settings::patroni(&topology.defaults, node);
            let dynamic = at(&fragment, &["bootstrap", "dcs"]).and_then(Value::as_object);
            let is_synchronous = dynamic.is_some_and(|dynamic| SyncMode::written_in(dynamic).is_on());
            let Some((path, value)) = setting(&fragment, "parameters", "synchronous_commit") else { continue };
            if commits::waits_for_standby(value) || !is_synchronous || never_leads(&fragment).is_some() {
                continue;
            }
            let message = text!(
                "режим синхронный, но с таким `synchronous_commit` узел `{name}` подтверждает записи, не дожидаясь реплики",
                "the mode is synchronous, but with this `synchronous_commit`, `{name}` acknowledges writes without waiting for a standby"
            );
            let place = self.setting_of(name, &path);
            self.warning(Code::CommitsDoNotWait, message, place).with_help(commits::make_commits_wait());
            return;
        }
    }

    /// A leader without a site ignores `synchronous_cross_site`, and a standby without one is passed over.
    pub(super) fn sites_are_known(&mut self, topology: &Topology) {
        for (name, node) in topology.postgres_nodes() {
            let fragment = settings::patroni(&topology.defaults, node);
            let dynamic = at(&fragment, &["bootstrap", "dcs"]).and_then(Value::as_object);
            if dynamic.is_some_and(|it| CrossSite::written_in(it) != CrossSite::Any) && !fragment.contains_key("site") {
                let message = text!(
                    "задан `synchronous_cross_site`, а у узла `{name}` нет площадки",
                    "`synchronous_cross_site` is set, but `{name}` has no site"
                );
                let place = self.setting_of(name, &["bootstrap", "dcs", "synchronous_cross_site"]);
                self.error(Code::MissingKey, message, place)
                    .with_help(text!("укажите `zone` у каждого узла PostgreSQL", "give each PostgreSQL node a `zone`"));
                return;
            }
        }
    }
}
