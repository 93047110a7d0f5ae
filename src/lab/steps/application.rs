//! The step `application`: requests to an application while its database fails over.

use super::prelude::*;
use super::survival::names;
use super::{FaultKind, HttpStep, OptionError, Targets};
use crate::{Text, expr, text};

/// Send requests to an application during one fault after another, and compare its answers with the stored rows. The step
/// fails if the application does not come back, ends, loses a write that it has acknowledged, or stores one twice.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ApplicationStep {
    /// The request that stores the number `id`: the options of an `http` step, or `on` and `argv` of a command. A redirect
    /// acknowledges it only if it leads to its `expect_location`, in which `*` stands for any text.
    pub write: Value,
    /// The query whose first column has the stored ids, once for each row.
    pub stored: String,
    /// The database of that query [default: that of labrun's other steps].
    #[serde(default, skip_serializing_if = "Value::is_null")]
    pub database: Value,
    /// A second request, which succeeds only while a function such as `LISTEN` or a lock works.
    #[serde(default, skip_serializing_if = "Value::is_null")]
    pub probe: Value,
    /// Any of `switchover`, `partition`, `commit-kept` and `commit-lost` [default: all].
    #[serde(default, skip_serializing_if = "Value::is_null")]
    pub faults: Value,
    /// The longest allowed time from a fault until the application is back [default: 30 s after the cluster].
    #[serde(default, skip_serializing_if = "Value::is_null")]
    pub max_outage: Value,
    /// The most acknowledged writes of the application that an asynchronous cluster may lose in a partition [default: 0].
    #[serde(default, skip_serializing_if = "Value::is_null")]
    pub max_lost_writes: Value,
}

/// What happens to the sessions of an application.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ApplicationFault {
    /// The leader hands over, and goes on as a standby.
    Switchover,
    /// The leader is cut off, and closes no connection.
    Partition,
    /// A session ends while it waits in a COMMIT that takes effect.
    CommitKept,
    /// The leader dies while a session waits in a COMMIT that no standby has.
    CommitLost,
}

impl ApplicationFault {
    pub const ALL: [ApplicationFault; 4] = [Self::Switchover, Self::Partition, Self::CommitKept, Self::CommitLost];

    /// Its name in labs.
    pub fn word(self) -> &'static str {
        match self {
            Self::Switchover => "switchover",
            Self::Partition => "partition",
            Self::CommitKept => "commit-kept",
            Self::CommitLost => "commit-lost",
        }
    }

    pub fn title(self) -> Text {
        match self {
            Self::Switchover => text!("плановое переключение", "switchover"),
            Self::Partition => text!("молчаливый разрыв сети", "silent partition"),
            Self::CommitKept => text!("COMMIT выполнен, ответа нет", "COMMIT kept, no answer"),
            Self::CommitLost => text!("COMMIT потерян", "COMMIT lost"),
        }
    }

    /// Whether it holds writers in their COMMIT, which needs a synchronous standby.
    pub fn aims_at_commit(self) -> bool {
        matches!(self, Self::CommitKept | Self::CommitLost)
    }

    /// The faults of nodes that it uses. After any of them, labrun may have to restart the application.
    pub fn kinds(self) -> &'static [FaultKind] {
        match self {
            Self::Switchover => &[FaultKind::Restart],
            Self::Partition => &[FaultKind::Isolate, FaultKind::Restart],
            Self::CommitKept => &[FaultKind::Hang, FaultKind::Restart],
            Self::CommitLost => &[FaultKind::Cut, FaultKind::Kill, FaultKind::Start, FaultKind::Restart],
        }
    }
}

/// A request to an application, whose templates are filled for each id.
#[derive(Debug, Clone)]
pub enum ApplicationRequest {
    Http {
        step: Box<HttpStep>,
        /// The `Location` of the redirect that means success; a template.
        expect_location: Option<String>,
    },
    Command(ApplicationCommand),
}

/// A command whose exit code 0 means success.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ApplicationCommand {
    pub on: String,
    pub argv: Vec<String>,
}

impl ApplicationRequest {
    /// The node that gets the request, or runs the command.
    pub fn on(&self) -> &str {
        match self {
            ApplicationRequest::Http { step, .. } => &step.on,
            ApplicationRequest::Command(command) => &command.on,
        }
    }

    /// A check passes its parameter on as one template, which gives the request with its own templates.
    fn read(option: &'static str, written: &Value, context: &Value) -> Result<Option<(Self, Value)>, OptionError> {
        let given = if written.is_string() { expr::eval_all(written, context)? } else { written.clone() };
        let request = match &given {
            Value::Null => return Ok(None),
            Value::Object(keys) if keys.contains_key("argv") => Deserialize::deserialize(&given).map(Self::Command),
            _ => Self::read_http(given.clone()),
        };
        match request {
            Ok(request) => Ok(Some((request, given))),
            Err(error) => {
                let message = text!(
                    "в `{option}` нужен запрос с `on` и `path` или команда с `on` и `argv`: {error}",
                    "`{option}` must be a request with `on` and `path`, or a command with `on` and `argv`: {error}"
                );
                Err(OptionError::Invalid { option, message })
            }
        }
    }

    fn read_http(mut given: Value) -> Result<Self, serde_json::Error> {
        let location = given.as_object_mut().and_then(|keys| keys.remove("expect_location"));
        let expect_location = location.map(serde_json::from_value).transpose()?;
        Ok(Self::Http { step: serde_json::from_value(given)?, expect_location })
    }
}

/// The options of the step, with the values of their templates.
#[derive(Debug)]
pub struct ApplicationOptions {
    pub write: ApplicationRequest,
    pub probe: Option<ApplicationRequest>,
    pub stored: String,
    pub database: Option<String>,
    pub faults: Vec<ApplicationFault>,
    pub targets: Targets,
}

impl ApplicationStep {
    pub fn options(&self, context: &Value) -> Result<ApplicationOptions, OptionError> {
        let Some((write, _)) = ApplicationRequest::read("write", &self.write, context)?.filter(|(_, it)| uses_id(it))
        else {
            let message = text!(
                "в `write` нужен `{{{{ id }}}}`: число, которое приложение должно сохранить",
                "`write` must use `{{{{ id }}}}`, the number that the application is to store"
            );
            return Err(OptionError::Invalid { option: "write", message });
        };
        Ok(ApplicationOptions {
            write,
            probe: ApplicationRequest::read("probe", &self.probe, context)?.map(|(request, _)| request),
            faults: self.faults(context)?,
            targets: Targets::read(&self.max_outage, &self.max_lost_writes, context)?,
            database: names(&expr::eval_all(&self.database, context)?).pop(),
            stored: expr::render(&self.stored, context)?,
        })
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
                    "список из `switchover`, `partition`, `commit-kept` и `commit-lost`",
                    "a list of `switchover`, `partition`, `commit-kept` and `commit-lost`"
                );
                Err(OptionError::expected("faults", &expected, &given))
            }
        }
    }
}

fn uses_id(value: &Value) -> bool {
    match value {
        Value::String(text) => expr::check_template(text).is_ok_and(|names| names.iter().any(|name| name == "id")),
        Value::Array(items) => items.iter().any(uses_id),
        Value::Object(fields) => fields.values().any(uses_id),
        _ => false,
    }
}

impl Action for ApplicationStep {
    fn properties(&self) -> Properties {
        Properties {
            templates: &["write", "stored", "database", "probe", "faults", "max_outage", "max_lost_writes"],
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
