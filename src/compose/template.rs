//! Configuration files of Patroni that are only complete in the container: templates, and here-documents in scripts.
//!
//! What a script fills in becomes a variable without a value. Every byte keeps its position, so that findings point into
//! the original file.

use std::sync::Arc;

use crate::lab::diagnostic::File;
use crate::lab::yaml::{self, Node};

/// The brackets around what a shell or a template engine replaces.
const BRACKETS: [(&str, &str); 3] = [("{{", "}}"), ("$(", ")"), ("`", "`")];

/// Parses a template.
pub fn parse(file: &File) -> Option<Node> {
    let text: String = file.text.split_inclusive('\n').map(with_variables).collect();
    let file = Arc::new(File::new(file.name.clone(), text));
    let mut tree = yaml::parse(&file).ok()?;
    yaml::PlainScalars::of(&file.text).set_types(&mut tree);
    tree.remove_replaced();
    Some(tree)
}

fn with_variables(line: &str) -> String {
    let mut line = line.to_owned();
    for (open, close) in BRACKETS {
        let mut from = 0;
        while let Some(start) = line[from..].find(open).map(|start| from + start) {
            let Some(length) = line[start + open.len()..].find(close) else { break };
            from = start + open.len() + length + close.len();
            line.replace_range(start..from, &format!("${}", "_".repeat(from - start - 1)));
        }
    }
    line
}
