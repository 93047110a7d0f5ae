//! The step `sql`.

use super::prelude::*;

/// Run SQL.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SqlStep {
    /// Where to run it: a role, a node, `proxy`, `proxy:NAME` for another entry point of HAProxy, or `pooler:admin` for the
    /// console of PgBouncer.
    pub on: String,
    /// The statement or statements; a template.
    pub run: String,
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
}

impl Action for SqlStep {
    fn properties(&self) -> Properties {
        Properties { targets: &["on"], templates: &["run"], runs_once: self.once, is_long: true, ..default() }
    }

    fn result_type() -> Type {
        Type::record([
            field(
                "rows",
                Type::list(Type::list(Type::Any)),
                "the first 1,000 rows; integers are numbers, the rest is text, booleans are `t` and `f`",
            ),
            field("columns", Type::list(Type::Text), "the names of the columns"),
            field("count", Type::Number, "the number of all rows"),
            or_none("first", Type::Any, "the first value of the first row"),
            field("node", Type::Text, "the node where it ran"),
            or_none("sqlstate", Type::Text, "the SQLSTATE, if PostgreSQL rejected the statement"),
            or_none("error", Type::Text, "the error, if there was one"),
            partial(),
        ])
    }

    fn preview(&self, fill: Fill<'_>) -> Preview {
        let (statement, sessions) = (fill(&self.run), self.sessions.unwrap_or(1));
        let summary = || match sessions {
            1 => localized!("выполняет SQL", "runs SQL"),
            _ => localized!(
                "выполняет SQL в {sessions} сеансах, одном за другим",
                "runs SQL in {sessions} sessions, one after another"
            ),
        };
        Preview::new(summary, json!({"sql": {"statement": statement, "sessions": sessions}}), Some(statement))
    }

    fn expectations(&self) -> Vec<String> {
        self.expect_error.iter().map(|state| format!("sqlstate == '{state}'")).collect()
    }

    fn mistakes_in(&self, topology: &crate::model::Topology) -> Vec<Mistake> {
        let on = &self.on;
        let is_node = topology.nodes.contains_key(on);
        if !is_node || topology.ports_of(on).first().is_some_and(|port| port.name == "sql") {
            return Vec::new();
        }
        let message = localized!("узел `{on}` не принимает SQL", "the node `{on}` does not accept SQL");
        let help = localized!(
            "укажите узел, первый порт которого называется `sql`, или используйте шаг `exec` или `http`",
            "name a node whose first port is called `sql`, or use an `exec` or `http` step"
        );
        vec![Mistake::new(Code::UnknownTarget, &["on"], message, help)]
    }

    fn mistakes(&self) -> Vec<Mistake> {
        if self.session.is_none() || self.sessions.is_none() {
            return Vec::new();
        }
        let message = localized!(
            "`session` и `sessions` нельзя указать вместе",
            "`session` and `sessions` cannot be used together"
        );
        let help = localized!(
            "`session` — один сеанс для нескольких шагов, `sessions` — число новых сеансов",
            "`session` is one session for several steps, `sessions` the number of new ones"
        );
        vec![Mistake::new(Code::UnknownValue, &["session"], message, help).at_key()]
    }
}
