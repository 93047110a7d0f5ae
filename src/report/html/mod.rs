//! The report as one HTML page, generated from its Markdown. Pictures and styles are inlined, there are no scripts, and
//! nothing is fetched; the page's content security policy enforces this in the browser.

mod code;
mod outline;
mod sanitize;
mod table;

use pulldown_cmark::{CodeBlockKind, CowStr, Event, Options, Parser, Tag, TagEnd};

use super::draw::Picture;
use super::files::Files;
use super::picture::svg::escape;
use super::words::Words;
use table::Table;

/// The Markdown dialect of reports: CommonMark with GFM's tables and strikethrough.
pub fn options() -> Options {
    Options::ENABLE_TABLES | Options::ENABLE_STRIKETHROUGH
}

/// The complete page for the Markdown.
pub fn page(
    files: &Files,
    (title, lang): (&str, &str),
    words: &Words,
    styles: &[&str],
    pictures: &[Picture],
) -> String {
    let [report, evidence, by_hand] = [&files.report, &files.evidence, &files.by_hand].map(|text| body(text, pictures));
    document(&outline::joined(&report, &(by_hand + &evidence), words), (title, lang), styles, "")
}

/// The page for a report whose pictures are files. `data_url` returns the content of one.
pub fn page_with_files(
    markdown: &str,
    heading: (&str, &str),
    words: &Words,
    styles: &[&str],
    data_url: &dyn Fn(&str) -> Option<String>,
) -> String {
    // In an `img` element, a picture can neither run scripts nor load anything.
    let figure = |path: &str| {
        let url = escape(&data_url(path)?);
        Some(format!(
            "<span class=\"figure\" style=\"display:block\"><img style=\"max-width:100%\" src=\"{url}\"></span>"
        ))
    };
    document(&outline::joined(&with_figures(markdown, &figure), "", words), heading, styles, "; img-src data:")
}

fn document(body: &str, (title, lang): (&str, &str), styles: &[&str], further_policy: &str) -> String {
    let css: String = styles.iter().map(|css| css.replace('<', "")).collect();
    format!(
        concat!(
            "<!doctype html>\n<html lang=\"{lang}\">\n<head>\n<meta charset=\"utf-8\">\n",
            "<meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n",
            "<meta name=\"color-scheme\" content=\"light dark\">\n",
            "<meta http-equiv=\"Content-Security-Policy\" content=\"default-src 'none'; style-src 'unsafe-inline'{policy}\">\n",
            "<title>{title}</title>\n<style>\n{css}</style>\n</head>\n<body>\n<main>\n{body}</main>\n</body>\n</html>\n"
        ),
        lang = escape(lang),
        title = escape(title),
        css = css,
        policy = further_policy,
        body = body
    )
}

/// The Markdown as HTML.
pub fn body(markdown: &str, pictures: &[Picture]) -> String {
    with_figures(markdown, &|path| {
        let picture = pictures.iter().find(|picture| picture.path == path)?;
        // A stylesheet of a lab that does not know the narrow picture leaves it hidden.
        Some(format!(
            "<span class=\"figure\">{}</span><span class=\"narrow\" hidden=\"\">{}</span>",
            picture.svg.inline(),
            picture.narrow.inline()
        ))
    })
}

/// Returns the HTML for the picture at a path.
type Figure<'f> = &'f dyn Fn(&str) -> Option<String>;

fn with_figures(markdown: &str, figure: Figure<'_>) -> String {
    let mut events = Vec::new();
    let mut writer = HtmlWriter { figure, image: None, code: None, table: None, strong: false, open_divs: 0 };
    for event in Parser::new_ext(markdown, options()) {
        writer.take(event, &mut events);
    }
    let mut html = String::with_capacity(markdown.len() * 2);
    pulldown_cmark::html::push_html(&mut html, events.into_iter());
    html + &"</div>".repeat(writer.open_divs)
}

/// The elements that are open.
struct HtmlWriter<'p> {
    figure: Figure<'p>,
    /// The picture's path, and its alternative text so far.
    image: Option<(String, String)>,
    /// The block's language, and its text so far.
    code: Option<(String, String)>,
    table: Option<Table>,
    /// Whether bold text has just started.
    strong: bool,
    open_divs: usize,
}

impl HtmlWriter<'_> {
    fn take<'e>(&mut self, event: Event<'e>, events: &mut Vec<Event<'e>>) {
        if let Some((path, mut alt)) = self.image.take() {
            match event {
                Event::End(TagEnd::Image) => events.push(raw(self.picture(&path, &alt))),
                Event::Text(text) | Event::Code(text) => {
                    alt.push_str(&text);
                    self.image = Some((path, alt));
                }
                _ => self.image = Some((path, alt)),
            }
            return;
        }
        if let Some((language, mut text)) = self.code.take() {
            match event {
                Event::End(TagEnd::CodeBlock) => events.push(raw(code::block(&language, &text))),
                Event::Text(more) => {
                    text.push_str(&more);
                    self.code = Some((language, text));
                }
                _ => self.code = Some((language, text)),
            }
            return;
        }
        if std::mem::take(&mut self.strong) {
            let class = match &event {
                Event::Text(text) => verdict_class(text),
                _ => None,
            };
            events.push(raw(class.map_or("<strong>".to_owned(), |class| format!("<strong class=\"v {class}\">"))));
        }
        if let Some(html) = self.table.as_mut().and_then(|table| in_table(table, &event)) {
            events.push(raw(html));
            return;
        }
        match event {
            Event::Start(Tag::Image { dest_url, .. }) => self.image = Some((dest_url.into_string(), String::new())),
            Event::Start(Tag::CodeBlock(kind)) => {
                let language = match kind {
                    CodeBlockKind::Fenced(language) => language.into_string(),
                    CodeBlockKind::Indented => String::new(),
                };
                self.code = Some((language, String::new()));
            }
            Event::Start(Tag::Strong) => self.strong = true,
            Event::End(TagEnd::Strong) => events.push(raw("</strong>".to_owned())),
            Event::Start(Tag::Link { dest_url, .. }) => events.push(raw(link(&dest_url))),
            Event::End(TagEnd::Link) => events.push(raw("</a>".to_owned())),
            Event::Start(Tag::Table(alignments)) => {
                let (table, html) = Table::open(alignments);
                self.table = Some(table);
                events.push(raw(html));
            }
            Event::End(TagEnd::Table) => {
                self.table = None;
                events.push(raw("</tbody></table></div>\n".to_owned()));
            }
            Event::Html(html) => events.push(raw(sanitize::block(&html, &mut self.open_divs))),
            Event::InlineHtml(html) => events.push(Event::InlineHtml(CowStr::from(sanitize::html(&html)))),
            other => events.push(other),
        }
    }

    /// Inlines a picture of this report. Other pictures are replaced by their alternative text, because nothing is fetched.
    fn picture(&self, path: &str, alt: &str) -> String {
        (self.figure)(path).unwrap_or_else(|| format!("<em>{}</em>", escape(alt)))
    }
}

