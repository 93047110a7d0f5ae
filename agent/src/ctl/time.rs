//! Times, as patronictl reads and prints them.

use jiff::ZonedDateTime;
use jiff::fmt::temporal::DateTimeParser;
use jiff::tz::TimeZone;

use super::{Error, terminal};

pub fn now() -> String {
    ZonedDateTime::now().strftime("%Y-%m-%d %H:%M:%S").to_string()
}

/// A line about a result, with the exact time.
pub fn stamped(text: &str) -> String {
    format!("{} {text}", ZonedDateTime::now().strftime("%Y-%m-%d %H:%M:%S.%5f"))
}

/// The time of an action in ISO 8601, or `None` for now. Without `given`, the user gets the `question`, with an example
/// in place of `{}`.
pub fn schedule(given: Option<&str>, force: bool, question: &str) -> Result<Option<String>, Error> {
    let text = match given {
        Some(text) => text.to_owned(),
        None if force => return Ok(None),
        None => {
            let later = ZonedDateTime::now().saturating_add(std::time::Duration::from_secs(3600));
            terminal::ask(&question.replace("{}", &later.strftime("%Y-%m-%dT%H:%M").to_string()), Some("now"))?
        }
    };
    if text.is_empty() || text == "now" {
        return Ok(None);
    }
    parse(&text, TimeZone::system()).map(Some).ok_or_else(|| {
        Error::Refused(format!(
            "Unable to parse scheduled timestamp ({text}). It should be in an unambiguous format (e.g. ISO 8601)"
        ))
    })
}

/// A time without an offset or the name of a zone is in the zone `local`.
fn parse(text: &str, local: TimeZone) -> Option<String> {
    // `date` prints such times.
    let text = text.trim().replace(" UTC", "Z").replace(" +", "+").replace(" -", "-");
    let pieces = DateTimeParser::new().parse_pieces(&text).ok()?;
    let zone = pieces.to_numeric_offset().map_or(local, TimeZone::fixed);
    let at = match pieces.time_zone_annotation() {
        Some(_) => text.parse::<ZonedDateTime>().ok()?,
        None => pieces.date().to_datetime(pieces.time().unwrap_or_default()).to_zoned_datetime(zone).ok()?,
    };
    let format = if at.subsec_nanosecond() == 0 { "%Y-%m-%dT%H:%M:%S%:z" } else { "%Y-%m-%dT%H:%M:%S.%6f%:z" };
    Some(at.strftime(format).to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_without_an_offset_is_local() {
        let parsed = |text| parse(text, TimeZone::fixed(jiff::tz::offset(7)));
        assert_eq!(parsed("2199-01-01T10:00").as_deref(), Some("2199-01-01T10:00:00+07:00"));
        assert_eq!(parsed("2199-01-01 10:00 +03").as_deref(), Some("2199-01-01T10:00:00+03:00"));
        assert_eq!(parsed("2199-01-01 10:00:00.5 UTC").as_deref(), Some("2199-01-01T10:00:00.500000+00:00"));
        assert_eq!(parsed("tomorrow"), None);
    }

    #[test]
    fn a_named_zone_is_obeyed_or_refused() {
        let parsed = |text| parse(text, TimeZone::fixed(jiff::tz::offset(7)));
        assert_eq!(parsed("2199-01-01T10:00[Asia/Tokyo]").as_deref(), Some("2199-01-01T10:00:00+09:00"));
        assert_eq!(parsed("2199-01-01T10:00+03[Asia/Tokyo]"), None);
        assert_eq!(parsed("2199-01-01T10:00[Asia/Nowhere]"), None);
    }
}
