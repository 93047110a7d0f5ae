//! The digest by which files, checks and causes are recognised in a later call.

use sha2::{Digest, Sha256};

/// SHA-256 in hex.
pub fn digest(content: &[u8]) -> String {
    Sha256::digest(content).iter().map(|byte| format!("{byte:02x}")).collect()
}