/// The HTML of a table's own elements and of the texts in its cells.
fn in_table(table: &mut Table, event: &Event<'_>) -> Option<String> {
    match event {
        Event::Start(tag) => table.start(tag),
        Event::End(tag) => table.end(tag),
        Event::Text(text) => Some(table.text(text)),
        Event::Code(text) => Some(format!("<code>{}</code>", table.text(text))),
        _ => None,
    }
}

fn raw<'e>(html: String) -> Event<'e> {
    Event::InlineHtml(CowStr::from(html))
}

/// Bold text that starts with a verdict's sign is a verdict.
fn verdict_class(text: &str) -> Option<&'static str> {
    let (sign, rest) = text.split_once([' ', super::format::NBSP])?;
    (!rest.is_empty()).then_some(match sign {
        "✓" => "v-pass",
        "✗" => "v-fail",
        "?" => "v-inconclusive",
        "–" => "v-skipped",
        "!" => "v-infra",
        _ => return None,
    })
}

/// Whether an anchor is that of a fact, or of another entry of the evidence.
pub fn is_evidence(anchor: &str) -> bool {
    let is_number = |digits: &str| !digits.is_empty() && digits.bytes().all(|b| b.is_ascii_digit());
    anchor.strip_prefix('f').is_some_and(is_number) || matches!(anchor, "roles" | "record" | "settings")
}

/// Links within the page, and links to the web from the lab's own texts. Other schemes do not become links.
fn link(target: &str) -> String {
    let anchor = target.strip_prefix(super::hand_in::EVIDENCE).unwrap_or(target);
    let class = if anchor.strip_prefix('#').is_some_and(is_evidence) { " class=\"ref\"" } else { "" };
    let safe =
        target.starts_with('#') || ["http://", "https://", "mailto:"].iter().any(|scheme| target.starts_with(scheme));
    if safe { format!("<a{class} href=\"{}\">", escape(target)) } else { format!("<a{class}>") }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::markdown;
    use crate::picture::svg::Svg;

    #[test]
    fn pictures_are_inlined_and_others_are_not_fetched() {
        let picture = || Svg::new(1.0, 1.0, "a");
        let pictures = [Picture { path: "images/a.svg".to_owned(), svg: picture(), narrow: picture() }];
        let html = body("![A](images/a.svg) ![B](https://example.org/b.png)", &pictures);
        assert!(html.contains("<svg") && html.contains("<em>B</em>") && !html.contains("<img"), "{html}");
    }

    #[test]
    fn verdicts_are_coloured() {
        assert!(body("**✓ passed**", &[]).contains("<strong class=\"v v-pass\">✓ passed</strong>"));
        assert!(body("**bold**", &[]).contains("<strong>bold</strong>"));
    }

    #[test]
    fn each_cell_contains_the_title_of_its_column() {
        let html = body("| a `b` | |\n| ---: | --- |\n| 1 | **x** |", &[]);
        let expected = "<thead><tr><th class=\"right\">a <code>b</code></th><th></th></tr></thead>\n<tbody>\n\
                        <tr><td class=\"right\" data-title=\"a b\">1</td><td><strong>x</strong></td></tr>\n</tbody>";
        assert!(html.contains(expected), "{html}");
        let long = body(&format!("| a | b |\n| - | - |\n| `{}` | |", "0".repeat(64)), &[]);
        assert_eq!(long.matches("<wbr/>").count(), 5, "{long}");
    }

    #[test]
    fn markup_in_a_labs_text_is_escaped() {
        let html = body(
            "<script>alert(1)</script>\n\nx <img src=x onerror=y> [a](javascript:alert(1)) <a id=\"ok\"></a>",
            &[],
        );
        assert!(!html.contains("<script") && !html.contains("<img") && !html.contains("javascript:"), "{html}");
        assert!(html.contains("<a id=\"ok\"></a>"));
    }

    proptest! {
        #[test]
        fn text_of_a_fact_never_becomes_markup(text in "[<>a-z/\"'=& !-]{0,60}") {
            let page = format!("{}\n\n{}\n\n{}", markdown::escape(&text), markdown::code(&text), markdown::fence(&text, "console"));
            let html = body(&page, &[]);
            let tags = html.split('<').skip(1).map(|tag| tag.trim_start_matches('/'));
            let ours = ["p>", "code>", "pre>", "pre class=", "span class=", "span>"];
            for tag in tags {
                prop_assert!(ours.iter().any(|known| tag.starts_with(known)), "{tag}");
            }
        }
    }
}
