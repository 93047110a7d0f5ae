//! The step `application`: requests to an application while its database fails over.

mod fault;
mod finding_kind;
mod request;

pub use self::fault::ApplicationFault;
pub use self::finding_kind::FindingKind;
use self::request::uses_id;
pub use self::request::{ApplicationCommand, ApplicationRequest};
use super::prelude::*;
use super::survival::names;
use super::{OptionError, Targets};
use crate::{expr, text};

const MOST_ROUNDS: u32 = 100;

/// Send requests to an application during one fault after another, and compare its answers with the stored rows. The step
/// fails if the application does not come back, ends, loses a write that it has acknowledged, stores one twice, or breaks a
/// rule about its data. Without `write` and `stored`, it cannot pass.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ApplicationStep {
    /// The request that stores the number `id`: the options of an `http` step, or `on` and `argv` of a command. A redirect
    /// acknowledges it only if it leads to its `expect_location`, in which `*` stands for any text.
    #[serde(default, skip_serializing_if = "Value::is_null")]
    pub write: Value,
    /// The query whose first column has the stored ids, once for each row.
    #[serde(default, skip_serializing_if = "Value::is_null")]
    pub stored: Value,
    /// Queries by their names, which must return no row after each fault.
    #[serde(default, skip_serializing_if = "Value::is_null")]
    pub never: Value,
    /// The database of these queries [default: that of labrun's other steps].
    #[serde(default, skip_serializing_if = "Value::is_null")]
    pub database: Value,
    /// A second request, which succeeds only while a function such as `LISTEN` or a lock works.
    #[serde(default, skip_serializing_if = "Value::is_null")]
    pub probe: Value,
    /// Any of `switchover`, `partition`, `mid-transaction`, `commit-kept` and `commit-lost` [default: all].
    #[serde(default, skip_serializing_if = "Value::is_null")]
    pub faults: Value,
    /// How often all faults are tried, without a restart of the application in between [default: 1].
    #[serde(default, skip_serializing_if = "Value::is_null")]
    pub repeat: Value,
    /// The findings that are accepted: any of `ends`, `loses-lock`, `stops-listening`, `writes-twice` and
    /// `rejects-stored-write`.
    #[serde(default, skip_serializing_if = "Value::is_null")]
    pub tolerate: Value,
    /// The longest allowed time from a fault until the application is back [default: 30 s after the cluster].
    #[serde(default, skip_serializing_if = "Value::is_null")]
    pub max_outage: Value,
    /// The most acknowledged writes of the application that an asynchronous cluster may lose in a partition [default: 0].
    #[serde(default, skip_serializing_if = "Value::is_null")]
    pub max_lost_writes: Value,
}

/// The options of the step, with the values of their templates.
#[derive(Debug)]
pub struct ApplicationOptions {
    pub write: Option<ApplicationRequest>,
    pub probe: Option<ApplicationRequest>,
    /// It is set only together with `write`.
    pub stored: Option<String>,
    /// The queries that must return no row, by their names.
    pub never: IndexMap<String, String>,
    pub database: Option<String>,
    pub faults: Vec<ApplicationFault>,
    /// How often the list of faults is tried; at least once.
    pub rounds: u32,
    pub tolerated: Vec<FindingKind>,
    pub targets: Targets,
}

impl ApplicationStep {
    pub fn options(&self, context: &Value) -> Result<ApplicationOptions, OptionError> {
        let write = self.write(context)?;
        let stored = self.stored(context)?;
        if write.is_none() && stored.is_some() {
            let message = text!(
                "для `stored` нужен `write`: запрос, строки которого он находит",
                "`stored` needs `write`, the request whose rows it finds"
            );
            return Err(OptionError::Invalid { option: "stored", message });
        }

        Ok(ApplicationOptions {
            write,
            stored,
            probe: ApplicationRequest::read("probe", &self.probe, context)?.map(|(request, _)| request),
            never: self.never(context)?,
            faults: self.faults(context)?,
            rounds: self.rounds(context)?,
            tolerated: self.tolerated(context)?,
            targets: Targets::read(&self.max_outage, &self.max_lost_writes, context)?,
            database: names(&expr::eval_all(&self.database, context)?).pop(),
        })
    }

