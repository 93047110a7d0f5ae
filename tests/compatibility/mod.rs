//! What released versions have printed and stored.

mod json;
mod results;
mod stored;
