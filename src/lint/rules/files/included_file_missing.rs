use labrun_yaml::Node;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::syntax::rejected_by_compose;
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "included-file-missing",
    code: Code::InvalidCompose,
    effect: Effect::Build,
    explanation: Explanation {
        en: "Compose needs every file that `include` or `extends` names.",
        ru: "Compose нужен каждый файл, названный в `include` или `extends`.",
    },
    example: Example {
        file: "compose.yaml",
        wrong: "include: [absent.yaml]",
        right: "include: [web.yaml]",
        setup: &[("compose.yaml", "", "include: [web.yaml]"), ("web.yaml", "", "services: {web: {image: nginx}}")],
    },
    check,
};

fn check(context: &Context) -> Vec<Problem> {
    let mut problems = Vec::new();
    // The paths in a file of another folder are relative to that one, or to the first file.
    for (file, tree) in context.compose_trees.iter().filter(|(file, _)| context.folder.is_at_home(&file.name)) {
        let services = tree.get("services").map(Node::entries).unwrap_or_default();
        let extended = services.iter().filter_map(|service| service.value.find(&["extends", "file"]));
        let included = tree.get("include").map(Node::items).unwrap_or_default();
        for node in included.iter().map(|item| item.get("path").unwrap_or(item)).chain(extended).take(100) {
            if let Some(path) =
                node.text().map(|path| context.folder.at_home(path)).filter(|path| context.folder.lacks(path))
            {
                let reason = text!("в проекте нет файла {path}", "the project has no file {path}");
                let help = text!("добавьте файл или исправьте путь", "add the file, or correct the path");
                problems.push(rejected_by_compose(&reason).on(file, node.span.clone()).advice(help));
            }
        }
    }
    problems
}
