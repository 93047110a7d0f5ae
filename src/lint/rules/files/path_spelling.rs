use labrun_compose::files::Respelled;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "path-spelling",
    code: Code::InvalidCompose,
    effect: Effect::Start,
    explanation: Explanation {
        en: "Windows accepts `\\` in paths, and both Windows and macOS ignore the case of names. Linux needs `/` and \
             the exact case, so it does not find a file by such a path. labrun still uses the file that the path was \
             meant to name.",
        ru: "Windows допускает в путях `\\`, а регистр букв в именах не важен ни в Windows, ни в macOS. В Linux нужны \
             `/` и точный регистр, поэтому по такому пути файл не будет найден. labrun всё же берёт тот файл, который \
             имелся в виду.",
    },
    example: Example { file: "compose.yaml", wrong: "./HAProxy.cfg", right: "./haproxy.cfg", setup: &[] },
    check: |context| context.respelled.iter().filter_map(|one| check(context, one)).collect(),
};

fn check(context: &Context, Respelled { file, span, written, resolved }: &Respelled) -> Option<Problem> {
    let file = context.source(file).filter(|_| context.project.parts.contains(file))?;
    let message = text!(
        "в Linux `{written}` не будет найден; labrun использует `{resolved}`",
        "Linux would not find `{written}`; labrun uses `{resolved}`"
    );
    let help = match span {
        Some(_) => text!("напишите `{resolved}`", "write `{resolved}`"),
        None => text!("переименуйте файл в `{resolved}`", "rename the file to `{resolved}`"),
    };
    Some(Problem::new(message).on(file, span.clone().unwrap_or(0..0)).advice(help).doubtful())
}
