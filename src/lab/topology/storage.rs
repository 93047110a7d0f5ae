//! Where a cluster's data is stored: backups, and disks with a limited size.

use std::borrow::Cow;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};

use crate::{Text, text};

/// A repository for backups with pgBackRest. All PostgreSQL nodes reach it, and have a `pgbackrest.conf` for it.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Backups {
    /// The name of the cluster in the repository, for `pgbackrest --stanza=NAME`.
    pub stanza: String,
}

/// The size of a disk in MiB: an integer and `MB` or `GB` (`400MB`), which mean the same as in PostgreSQL's settings.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct DiskSize(pub u32);

impl DiskSize {
    /// The pattern of the JSON Schema.
    pub const PATTERN: &str = "^[0-9]+(MB|GB)$";
}

impl TryFrom<String> for DiskSize {
    type Error = Text;

    fn try_from(text: String) -> Result<Self, Text> {
        let units = [("MB", 1), ("GB", 1024)];
        let read = units.into_iter().find_map(|(unit, mib)| {
            let digits = text.strip_suffix(unit).filter(|digits| digits.bytes().all(|byte| byte.is_ascii_digit()))?;
            digits.parse::<u32>().ok()?.checked_mul(mib)
        });
        read.map(DiskSize).ok_or_else(|| {
            text!(
                "`{text}` — недопустимый размер диска (примеры: `400MB`, `2GB`)",
                "`{text}` is not a valid size of a disk (such as `400MB` or `2GB`)"
            )
        })
    }
}

impl From<DiskSize> for String {
    fn from(DiskSize(mib): DiskSize) -> String {
        format!("{mib}MB")
    }
}

impl JsonSchema for DiskSize {
    fn schema_name() -> Cow<'static, str> {
        "DiskSize".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "type": "string",
            "pattern": DiskSize::PATTERN,
            "description": "The size of a disk: an integer and `MB` or `GB`."
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_have_the_units_of_postgresql() {
        let sizes = ["400MB", "2GB", "0MB"].map(|text| DiskSize::try_from(text.to_owned()));
        assert_eq!(sizes, [400, 2048, 0].map(|mib| Ok(DiskSize(mib))));
        for wrong in ["400", "MB", "400 MB", "-1MB", "1.5GB", "400mb", "4194304GB"] {
            assert!(DiskSize::try_from(wrong.to_owned()).unwrap_err().en().contains(wrong), "{wrong}");
        }
        assert_eq!(String::from(DiskSize(2048)), "2048MB");
    }
}
