//! The requests of the step `application`.

use crate::steps::prelude::*;
use crate::steps::{HttpStep, OptionError};
use crate::{expr, text};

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
    pub(super) fn read(
        option: &'static str,
        written: &Value,
        context: &Value,
    ) -> Result<Option<(Self, Value)>, OptionError> {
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

pub(super) fn uses_id(value: &Value) -> bool {
    match value {
        Value::String(text) => expr::check_template(text).is_ok_and(|names| names.iter().any(|name| name == "id")),
        Value::Array(items) => items.iter().any(uses_id),
        Value::Object(fields) => fields.values().any(uses_id),
        _ => false,
    }
}
