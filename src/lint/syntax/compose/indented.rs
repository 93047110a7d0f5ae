//! Lines with a wrong indentation that leave the file valid YAML. Compose then rejects another line.

use std::ops::Range;

use labrun_locale::{Text, text};
use labrun_yaml::{Entry, Node};

use super::{SERVICE, names};

/// The reason and the advice for a service that is really a key of the service above it.
pub(super) fn key_as_service(service: &Entry, above: Option<&Entry>) -> Option<(Text, Text)> {
    let (key, above) = (&service.key, &above?.key);
    let has_image = ["image", "build", "extends"].iter().any(|key| service.value.get(key).is_some());
    (!has_image && names(SERVICE).any(|name| name == key)).then(|| {
        (
            text!(
                "у `{key}` слишком маленький отступ, и он стал сервисом",
                "`{key}` is not indented enough, and so is a service"
            ),
            text!(
                "начните его в том же столбце, что и другие ключи `{above}`",
                "start it in the same column as the other keys of `{above}`"
            ),
        )
    })
}

/// The dash of an item of `ports` or `volumes` that continues the text of the item above it.
pub(super) fn joined_item(service: &Node, source: &str) -> Option<Range<usize>> {
    let items = ["ports", "volumes"].into_iter().filter_map(|key| service.get(key)).flat_map(Node::items);
    items.filter(|item| item.text().is_some_and(|text| text.contains(" - ") && text.matches(':').count() > 1)).find_map(
        |item| {
            let (first, rest) = source.get(item.span.start..)?.split_once('\n')?;
            let dash = source.len() - rest.trim_start().len();
            (!first.contains(" - ") && rest.trim_start().starts_with("- ")).then_some(dash..dash + 1)
        },
    )
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use labrun_compose::Submission;
    use labrun_yaml::diagnostic::File;

    fn lines(text: &str) -> Vec<usize> {
        let file = Arc::new(File::new("compose.yaml", format!("services:\n  a:\n    image: x\n{text}")));
        let found = crate::diagnostics(&Submission::of(&[Arc::clone(&file)]));
        let moved = found.iter().filter(|it| it.message.en().contains("indented"));
        moved.map(|it| file.position(it.labels[0].0.start).0).collect()
    }

    #[test]
    fn the_moved_line_is_named() {
        assert_eq!(lines("    volumes:\n      - ./a:/a\n        - ./b:/b\n"), [6]);
        assert_eq!(lines("    volumes:\n      - ./a - b:/a:ro\n      - ./b:/b\n"), [0; 0]);
        assert_eq!(lines("  depends_on:\n      b: {condition: service_started}\n"), [4]);
        assert_eq!(lines("  init:\n    image: y\n    prots: [1]\n"), [0; 0]);
    }
}
