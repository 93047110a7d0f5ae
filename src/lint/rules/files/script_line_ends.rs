use labrun_compose::project::Service;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "script-line-ends",
    code: Code::CannotStart,
    effect: Effect::Start,
    explanation: Explanation {
        en: "A script's first line names its interpreter. Windows ends lines with CR and LF, and Linux reads the CR \
             as part of the interpreter's name. No interpreter has that name, so the container says that a file is \
             not found, although the script exists.",
        ru: "В первой строке скрипта указан интерпретатор. Windows заканчивает строки символами CR и LF, а Linux \
             считает CR частью имени интерпретатора. Интерпретатора с таким именем нет, поэтому контейнер сообщает, \
             что файл не найден, хотя скрипт на месте.",
    },
    example: Example {
        file: "start.sh",
        wrong: "#!/bin/sh\r",
        right: "#!/bin/sh",
        setup: &[
            ("start.sh", "", "#!/bin/sh\nexec patroni /etc/patroni.yml\n"),
            ("Dockerfile", "", "COPY start.sh /start.sh\n"),
            ("compose.yaml", "command: patroni /etc/patroni.yml", "command: /start.sh"),
        ],
    },
    check: |context| context.each_service(check),
};

fn check(context: &Context, service: &Service) -> Option<Problem> {
    let script = service.startup.scripts.first()?;
    let line = script.text.split_once('\n')?.0.strip_suffix('\r').filter(|line| line.starts_with("#!"))?;
    let is_run_directly = service.command.first()?.rsplit('/').next() == script.name.rsplit('/').next();
    let mut build = context.built(service).into_iter().flat_map(|built| built.stage.commands());
    let may_be_converted = build.any(|command| command.texts().any(|word| CONVERTERS.contains(&word)));
    let name = &script.name;
    let message = text!(
        "{name} не запускается: в нём переводы строк Windows (CRLF)",
        "{name} does not run: it has the line ends of Windows (CRLF)"
    );
    let help = text!(
        "сохраните его с переводами строк LF и добавьте `*.sh text eol=lf` в .gitattributes",
        "save it with LF line ends, and add `*.sh text eol=lf` to .gitattributes"
    );
    (is_run_directly && !may_be_converted).then(|| Problem::new(message).on(script, 0..line.len()).advice(help))
}

/// Programs with which a build can remove the CR.
const CONVERTERS: [&str; 6] = ["dos2unix", "fromdos", "sed", "tr", "awk", "perl"];
