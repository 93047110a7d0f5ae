//! What the files in `pg_wal` say, read without PostgreSQL.

pub mod end;
pub mod last_commit;
pub(super) mod last_header;
pub mod overwritten;
pub(super) mod padding;
mod reader;
#[cfg(test)]
mod sample;
