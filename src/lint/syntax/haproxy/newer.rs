//! Tells a mistake from a keyword that a version after the tables may have added.

use labrun_compose::haproxy::{SECTIONS, Word};
use labrun_yaml::diagnostic::typo;

use super::keywords::{self, has};

const TABLES: [&str; 16] = [
    keywords::PROXY,
    keywords::GLOBAL,
    keywords::OPTIONS,
    keywords::RESOLVERS,
    keywords::TIMEOUTS,
    keywords::ALGORITHMS,
    keywords::STATS,
    keywords::CHECK_RULES,
    keywords::MATCHES,
    keywords::SERVER_FLAGS,
    keywords::SERVER_VALUES,
    keywords::BIND_FLAGS,
    keywords::BIND_VALUES,
    keywords::ACTIONS,
    keywords::TCP_ACTIONS,
    keywords::MODES,
];
/// The keywords that are followed by another keyword.
const WITH_CHOICE: &str =
    "balance http-after-response http-check http-request http-response mode option stats tcp-check timeout";

/// Whether the rejected word of this line stands where a keyword does, and is neither a known one nor a typing error of one.
pub(super) fn may_be_newer(line: &[Word], rejected: &Word) -> bool {
    let before = Vec::from_iter(line.iter().take_while(|word| word.span != rejected.span).map(|word| &*word.text));
    let is_place_of_keyword = match before[..] {
        [] | ["default-server"] | ["bind" | "acl" | "tcp-request" | "tcp-response", _] | ["server", _, _] => true,
        [first] => has(WITH_CHOICE, first),
        ["server" | "server-template" | "default-server" | "bind", .., last] => {
            !has(keywords::SERVER_VALUES, last) && !has(keywords::BIND_VALUES, last)
        }
        [.., last] => last == "expect" || last == "{",
    };
    let word = rejected.text.as_str();
    let is_spelled_like_one = word.starts_with(|c: char| c.is_ascii_lowercase())
        && word.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || "-_.".contains(c));
    let mut known = TABLES.iter().flat_map(|table| table.split(' ')).chain(SECTIONS);
    is_place_of_keyword && is_spelled_like_one && known.all(|other| typo(word, [other]).is_none())
}
