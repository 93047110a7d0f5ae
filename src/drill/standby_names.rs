//! Reads a `synchronous_standby_names` that the operator has set.

/// Whether commits can end on a leader with this setting and standbys of these names.
pub(crate) fn is_satisfied(setting: &str, standbys: &[&str]) -> bool {
    let (count, list) = match setting.split_once('(').filter(|(head, _)| !head.contains('"')) {
        Some((head, list)) => (head.trim_matches(|c: char| !c.is_ascii_digit()).parse().unwrap_or(1), list),
        None => (usize::from(!setting.trim().is_empty()), setting),
    };
    let names = || list.trim_end().trim_end_matches(')').split(',').map(|name| name.trim().trim_matches('"'));
    let named = standbys.iter().filter(|standby| names().any(|name| name == "*" || name.eq_ignore_ascii_case(standby)));
    named.count() >= count
}

#[cfg(test)]
#[test]
fn enough_of_the_named_standbys_must_be_there() {
    for setting in ["", "*", "b, A", "ANY 2 (*)", "first 2 (a, b, \"pg-c\") "] {
        assert!(is_satisfied(setting, &["a", "pg-c"]), "{setting}");
    }
    for setting in ["b", "3 (*)", "ANY 2(a,b)"] {
        assert!(!is_satisfied(setting, &["a", "pg-c"]), "{setting}");
    }
}
