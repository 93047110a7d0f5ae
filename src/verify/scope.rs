//! The names that expressions in a check can use.
//!
//! | name | value |
//! | --- | --- |
//! | `vars.NAME` | the lab's values |
//! | `params.NAME` | the check's parameters |
//! | `checks.ID.NAME` | a value captured by an earlier check |
//! | `run.id`, `run.random` | the run's id, and a word that is new in each run |
//! | `nodes.NAME` | a node's address and folders; a captured value named `nodes` hides it |
//! | `workload.NAME.PATH.acked` (`.rejected`, `.indeterminate`, `.acked_after_fault`) | the counts of a workload so far |
//! | `NAME` | a value captured by an earlier step of this check |
//! | `result.FIELD`, and `FIELD` by itself | this step's result; it hides a captured value with the same name |

use indexmap::IndexMap;
use serde_json::{Map, Value, json};

use labrun_lab::RESERVED;

/// The values for the expressions of a check, except for the step's own result.
#[derive(Debug, Clone, Default)]
pub struct Scope {
    /// The lab's values.
    pub vars: IndexMap<String, Value>,
    /// The check's parameters.
    pub params: IndexMap<String, Value>,
    /// The values that earlier checks captured, by check.
    pub checks: IndexMap<String, IndexMap<String, Value>>,
    /// The values that earlier steps of this check captured.
    pub captures: IndexMap<String, Value>,
    /// The run's id.
    pub run: String,
    /// When the run started.
    pub started: String,
    /// The addresses and folders of the nodes.
    pub nodes: Value,
    /// Whether the nodes are a student's work.
    pub is_graded: bool,
}

impl Scope {
    /// The context of a step before it has a result.
    pub fn context(&self, workload: &Value) -> Value {
        let mut all: Map<String, Value> = Map::from_iter([("nodes".to_owned(), self.nodes.clone())]);
        all.extend(self.captures.iter().map(|(name, value)| (name.clone(), value.clone())));
        all.insert("vars".to_owned(), json!(self.vars));
        all.insert("params".to_owned(), json!(self.params));
        all.insert("checks".to_owned(), json!(self.checks));
        all.insert("run".to_owned(), labrun_record::run::run_values(&self.run, &self.started));
        all.insert("workload".to_owned(), workload.clone());
        Value::Object(all)
    }

    /// The context of a step with its result.
    pub fn with_result(&self, workload: &Value, result: &Value) -> Value {
        let mut context = self.context(workload);
        if let Value::Object(all) = &mut context {
            if let Value::Object(fields) = result {
                let visible = fields.iter().filter(|(name, _)| !RESERVED.contains(&name.as_str()));
                all.extend(visible.map(|(name, value)| (name.clone(), value.clone())));
            }
            all.insert("result".to_owned(), result.clone());
        }
        context
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use labrun_lab::expr;

    fn scope() -> Scope {
        Scope {
            params: IndexMap::from([("node".to_owned(), json!("pg-master"))]),
            checks: IndexMap::from([(
                "failover".to_owned(),
                IndexMap::from([("old_leader".to_owned(), json!("pg-slave"))]),
            )]),
            captures: IndexMap::from([("node".to_owned(), json!("captured")), ("rows_before".to_owned(), json!(3))]),
            ..Scope::default()
        }
    }

    #[test]
    fn a_result_hides_only_a_captured_value_with_the_same_name() {
        let workload = json!({"writers": {"proxy": {"acked": 7}}});
        let context = scope().with_result(&workload, &json!({"node": "pg-slave", "params": "hostile"}));
        for (expression, value) in [
            ("node", json!("pg-slave")),
            ("params.node", json!("pg-master")),
            ("result.node", json!("pg-slave")),
            ("rows_before + 1", json!(4)),
            ("checks.failover.old_leader", json!("pg-slave")),
            ("workload.writers.proxy.acked", json!(7)),
        ] {
            assert_eq!(expr::value(expression, &context), Ok(value), "{expression}");
        }
    }

    #[test]
    fn captured_values_are_visible_before_a_step_has_a_result() {
        assert_eq!(expr::value("node", &scope().context(&json!({}))), Ok(json!("captured")));
    }
}
