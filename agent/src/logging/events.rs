//! Receives the events of `tracing`, and turns those of the wanted level into records. The log has no spans.

use std::fmt::{Debug, Write};
use std::sync::{PoisonError, RwLock};

use jiff::ZonedDateTime;
use tracing::field::Field;
use tracing::span::{self, Attributes, Id};
use tracing::subscriber::Interest;
use tracing::{Event, Level, Metadata, Subscriber};

use super::line::Record;

static LEVEL: RwLock<Level> = RwLock::new(Level::INFO);

pub(super) fn set_level(level: Level) {
    *LEVEL.write().unwrap_or_else(PoisonError::into_inner) = level;
}

/// Of libraries, only errors are logged.
fn is_wanted(target: &str, level: Level, wanted: Level) -> bool {
    level <= if target.starts_with("labrun_") { wanted } else { Level::ERROR }
}

/// A message can quote a key of the store or a request, which must not control the operator's terminal.
fn push_escaped(line: &mut String, text: &str) {
    for character in text.chars() {
        if character.is_control() && !matches!(character, '\n' | '\r' | '\t') {
            let _ = write!(line, "\\x{:02x}", u32::from(character));
        } else {
            line.push(character);
        }
    }
}

pub(super) struct Events;

impl Subscriber for Events {
    /// A reload can change the level, so `enabled` decides each time.
    fn register_callsite(&self, _: &'static Metadata<'static>) -> Interest {
        Interest::sometimes()
    }

    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        let wanted = *LEVEL.read().unwrap_or_else(PoisonError::into_inner);
        metadata.is_event() && is_wanted(metadata.target(), *metadata.level(), wanted)
    }

    fn event(&self, event: &Event<'_>) {
        let mut message = String::new();
        event.record(&mut |field: &Field, value: &dyn Debug| {
            let text = match field.name() {
                "message" => format!("{value:?}"),
                name => format!(" {name}={value:?}"),
            };
            push_escaped(&mut message, &text);
        });
        super::write(&Record { metadata: event.metadata(), message, at: ZonedDateTime::now() });
    }

    fn new_span(&self, _: &Attributes<'_>) -> Id {
        Id::from_u64(1)
    }

    fn record(&self, _: &Id, _: &span::Record<'_>) {}

    fn record_follows_from(&self, _: &Id, _: &Id) {}

    fn enter(&self, _: &Id) {}

    fn exit(&self, _: &Id) {}
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_level_applies_to_our_crates_and_libraries_log_only_errors() {
        assert!(is_wanted("labrun_agent_core::controller", Level::INFO, Level::INFO));
        assert!(is_wanted("labrun_formats::config", Level::WARN, Level::INFO));
        assert!(!is_wanted("labrun_etcd::client", Level::INFO, Level::WARN));
        assert!(is_wanted("hyper", Level::ERROR, Level::DEBUG) && !is_wanted("hyper", Level::WARN, Level::DEBUG));
    }

    #[test]
    fn escape_sequences_in_a_message_become_text() {
        let mut line = String::new();
        push_escaped(&mut line, "key \x1b[2J\u{9b}\nключ");
        assert_eq!(line, "key \\x1b[2J\\x9b\nключ");
    }
}
