//! The step `sql`.

use super::ModelQuery;
use super::prelude::*;
use crate::pooler;
use crate::topology::{Node, Topology};
use crate::{Text, damage, text};

/// Run SQL.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SqlStep {
    /// Where to run it: a role, a node, `proxy`, `proxy:NAME` for another entry point of HAProxy, or `pooler:admin` for the
    /// console of PgBouncer.
    pub on: String,
    /// The statement or statements; a template. Only a step with `file` or `await` has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub run: Option<String>,
    /// Instead of `run`: one of the files in `submission`, which runs as with `psql -f`; a template that can use `params` and
    /// `vars`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub file: Option<String>,
    /// Whether statements of the `file` may fail without failing the step [default: false].
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub allow_errors: bool,
    /// Whether a statement of the `file` can also end without a semicolon, where the next one begins on a new line
    /// [default: false].
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub allow_missing_semicolons: bool,
    /// Whether the `file` can have numbers, headings and Markdown between its statements [default: false].
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub allow_text: bool,
    /// A query whose rows one of the queries in the `file` must return. Its other statements may fail.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub model: Option<Box<ModelQuery>>,
    /// The database; a template [default: that of the `session`, or `postgres`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub database: Option<String>,
    /// The user who logs in; a template. A step with `file` must name one [default: that of the `session`, or the superuser].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// The user's password; a template [default: none, except for the superuser and the replication user].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub password: Option<String>,
    /// The SQLSTATE with which PostgreSQL must reject the statement (such as `25006`).
    #[serde(default)]
    pub expect_error: Option<String>,
    /// The number of sessions. They run the statement one after another, and the result contains the rows of all of
    /// them.
    #[serde(default)]
    pub sessions: Option<u32>,
    /// The name of a session that stays open until the end of the check. Steps with the same name use the same session, so
    /// that settings, locks and transactions remain [default: a new session for each step].
    #[serde(default)]
    pub session: Option<String>,
    /// Whether it runs only once, even if it fails. `within` is then only its time limit [default: false].
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub once: bool,
    /// The statement must wait for another session. The step passes when the server says so, and the statement keeps
    /// waiting in its `session`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub blocks: bool,
    /// Instead of `run`: get the result or the error of the statement that `blocks` has left in this `session`.
    #[serde(default, rename = "await", skip_serializing_if = "std::ops::Not::not")]
    pub awaits: bool,
}

impl SqlStep {
    fn mistakes_about_file(&self) -> Vec<Mistake> {
        let mut found = Vec::new();
        for (key, is_set) in [
            ("model", self.model.is_some()),
            ("allow_missing_semicolons", self.allow_missing_semicolons),
            ("allow_text", self.allow_text),
        ] {
            if is_set && self.file.is_none() {
                let message = text!("с `{key}` нужен `file`", "`{key}` requires a `file`");
                found.push(
                    Mistake::new(Code::MissingKey, &[key], message, text!("уберите `{key}`", "remove `{key}`"))
                        .at_key(),
                );
            }
        }

        // Also in a `session`: if the file ends its connection, the next step opens a new one.
        if self.file.is_some() && self.user.is_none() {
            let message = text!(
                "с `file` нужен `user`: иначе файл студента выполнил бы суперпользователь, который может менять любые данные и запускать программы",
                "`file` requires a `user`; otherwise the student's file would run as the superuser, who can change any data and run programs"
            );
            let help = text!(
                "укажите роль с нужными правами или, если так задумано, `user: postgres`",
                "name a role with the rights that the task needs, or write `user: postgres` if you mean that"
            );
            found.push(Mistake::new(Code::FileAsSuperuser, &["file"], message, help));
        }
        found
    }
}

impl Action for SqlStep {
    fn properties(&self) -> Properties {
        Properties {
            targets: &["on"],
            templates: &["run", "file", "database", "user", "password", "model"],
            answer_fields: &["rows", "first", "columns", "queries", "statements", "errors"],
            runs_once: self.once || self.blocks || self.awaits,
            is_long: true,
            ..default()
        }
    }

    fn damage(&self, known: &Known<'_>) -> Vec<Damage> {
        if self.file.is_some() || self.model.is_some() {
            return vec![Damage::Statements];
        }

        let mut all = damage::of_statements(&known.fill(self.run.as_deref().unwrap_or_default()));
        // labrun looks for publications, and drops its tables, only in its own database.
        if self.database.is_some() {
            for damage in all.iter_mut().filter(|damage| **damage == Damage::OwnTables) {
                *damage = Damage::Statements;
            }
        }
        all
    }

    fn preview(&self, fill: Fill<'_>) -> Preview {
        let [statement, database, user] = [&self.run, &self.database, &self.user].map(|text| text.as_deref().map(fill));
        let sessions = self.sessions.unwrap_or(1);
        let summary = {
            let action = match &self.session {
                Some(name) if self.awaits => text!(
                    "ждёт результата запроса в сеансе `{name}`",
                    "waits for the result of the statement in the session `{name}`"
                ),
                Some(name) if self.blocks => text!(
                    "запускает в сеансе `{name}` SQL, который должен ждать другой сеанс",
                    "starts SQL in the session `{name}`, which must wait for another session"
                ),
                Some(name) => text!("выполняет SQL в сеансе `{name}`", "runs SQL in the session `{name}`"),
                None if sessions == 1 => text!("выполняет SQL", "runs SQL"),
                None => text!(
                    "выполняет SQL в {sessions} сеансах, одном за другим",
                    "runs SQL in {sessions} sessions, one after another"
                ),
            };
            let user = user.iter().map(|user| text!("; пользователь `{user}`", "; user `{user}`"));
            let database = database.iter().map(|name| text!("; база `{name}`", "; database `{name}`"));
            [action].into_iter().chain(user).chain(database).collect()
        };
        let mut data = json!({"statement": statement, "sessions": sessions});
        let names = [("session", json!(self.session)), ("database", json!(database)), ("user", json!(user))];
        let more = names.into_iter().chain([("blocks", json!(self.blocks)), ("await", json!(self.awaits))]);
        more.filter(|(_, value)| value.is_string() || *value == true).for_each(|(key, value)| data[key] = value);
        Preview::new(summary, json!({ "sql": data }), statement.or_else(|| self.file.as_deref().map(fill)))
    }

