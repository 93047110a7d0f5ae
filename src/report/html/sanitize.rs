//! Sanitizes raw HTML in the Markdown: only the few tags that reports themselves use are kept, all others are shown as
//! text.

use crate::picture::svg::escape;

/// Tags that are kept.
const TAGS: [&str; 6] = ["</a>", "<br/>", "<details>", "</details>", "<summary>", "</summary>"];

/// The tags that centre a text and that end a page.
const DIVS: [&str; 3] =
    ["<div align=\"center\">", "<div style=\"page-break-after: always\">", "<div style=\"page-break-after: always;\">"];
const END_OF_DIV: &str = "</div>";

/// A line of an HTML block. It can also begin and end `DIVS`, of which `open` are open, but cannot end the page's own.
pub fn block(line: &str, open: &mut usize) -> String {
    let (mut out, mut rest) = (String::new(), line);
    loop {
        let tag = match DIVS.iter().find(|tag| rest.starts_with(**tag)) {
            Some(tag) => tag,
            None if *open > 0 && rest.starts_with(END_OF_DIV) => END_OF_DIV,
            None => break,
        };
        *open = if tag == END_OF_DIV { *open - 1 } else { *open + 1 };
        out.push_str(tag);
        rest = &rest[tag.len()..];
    }
    match rest.trim_end().strip_suffix(END_OF_DIV).filter(|_| *open > 0) {
        Some(text) => {
            *open -= 1;
            out + &html(text) + END_OF_DIV + "\n"
        }
        None => out + &html(rest),
    }
}

/// The HTML with all tags escaped except those that reports use.
pub fn html(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    let mut rest = text;
    while let Some(start) = rest.find('<') {
        let (before, tag) = rest.split_at(start);
        out.push_str(&plain(before));
        match ours(tag) {
            Some(length) => {
                out.push_str(&tag[..length]);
                rest = &tag[length..];
            }
            None => {
                out.push_str("&lt;");
                rest = &tag[1..];
            }
        }
    }
    out.push_str(&plain(rest));
    out
}

/// Text between tags. Line ends are kept, because they end blocks.
fn plain(text: &str) -> String {
    text.split('\n').map(escape).collect::<Vec<_>>().join("\n")
}

/// The length of the tag at the start of the text, if it is kept: one of `TAGS`, or `<a id="…">`, perhaps with the same `name`.
fn ours(text: &str) -> Option<usize> {
    if let Some(tag) = TAGS.iter().find(|tag| text.starts_with(**tag)) {
        return Some(tag.len());
    }
    let rest = text.strip_prefix("<a id=\"")?;
    let name = rest.find('"')?;
    let good = !rest[..name].is_empty() && rest[..name].bytes().all(|b| b.is_ascii_alphanumeric() || b == b'-');
    let ends = ["\">".to_owned(), format!("\" name=\"{}\">", &rest[..name])];
    let end = ends.iter().find(|end| good && rest[name..].starts_with(end.as_str()))?;
    Some(text.len() - rest.len() + name + end.len())
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn tags_of_reports_are_kept() {
        for tag in ["<details><summary>text</summary>", "</details>", "<a id=\"f12\"></a>", "<a id=\"a\" name=\"a\">"] {
            assert_eq!(html(tag), tag);
        }
    }

    #[test]
    fn a_text_can_be_centred_but_cannot_end_the_pages_own_elements() {
        let mut open = 0;
        let lines = [DIVS[0], "</div></div>", "<div onclick=\"x\">"].map(|line| block(line, &mut open));
        assert_eq!(lines, [DIVS[0], "</div>&lt;/div&gt;", "&lt;div onclick=&quot;x&quot;&gt;"]);
    }

    #[test]
    fn other_tags_are_escaped() {
        assert_eq!(html("<b>x</b>"), "&lt;b&gt;x&lt;/b&gt;");
        assert_eq!(html("<a id=\"x\" onclick=\"y\">"), "&lt;a id=&quot;x&quot; onclick=&quot;y&quot;&gt;");
        assert_eq!(html("<details open>"), "&lt;details open&gt;");
    }

    proptest! {
        #[test]
        fn only_tags_of_reports_remain(text in "[<>a-z/\"= &]{0,60}") {
            let clean = html(&text);
            for tag in clean.split('<').skip(1) {
                prop_assert!(ours(&format!("<{tag}")).is_some(), "{clean}");
            }
        }
    }
}
