//! Finds the one line with a wrong indentation: the file must parse when it is moved. The parser often stops at a later line.

use std::collections::BTreeSet;

use super::cause::Cause;
use crate::indentation::{Line, content_lines};
use labrun_locale::text;

/// The parser's messages that a wrong indentation can cause.
const SYMPTOMS: [&str; 5] =
    ["mapping values are not allowed", "expected key", "expected '-'", "block mapping", "block sequence"];
/// How many lines before the error are tried. A service's name can be that far from the next service.
const LINES_BEFORE: usize = 60;
/// A line is moved to the columns of the lines within this distance.
const NEAR: usize = 8;
/// Each try parses the file.
const LARGEST: usize = 64 << 10;
const MOST_TRIES: usize = 100;

/// The cause of the parser's error `message` at the byte `at`, if moving one line corrects it.
pub(super) fn cause(text: &str, at: usize, message: &str, parses: impl Fn(&str) -> bool) -> Option<Cause> {
    if text.len() > LARGEST || !SYMPTOMS.iter().any(|symptom| message.contains(symptom)) {
        return None;
    }
    let lines = Vec::from_iter(content_lines(text));
    let last = lines.iter().rposition(|line| line.start - line.indent <= at)?;
    let mut moves = Vec::new();
    for place in last.saturating_sub(LINES_BEFORE)..=last {
        let near = lines[place.saturating_sub(NEAR)..].iter().take(NEAR + 3).map(|line| line.indent);
        let indents = BTreeSet::from_iter(near.chain(lines[..place].last().map(|above| above.key_indent + 2)));
        let possible =
            indents.into_iter().filter(|indent| *indent != lines[place].indent && can_begin_at(&lines, place, *indent));
        moves.extend(possible.map(|indent| (place, indent)));
    }
    moves.sort_by_cached_key(|(place, indent)| std::cmp::Reverse(likelihood(&lines, *place, *indent)));
    let (place, indent) = moves.into_iter().take(MOST_TRIES).find(|(place, indent)| {
        let line = &lines[*place];
        parses(&format!("{}{}{}", &text[..line.start - line.indent], " ".repeat(*indent), &text[line.start..]))
    })?;
    Some(described(&lines, place, indent))
}

fn name<'t>(line: &Line<'t>) -> &'t str {
    if line.text.starts_with('-') { "-" } else { line.text.split(':').next().unwrap_or(line.text) }
}

fn has_children(line: &Line<'_>) -> bool {
    let last = line.text.rsplit(' ').next().unwrap_or_default();
    line.text.ends_with(':') || last.starts_with('&') || line.text == "-"
}

/// Below a line with a value, a deeper one would only continue that value.
fn can_begin_at(lines: &[Line<'_>], place: usize, indent: usize) -> bool {
    lines[..place].last().map_or(indent == 0, |above| has_children(above) || indent <= above.key_indent)
}

/// Earlier fields matter more.
fn likelihood(lines: &[Line<'_>], place: usize, indent: usize) -> (std::cmp::Reverse<usize>, bool, usize, usize) {
    let indent_of = |at: usize| if at == place { indent } else { lines[at].indent };
    let steps = (1..lines.len()).filter(|at| has_children(&lines[at - 1]));
    let step =
        |at: usize| indent_of(at).checked_sub(indent_of(at - 1) + lines[at - 1].key_indent - lines[at - 1].indent);
    let steps = Vec::from_iter(steps.map(step));
    let usual =
        [2, 4].into_iter().map(|width| steps.iter().filter(|it| **it == Some(width)).count()).max().unwrap_or(0);
    // Variables in capitals stand together, as do the items of a list.
    let style = |line: &Line<'_>| name(line).chars().any(char::is_lowercase);
    let agrees = |at: Option<usize>| {
        at.and_then(|at| lines.get(at))
            .is_some_and(|other| other.indent == indent && style(other) == style(&lines[place]))
    };
    let alike = lines.iter().filter(|other| other.indent == indent && name(other) == name(&lines[place])).count();
    (
        std::cmp::Reverse(steps.len() - usual),
        agrees(place.checked_sub(1)) && agrees(Some(place + 1)),
        alike.min(1),
        place,
    )
}

fn described(lines: &[Line<'_>], place: usize, indent: usize) -> Cause {
    let (line, own) = (&lines[place], name(&lines[place]));
    let above = lines[..place].last().filter(|above| above.key_indent == indent && !has_children(above));
    let message = match above.map(name).filter(|name| *name != "-") {
        _ if line.indent < indent => text!("у `{own}` слишком маленький отступ", "`{own}` is not indented enough"),
        Some(key) => text!(
            "у `{own}` слишком большой отступ: у `{key}` строкой выше уже есть значение",
            "`{own}` is indented too far: `{key}` above it already has a value"
        ),
        None => text!("у `{own}` слишком большой отступ", "`{own}` is indented too far"),
    };
    let is_inside = |other: &&Line<'_>| other.indent >= indent;
    let around =
        lines[..place].iter().rev().take_while(is_inside).chain(lines[place + 1..].iter().take_while(is_inside));
    let advice = match around.into_iter().find(|other| other.indent == indent).map(name).filter(|name| *name != own) {
        Some(key) => {
            text!("начните `{own}` в том же столбце, что и `{key}`", "start `{own}` in the same column as `{key}`")
        }
        None => text!("пробелов в начале этой строки должно быть {indent}", "begin this line with {indent} spaces"),
    };
    Cause { message, span: line.start..line.start + own.len(), advice }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use crate::diagnostic::File;
    use crate::parse;

    const RIGHT: &str = "services:
  one:
    image: a
    environment:
      USER: a
      WORD: b
      BASE: c
    ports:
      - 1:1
      - 2:2
    restart: always
  two:
    image: b
    depends_on:
      one:
        condition: healthy
    restart: always
";

    #[test]
    fn each_moved_line_that_breaks_the_syntax_is_named() {
        let (lines, mut wrong, mut broken) = (Vec::from_iter(RIGHT.lines()), Vec::new(), 0);
        for (place, line) in lines.iter().enumerate().skip(1) {
            for moved in [line[2..].to_owned(), format!("  {line}")] {
                let text = [&lines[..place], &[moved.as_str()], &lines[place + 1..]].concat().join("\n");
                let file = Arc::new(File::new("compose.yaml", text));
                let Err(finding) = parse(&file) else { continue };
                broken += 1;
                if file.position(finding.labels[0].0.start).0 != place + 1 {
                    wrong.push((moved, finding.message.en().to_owned()));
                }
            }
        }
        assert!(broken > 15 && wrong.is_empty(), "{broken} {wrong:#?}");
    }

    #[test]
    fn there_is_no_advice_if_no_single_move_helps() {
        let finding = parse(&Arc::new(File::new("a.yaml", "a: 1\n  b: 2\n  c: 3\n"))).unwrap_err();
        assert_eq!(finding.help, None);
    }
}