    fn write(&self, context: &Value) -> Result<Option<ApplicationRequest>, OptionError> {
        let Some((request, written)) = ApplicationRequest::read("write", &self.write, context)? else {
            return Ok(None);
        };
        if !uses_id(&written) {
            let message = text!(
                "в `write` нужен `{{{{ id }}}}`: число, которое приложение должно сохранить",
                "`write` must use `{{{{ id }}}}`, the number that the application is to store"
            );
            return Err(OptionError::Invalid { option: "write", message });
        }
        Ok(Some(request))
    }

    fn stored(&self, context: &Value) -> Result<Option<String>, OptionError> {
        match expr::eval_all(&self.stored, context)? {
            Value::Null => Ok(None),
            Value::String(query) => Ok(Some(query)),
            other => Err(OptionError::expected("stored", &text!("SQL-запрос", "a query"), &other)),
        }
    }

    fn never(&self, context: &Value) -> Result<IndexMap<String, String>, OptionError> {
        let given = expr::eval_all(&self.never, context)?;
        let Ok(rules) = Option::<IndexMap<String, String>>::deserialize(&given) else {
            let expected = text!("словарь из имён и SQL-запросов", "a mapping of names to queries");
            return Err(OptionError::expected("never", &expected, &given));
        };
        Ok(rules.unwrap_or_default())
    }

    fn rounds(&self, context: &Value) -> Result<u32, OptionError> {
        let given = expr::eval_all(&self.repeat, context)?;
        match Option::<u32>::deserialize(&given) {
            Ok(None) => Ok(1),
            Ok(Some(rounds @ 1..=MOST_ROUNDS)) => Ok(rounds),
            _ => {
                let expected = text!("число от 1 до {MOST_ROUNDS}", "a number from 1 to {MOST_ROUNDS}");
                Err(OptionError::expected("repeat", &expected, &given))
            }
        }
    }

    fn tolerated(&self, context: &Value) -> Result<Vec<FindingKind>, OptionError> {
        let given = expr::eval_all(&self.tolerate, context)?;
        let mut kinds = Vec::new();
        for name in names(&given) {
            let Some((kind, _)) = FindingKind::TOLERABLE.into_iter().find(|(_, word)| *word == name) else {
                let words = FindingKind::TOLERABLE.map(|(_, word)| word).join("`, `");
                let expected = text!("список из `{words}`", "a list of `{words}`");
                return Err(OptionError::expected("tolerate", &expected, &given));
            };
            kinds.push(kind);
        }
        Ok(kinds)
    }

    pub fn faults(&self, context: &Value) -> Result<Vec<ApplicationFault>, OptionError> {
        let given = expr::eval_all(&self.faults, context)?;
        if given.is_null() {
            return Ok(ApplicationFault::ALL.to_vec());
        }
        match Vec::<ApplicationFault>::deserialize(json!(names(&given))) {
            Ok(faults) if !faults.is_empty() => Ok(faults),
            _ => {
                let expected = text!(
                    "список из `switchover`, `partition`, `mid-transaction`, `commit-kept` и `commit-lost`",
                    "a list of `switchover`, `partition`, `mid-transaction`, `commit-kept` and `commit-lost`"
                );
                Err(OptionError::expected("faults", &expected, &given))
            }
        }
    }
}

impl Action for ApplicationStep {
    fn properties(&self) -> Properties {
        Properties {
            templates: &[
                "write",
                "stored",
                "never",
                "database",
                "probe",
                "faults",
                "repeat",
                "tolerate",
                "max_outage",
                "max_lost_writes",
            ],
            needs: Needs::cluster(2),
            runs_once: true,
            is_long: true,
            changes_roles: true,
            ..default()
        }
    }

    fn damage(&self, known: &Known<'_>) -> Vec<Damage> {
        // The application stores the rows in its own tables, and an asynchronous cluster is made synchronous for a while.
        let mut damage = vec![Damage::Failover, Damage::Interruption, Damage::Request, Damage::Configuration];
        let requests = known.fill(&json!([self.write, self.probe]).to_string());
        if requests.contains("argv") {
            damage.push(Damage::Program);
        }
        damage
    }

    fn own_values(&self, _: &str) -> Vec<(&'static str, Type)> {
        vec![("id", Type::Number)]
    }

    fn expectations(&self) -> Vec<String> {
        vec!["cases | selectattr('findings') | list == []".to_owned()]
    }

    fn preview(&self, _: Fill<'_>) -> Preview {
        let summary = text!(
            "отправляет приложению запросы во время сбоев базы данных и сравнивает его ответы с сохранёнными строками",
            "sends requests to the application during faults of its database, and compares its answers with the stored rows"
        );
        Preview::new(summary, json!({"application": {}}), None)
    }
}
