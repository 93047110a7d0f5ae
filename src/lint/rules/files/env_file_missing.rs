use std::collections::HashSet;

use labrun_compose::kind;
use labrun_yaml::Node;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::syntax::rejected_by_compose;
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "env-file-missing",
    code: Code::InvalidCompose,
    effect: Effect::Build,
    explanation: Explanation {
        en: "If a file listed under `env_file` is missing, Compose starts nothing. The exception is a file whose \
             entry has `required: false`.",
        ru: "Если файла, указанного в `env_file`, нет, Compose ничего не запускает. Исключение — файл, у которого \
             указано `required: false`.",
    },
    example: Example {
        file: "compose.yaml",
        wrong: "    env_file: absent.env\n",
        right: "    env_file: proxy.env\n",
        setup: &[("compose.yaml", "  proxy:\n", "  proxy:\n    env_file: proxy.env\n"), ("proxy.env", "", "A=1\n")],
    },
    check,
};

fn check(context: &Context) -> Vec<Problem> {
    let items =
        context.definitions("services").filter_map(|(_, service)| service.value.get("env_file")).flat_map(Node::items);
    let optional =
        items.filter(|item| item.get("required").is_some_and(|flag| flag.scalar().as_deref() != Some("true")));
    let optional: HashSet<_> = optional.filter_map(|item| item.get("path")?.text()).map(kind::last_part).collect();
    let (mut seen, mut problems) = (HashSet::new(), Vec::new());
    for service in context.services() {
        for path in service.unread_env_files.iter().chain(&service.missing_dotenv) {
            if context.folder.exists(path) != Some(false)
                || optional.contains(&kind::last_part(path))
                || !seen.insert(path)
            {
                continue;
            }
            let problem = match context.folder.lacks(path) {
                true => rejected_by_compose(&text!("в проекте нет файла {path}", "the project has no file {path}")),
                false => Problem::new(text!(
                    "перед запуском нужно создать {path}",
                    "{path} must be created before the start"
                ))
                .doubtful(),
            };
            problems.push(problem.within(context, &service.at).advice(text!(
                "добавьте этот файл или исправьте его путь в `env_file`",
                "add the file, or correct its path in `env_file`"
            )));
        }
    }
    problems
}
