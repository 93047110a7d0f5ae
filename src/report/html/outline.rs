//! Joins the report and the files beside it into one page with a table of contents.

use crate::picture::svg::escape;
use crate::words::Words;

const ANCHOR: &str = "<p><a id=\"";

/// The body of the page. `beside` is not printed.
pub fn joined(report: &str, beside: &str, words: &Words) -> String {
    let beside = with_entries(beside, words).replace("<h2>", "<h3>").replace("</h2>", "</h3>");
    let beside = beside.replace("<h1>", "<h2>").replace("</h1>", "</h2>");
    let page = if beside.is_empty() {
        report.to_owned()
    } else {
        format!("{report}<span id=\"closed\"></span><div class=\"beside\">\n{beside}</div>\n")
    };
    let mut pieces = page.split("<h2>");
    let start = pieces.next().unwrap_or_default();
    let (mut contents, mut rest) = (String::new(), String::new());
    for (piece, number) in pieces.zip(1..) {
        let heading = piece.split("</h2>").next().unwrap_or_default();
        let text = String::from_iter(heading.split('<').map(|part| part.rsplit('>').next().unwrap_or_default()));
        contents += &format!("<li><a href=\"#section-{number}\">{text}</a></li>");
        rest += &format!("<h2 id=\"section-{number}\">{piece}");
    }
    format!("{start}<nav aria-label=\"{}\"><ul>{contents}</ul></nav>\n{rest}", escape(words.label("contents")))
}

/// Makes a section of what follows each anchor of evidence. The style sheet opens it over the report when a link leads to it.
fn with_entries(html: &str, words: &Words) -> String {
    let mut pieces = html.split(ANCHOR);
    let start = pieces.next().unwrap_or_default().to_owned();
    // The target of this link has a fixed position, so the page does not scroll.
    let close = format!("<a class=\"close\" href=\"#closed\">{}</a>", escape(words.label("close")));
    pieces.fold(start, |all, piece| match piece.split_once("\"></a></p>") {
        Some((id, entry)) if super::is_evidence(id) => {
            format!("{all}<section class=\"entry\" id=\"{id}\">{close}{entry}</section>\n")
        }
        _ => all + ANCHOR + piece,
    })
}
