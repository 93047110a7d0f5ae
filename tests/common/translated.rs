//! Checks that findings about labs have both languages.

use labrun::lab::Diagnostic;
use labrun::lab::model::Lang;

/// Fails if a finding has a text without Russian words.
#[track_caller]
pub fn assert_in_russian(find: impl Fn() -> Vec<Diagnostic>) {
    let of = |finding: Diagnostic| {
        [finding.message].into_iter().chain(finding.help).chain(finding.labels.into_iter().map(|(_, label)| label))
    };
    let texts = find().into_iter().flat_map(of).filter(|text| !text.is_empty());
    let english = Vec::from_iter(texts.filter(|text| !text.get(Lang::Ru).contains(|c| ('а'..='я').contains(&c))));
    assert!(english.is_empty(), "{english:#?}");
    let mixed = find().into_iter().flat_map(of).filter(|text| text.get(Lang::Ru).contains("did you mean"));
    assert_eq!(Vec::from_iter(mixed), [""; 0]);
}
