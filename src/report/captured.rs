//! `checks` in an answer. It notes what the answer reads, so that the answer can link to the facts behind these values.

use std::sync::{Arc, Mutex, PoisonError};

use minijinja::value::{Enumerator, Object, Serde, Value};

/// A check, and the name of one of its values.
pub type Reading = (String, Option<String>);

/// The captured values of all checks, or of one.
#[derive(Debug, Clone)]
pub struct Captured {
    values: serde_json::Value,
    check: Option<String>,
    read: Arc<Mutex<Vec<Reading>>>,
}

impl Captured {
    pub fn new(values: serde_json::Value) -> Captured {
        Captured { values, check: None, read: Arc::default() }
    }

    /// What was asked for, also if it does not exist.
    pub fn read(&self) -> Vec<Reading> {
        self.read.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}

impl Object for Captured {
    fn get_value(self: &Arc<Self>, key: &Value) -> Option<Value> {
        let name = key.as_str()?;
        let reading = match &self.check {
            Some(check) => (check.clone(), Some(name.to_owned())),
            None => (name.to_owned(), None),
        };
        let mut read = self.read.lock().unwrap_or_else(PoisonError::into_inner);
        if !read.contains(&reading) {
            read.push(reading);
        }
        let values = self.values.get(name)?;
        if self.check.is_some() {
            return Some(Value::from(Serde(values)));
        }
        let (values, check) = (values.clone(), Some(name.to_owned()));
        Some(Value::from_object(Captured { values, check, read: Arc::clone(&self.read) }))
    }

    fn enumerate(self: &Arc<Self>) -> Enumerator {
        Enumerator::Values(
            self.values.as_object().into_iter().flatten().map(|(name, _)| name.as_str().into()).collect(),
        )
    }
}
