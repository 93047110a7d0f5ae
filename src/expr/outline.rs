//! The blocks of a page's template, and the other templates that it always uses.

use std::ops::Range;

use minijinja::machinery::{Token, tokenize};

/// A name and its location.
pub type Named = (String, Range<usize>);

/// What a template is made of.
#[derive(Debug, Default)]
pub struct Outline {
    /// The templates that it extends, includes or imports without a condition.
    pub templates: Vec<Named>,
    /// Those that it extends.
    pub extends: Vec<Named>,
    /// Its outermost blocks.
    pub blocks: Vec<Named>,
    /// The names of all its blocks.
    pub all_blocks: Vec<String>,
    /// The first text outside of blocks after `extends`.
    pub ignored_text: Option<Range<usize>>,
}

impl Outline {
    /// The outline up to the first syntax error.
    pub fn of(template: &str) -> Outline {
        let tokens = Vec::from_iter(tokenize(template, false, super::page_syntax()).map_while(Result::ok));
        let at = |place: usize| tokens[place].1.start_offset as usize..tokens[place].1.end_offset as usize;
        let token = |place: usize| tokens.get(place).map(|(token, _)| token);
        let (mut outline, mut open) = (Outline::default(), Vec::new());
        for (place, (first, _)) in tokens.iter().enumerate() {
            match (first, token(place + 1), token(place + 2)) {
                (Token::BlockStart, Some(Token::Ident("block")), Some(Token::Ident(name))) => {
                    outline.blocks.extend(open.is_empty().then(|| ((*name).to_owned(), at(place + 2))));
                    outline.all_blocks.push((*name).to_owned());
                    open.push("block");
                }
                (Token::BlockStart, Some(Token::Ident("set")), _)
                    if matches!(token(place + 3), Some(Token::BlockEnd)) =>
                {
                    open.push("set");
                }
                (Token::BlockStart, Some(Token::Ident(tag @ ("if" | "for" | "macro" | "call"))), _) => open.push(tag),
                (Token::BlockStart, Some(Token::Ident(tag)), _)
                    if tag.strip_prefix("end") == open.last().copied() && !open.is_empty() =>
                {
                    open.pop();
                }
                (
                    Token::BlockStart,
                    Some(Token::Ident(tag @ ("extends" | "include" | "import" | "from"))),
                    Some(Token::Str(name)),
                ) if open.iter().all(|tag| *tag == "block") => {
                    let named = ((*name).to_owned(), at(place + 2));
                    outline.extends.extend((*tag == "extends").then(|| named.clone()));
                    outline.templates.push(named);
                }
                (Token::TemplateData(text), ..)
                    if open.is_empty() && !outline.extends.is_empty() && !text.trim().is_empty() =>
                {
                    outline.ignored_text.get_or_insert(at(place));
                }
                _ => {}
            }
        }
        outline
    }
}
