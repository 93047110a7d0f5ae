//! What the files in `pg_wal` say, read without PostgreSQL.

pub mod end;
pub(super) mod idle;
pub mod last_commit;
pub(super) mod last_header;
pub mod overwritten;
mod reader;
#[cfg(test)]
mod sample;
