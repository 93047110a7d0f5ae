use labrun_compose::base::{Base, Product};
use labrun_compose::project::Dockerfile;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::facts;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::syntax::rejected_by_builder;
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "pip-outside-venv",
    code: Code::CannotStart,
    effect: Effect::Build,
    explanation: Explanation {
        en: "Since Debian 12, pip refuses to install packages into the system's Python (PEP 668). Older tutorials \
             still install packages that way. Use a virtual environment instead.",
        ru: "Начиная с Debian 12 pip отказывается ставить пакеты в Python системы (PEP 668). В старых руководствах \
             пакеты ставят именно так. Используйте виртуальное окружение.",
    },
    example: Example {
        file: "Dockerfile",
        wrong: "RUN pip3 install",
        right: "RUN python3 -m venv /opt/patroni && /opt/patroni/bin/pip install",
        setup: &[],
    },
    check: |context| context.each_build(check),
};

/// What permits the installation, or can select another Python.
const EXCEPTIONS: [&str; 11] = [
    "break-system",
    "BREAK_SYSTEM",
    "EXTERNALLY",
    "pip.conf",
    "activate",
    "PATH",
    "--target",
    "--prefix",
    "--root",
    "--python",
    "/usr/local",
];

fn check(context: &Context, built: &Dockerfile) -> Option<Problem> {
    let base = Base::of(built.base.as_deref()?)
        .filter(|base| base.product != Product::Python && !built.stage.has_other_sources())?;
    facts::MANAGED_PYTHON.value.iter().find(|release| facts::is_release(&base, release))?;
    let at = built.stage.needs(|command| {
        let words: Vec<_> = command.texts().collect();
        matches!(words[..], ["pip" | "pip3", "install", ..] | ["python3", "-m", "pip", "install", ..])
            && !command.has("-t")
            && !words.iter().any(|word| word.starts_with('$'))
    })?;
    let mut so_far = built.stage.steps.iter().filter(|step| step.at.line <= at.line);
    if so_far.any(|step| EXCEPTIONS.iter().any(|text| step.text.contains(text))) {
        return None;
    }
    let reason = text!(
        "pip отказывается менять Python системы (externally-managed-environment)",
        "pip refuses to change the system's Python (externally-managed-environment)"
    );
    let help = text!(
        "создайте окружение через `python3 -m venv` или добавьте `--break-system-packages`",
        "create an environment with `python3 -m venv`, or add `--break-system-packages`"
    );
    Some(rejected_by_builder(&reason).within(context, at).advice(help))
}