    fn expectations(&self) -> Vec<String> {
        let error = self.expect_error.iter().map(|state| format!("sqlstate == '{state}'"));
        let model = self.model.is_some().then(|| "comparison.matches".to_owned());
        error.chain(self.blocks.then(|| "blocked_by != []".to_owned())).chain(model).collect()
    }

    fn mask(&mut self) {
        self.password = self.password.take().map(|_| MASK.to_owned());
    }

    /// A password that is also the name of a user or a database is an ordinary word.
    fn secrets(&self, fill: Fill<'_>) -> Vec<String> {
        let is_name =
            |word: &str| word == "postgres" || self.user.iter().chain(&self.database).any(|it| fill(it) == word);
        self.password.as_deref().map(fill).into_iter().filter(|password| !is_name(password)).collect()
    }

    fn mistakes_in(&self, topology: &Topology) -> Vec<Mistake> {
        let on = &self.on;
        let is_pooler = match topology.nodes.get(on) {
            Some(node) => matches!(node, Node::Pgbouncer(_)),
            None => on == pooler::ROLE || pooler::is_console(topology, on),
        };
        if self.blocks && is_pooler {
            let message = text!(
                "PgBouncer скрывает процесс сервера, поэтому `blocks` через него доказать нельзя",
                "PgBouncer hides the server's process, so `blocks` cannot be proved through it"
            );
            let help = text!("укажите узел PostgreSQL или его роль", "name a PostgreSQL node or its role");
            return vec![Mistake::new(Code::UnknownTarget, &["on"], message, help)];
        }
        let is_node = topology.nodes.contains_key(on);
        if !is_node || topology.ports_of(on).first().is_some_and(|port| port.name == "sql") {
            return Vec::new();
        }
        let message = text!("узел `{on}` не принимает SQL", "the node `{on}` does not accept SQL");
        let help = text!(
            "укажите узел, первый порт которого называется `sql`, или используйте шаг `exec` или `http`",
            "name a node whose first port is called `sql`, or use an `exec` or `http` step"
        );
        vec![Mistake::new(Code::UnknownTarget, &["on"], message, help)]
    }

    fn mistakes(&self) -> Vec<Mistake> {
        let mut found = Vec::new();
        let mut conflict = |key: &str, other: &str, help: Text| {
            let message =
                text!("`{key}` и `{other}` нельзя указать вместе", "`{key}` and `{other}` cannot be used together");
            found.push(Mistake::new(Code::UnknownValue, &[key], message, help).at_key());
        };
        if self.session.is_some() && self.sessions.is_some() {
            let help = text!(
                "`session` — один сеанс для нескольких шагов, `sessions` — число новых сеансов",
                "`session` is one session for several steps, `sessions` the number of new ones"
            );
            conflict("session", "sessions", help);
        }
        let two_steps = || {
            text!(
                "шаг с `run` и `blocks` запускает запрос; его результат или ошибку получает другой шаг, с `await`",
                "a step with `run` and `blocks` starts the statement; a later one with `await` gets its result or error"
            )
        };
        if self.awaits && (self.blocks || self.run.is_some()) {
            conflict("await", if self.blocks { "blocks" } else { "run" }, two_steps());
        } else if self.blocks && self.expect_error.is_some() {
            conflict("expect_error", "blocks", two_steps());
        }
        if self.file.is_some() && (self.run.is_some() || self.awaits) {
            let help = text!("разделите это на два шага", "use two steps");
            conflict("file", if self.awaits { "await" } else { "run" }, help);
        }
        if self.allow_errors && (self.blocks || self.expect_error.is_some()) {
            let help = text!("уберите `allow_errors`", "remove `allow_errors`");
            conflict("allow_errors", if self.blocks { "blocks" } else { "expect_error" }, help);
        }
        if self.model.is_some() && (self.blocks || self.expect_error.is_some()) {
            conflict(
                "model",
                if self.blocks { "blocks" } else { "expect_error" },
                text!("уберите `model`", "remove `model`"),
            );
        }
        found.extend(self.mistakes_about_file());
        if self.allow_errors && self.file.is_none() {
            let message = text!("с `allow_errors` нужен `file`", "`allow_errors` requires a `file`");
            let help = text!(
                "чтобы допустить ошибку в `run`, проверьте `sqlstate` в условии",
                "to accept an error of `run`, test `sqlstate` in a condition"
            );
            found.push(Mistake::new(Code::MissingKey, &["allow_errors"], message, help).at_key());
        }
        if self.session.is_none() && (self.blocks || self.awaits) {
            let key = if self.blocks { "blocks" } else { "await" };
            let message = text!("с `{key}` нужен `session`", "`{key}` requires a `session`");
            let help = text!(
                "назовите сеанс, в котором ждёт запрос: `session: b`",
                "name the session in which the statement waits: `session: b`"
            );
            found.push(Mistake::new(Code::MissingKey, &[key], message, help).at_key());
        }
        if self.run.is_none() && self.file.is_none() && !self.awaits {
            let help = text!("добавьте запрос или `await: true`", "add the statement, or `await: true`");
            found.push(Mistake::new(Code::MissingKey, &[], text!("не хватает `run`", "missing `run`"), help));
        }
        found
    }
}
