//! Reading a report back with parsers: its structure, and the statements that name facts.

use std::collections::BTreeSet;

use pulldown_cmark::{CodeBlockKind, Event, Options, Parser, Tag, TagEnd};
use quick_xml::Reader;
use quick_xml::events::Event as Xml;

/// What a Markdown page is made of.
#[derive(Debug, Default)]
pub struct Page {
    /// Level and text.
    pub headings: Vec<(u8, String)>,
    /// The targets of links.
    pub links: Vec<String>,
    /// The pictures' paths.
    pub images: Vec<String>,
    /// The anchors.
    pub anchors: Vec<String>,
    /// The language and the text of every fenced block.
    pub fences: Vec<(String, String)>,
    /// The number of cells in each row of each table, starting with the header.
    pub tables: Vec<Vec<usize>>,
    /// All text outside of code, one line per block.
    pub prose: String,
    /// Raw HTML: single tags or blocks.
    pub html: Vec<String>,
    /// The number of indented code blocks.
    pub indented: usize,
}

/// Parses a page as GitHub does.
pub fn page(markdown: &str) -> Page {
    let mut page = Page::default();
    let mut heading: Option<u8> = None;
    let mut code: Option<String> = None;
    for event in Parser::new_ext(markdown, Options::ENABLE_TABLES | Options::ENABLE_STRIKETHROUGH) {
        match event {
            Event::Start(Tag::Heading { level, .. }) => {
                heading = Some(level as u8);
                page.headings.push((level as u8, String::new()));
            }
            Event::End(TagEnd::Heading(_)) => heading = None,
            Event::Start(Tag::CodeBlock(CodeBlockKind::Fenced(language))) => {
                code = Some(language.into_string());
                page.fences.push((code.clone().unwrap_or_default(), String::new()));
            }
            Event::Start(Tag::CodeBlock(CodeBlockKind::Indented)) => page.indented += 1,
            Event::End(TagEnd::CodeBlock) => code = None,
            Event::Start(Tag::Link { dest_url, .. }) => page.links.push(dest_url.into_string()),
            Event::Start(Tag::Image { dest_url, .. }) => page.images.push(dest_url.into_string()),
            Event::Start(Tag::Table(_)) => page.tables.push(Vec::new()),
            Event::Text(text) if code.is_some() => {
                page.fences.last_mut().expect("a fence").1.push_str(&text);
            }
            Event::Text(text) => {
                if heading.is_some() {
                    page.headings.last_mut().expect("a heading").1.push_str(&text);
                }
                page.prose.push_str(&text);
            }
            Event::Code(text) if heading.is_some() => page.headings.last_mut().expect("a heading").1.push_str(&text),
            Event::Html(html) | Event::InlineHtml(html) => page.html.push(html.into_string()),
            Event::SoftBreak => page.prose.push(' '),
            Event::End(TagEnd::Paragraph | TagEnd::TableCell | TagEnd::Item) => page.prose.push('\n'),
            _ => {}
        }
    }
    page.anchors = ids(markdown);
    rows(markdown, &mut page.tables);
    page
}

/// `<a id="…">` in Markdown outside of fences.
fn ids(markdown: &str) -> Vec<String> {
    let lines = outside_fences(markdown);
    let found = lines.iter().flat_map(|line| line.split("<a id=\"").skip(1));
    found.filter_map(|rest| rest.split('"').next().map(str::to_owned)).collect()
}

/// Parsers pad or truncate rows to the length of the header, so the cells are counted in the text.
fn rows(markdown: &str, tables: &mut [Vec<usize>]) {
    let mut tables = tables.iter_mut();
    let mut open: Option<&mut Vec<usize>> = None;
    for line in outside_fences(markdown) {
        if !line.starts_with('|') {
            open = None;
            continue;
        }
        let table = open.take().or_else(|| tables.next()).expect("a table that the parser saw too");
        table.push(line.replace("\\|", "").matches('|').count() - 1);
        open = Some(table);
    }
}

/// The lines of a page that are not within a fence.
pub fn outside_fences(markdown: &str) -> Vec<&str> {
    let mut fence: Option<usize> = None;
    let mut lines = Vec::new();
    for line in markdown.lines() {
        let marks = line.bytes().take_while(|byte| *byte == b'`').count();
        match fence {
            Some(open) if marks >= open && line.len() == marks => fence = None,
            Some(_) => {}
            None if marks >= 3 => fence = Some(marks),
            None => lines.push(line),
        }
    }
    assert_eq!(fence, None, "every fence is closed");
    lines
}

/// The section of a page under the heading that starts with `heading`.
pub fn section<'t>(markdown: &'t str, heading: &str) -> &'t str {
    let start = markdown.find(&format!("\n{heading}")).unwrap_or_else(|| panic!("{heading} in the report"));
    let level = heading.split(' ').next().expect("marks");
    let body = &markdown[start + 1..];
    let end = body.find(&format!("\n{level} ")).unwrap_or(body.len());
    &body[..end]
}

/// A statement without its references, and the facts that it refers to.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Statement {
    /// The sentence.
    pub text: String,
    /// The facts.
    pub facts: BTreeSet<String>,
}

/// All statements that refer to facts. Rows of the steps table do not count: they show records, not observations.
pub fn statements(markdown: &str) -> Vec<Statement> {
    let fact = regex::Regex::new(r"\[(F\d+)\]\(#f\d+\)").expect("a pattern");
    let any = regex::Regex::new(r"\s*\[[^\]]*\]\(#[^)]*\)").expect("a pattern");
    let lines = outside_fences(markdown).into_iter().filter(|line| !line.starts_with("| **"));
    let all = lines.filter_map(|line| {
        let facts: BTreeSet<String> = fact.captures_iter(line).map(|found| found[1].to_owned()).collect();
        let text = any.replace_all(line, "").trim().to_owned();
        (!facts.is_empty() && text.chars().any(char::is_alphabetic)).then_some(Statement { text, facts })
    });
    all.collect()
}

/// One element of an XML document.
#[derive(Debug)]
pub struct Element {
    /// Its name.
    pub name: String,
    /// Its attributes.
    pub attributes: Vec<(String, String)>,
}

/// All elements and the text of a document, which must be well-formed.
pub fn xml(text: &str) -> (Vec<Element>, String) {
    let mut reader = Reader::from_str(text);
    reader.config_mut().check_end_names = true;
    let (mut elements, mut words, mut depth) = (Vec::new(), String::new(), 0_usize);
    loop {
        let event = reader.read_event();
        match event.unwrap_or_else(|error| panic!("{error} at {}", reader.error_position())) {
            Xml::Start(start) => {
                depth += 1;
                elements.push(element(&start));
            }
            Xml::Empty(start) => elements.push(element(&start)),
            Xml::End(_) => depth -= 1,
            Xml::Text(text) => words.push_str(&text.xml10_content()),
            Xml::Eof => break,
            _ => {}
        }
    }
    assert_eq!(depth, 0, "every element is closed");
    (elements, words)
}

fn element(start: &quick_xml::events::BytesStart<'_>) -> Element {
    let attributes = start.attributes().map(|attribute| {
        let attribute = attribute.expect("a well-formed attribute");
        let name = attribute.key.as_ref().to_owned();
        (name, attribute.normalized_value(quick_xml::XmlVersion::Implicit1_0).expect("a value").into_owned())
    });
    Element { name: start.name().as_ref().to_owned(), attributes: attributes.collect() }
}
