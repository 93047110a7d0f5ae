//! Rules for the health checks of containers.

pub(crate) mod answers;
pub(crate) mod awaited;
pub(crate) mod probes;

#[cfg(test)]
mod tests;
