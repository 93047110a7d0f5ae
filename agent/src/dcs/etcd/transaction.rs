//! Sends transactions, and repeats those that can take effect only once.
//!
//! A write that waits for a lost server, or for a lost leader of etcd, delays every decision. It may be sent to other
//! servers meanwhile if it compares the revision of a key that it writes itself: revisions only grow, so after one copy has
//! succeeded, all others fail, however late they arrive. That is not true for the condition that a key is missing, or that
//! it has some value or lease, because this can become true again.
//!
//! The first answer may be that of a copy which has failed for this reason. So a copy that fails also checks whether the
//! write has taken effect.

use std::sync::atomic::Ordering;

use labrun_etcd::Repeat;
use serde_json::{Value, json};

use super::{Error, Store};

impl Store {
    /// Performs all `requests` if all conditions are true. Returns the revision, or a later one.
    ///
    /// `key` is the key that the transaction is about.
    pub(super) async fn commit(&self, key: &str, compare: &[Value], requests: Value) -> Result<i64, Error> {
        let mut body = json!({"compare": compare, "success": requests});
        let effect = effect(&self.key(key), &body, self.revision.load(Ordering::Relaxed));
        let repeat = if effect.is_some() { Repeat::Always } else { Repeat::Never };
        if let Some(effect) = effect {
            body["failure"] = json!([{"request_txn": {"compare": effect}}]);
        }
        let answer = self.client.call("kv/txn", &body, repeat).await?;
        if answer["succeeded"] == true || answer["responses"][0]["response_txn"]["succeeded"] == true {
            Ok(self.note_revision(&answer))
        } else {
            Err(Error::Conflict { key: key.into() })
        }
    }

    /// The condition that a key was not written after the last answer to this session. It may be missing.
    pub(super) fn is_not_newer(&self, key: &str) -> Value {
        let next = self.revision.load(Ordering::Relaxed) + 1;
        json!({"key": self.key(key), "target": "MOD", "result": "LESS", "mod_revision": next.to_string()})
    }
}

/// If the transaction can take effect only once: the conditions which show that it has, after the revision `seen`.
fn effect(key: &str, transaction: &Value, seen: i64) -> Option<Vec<Value>> {
    let (compare, requests) = (transaction["compare"].as_array()?, transaction["success"].as_array()?);
    let put_of = |key: &Value| requests.iter().map(|request| &request["request_put"]).find(|put| put["key"] == *key);
    compare.iter().find(|condition| condition["target"] == "MOD" && put_of(&condition["key"]).is_some())?;
    let put = put_of(&json!(key))?;
    let mut effect = vec![
        json!({"key": key, "target": "MOD", "result": "GREATER", "mod_revision": seen.to_string()}),
        json!({"key": key, "target": "VALUE", "value": put["value"]}),
    ];
    effect.extend(put.get("lease").map(|lease| json!({"key": key, "target": "LEASE", "lease": lease})));
    // A new leader writes the sync key with the same value. Its predecessor must not take that for its own write.
    effect
        .extend(compare.iter().filter(|condition| condition["target"] == "LEASE" && condition["key"] != key).cloned());
    Some(effect)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn targets(compare: &[(&str, &str)], requests: Value) -> Option<Vec<String>> {
        let compare: Vec<_> = compare.iter().map(|(key, target)| json!({"key": key, "target": target})).collect();
        let effect = effect("a", &json!({"compare": compare, "success": requests}), 7)?;
        Some(effect.iter().map(|one| format!("{} {}", one["key"], one["target"]).replace('"', "")).collect())
    }

    #[test]
    fn only_a_transaction_that_changes_a_revision_which_it_compares_is_repeated() {
        let put = || json!([{"request_put": {"key": "a", "value": "1"}}]);
        assert_eq!(targets(&[("a", "MOD")], put()).unwrap(), ["a MOD", "a VALUE"]);
        for compare in [("a", "CREATE"), ("a", "VALUE"), ("a", "LEASE"), ("b", "MOD")] {
            assert_eq!(targets(&[compare], put()), None, "{compare:?}");
        }
        assert_eq!(targets(&[("a", "MOD")], json!([{"request_delete_range": {"key": "a"}}])), None);
    }

    #[test]
    fn a_write_is_recognised_only_while_the_lease_owns_what_it_must_own() {
        let put = json!([{"request_put": {"key": "a", "value": "1"}}]);
        assert_eq!(targets(&[("a", "MOD"), ("b", "LEASE")], put).unwrap(), ["a MOD", "a VALUE", "b LEASE"]);
        let takeover =
            json!([{"request_put": {"key": "a", "value": "1", "lease": "5"}}, {"request_put": {"key": "b"}}]);
        assert_eq!(targets(&[("a", "LEASE"), ("b", "MOD")], takeover).unwrap(), ["a MOD", "a VALUE", "a LEASE"]);
    }
}
