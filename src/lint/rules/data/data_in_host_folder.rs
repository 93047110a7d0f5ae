use labrun_compose::member::Member;
use labrun_compose::origin;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::settings::DATA_DIR;
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "data-in-host-folder",
    code: Code::CannotStart,
    effect: Effect::Start,
    explanation: Explanation {
        en: "If a mounted folder is missing on a Linux host, Docker creates it with root as the owner. PostgreSQL \
             then has no permission to write to the folder. Docker Desktop hides this problem, so the project works \
             only on some computers.",
        ru: "Если подключаемой папки нет на хосте с Linux, Docker создаёт её с владельцем root. Тогда у PostgreSQL \
             нет права писать в эту папку. Docker Desktop скрывает эту проблему, поэтому проект работает не на всех \
             компьютерах.",
    },
    example: Example {
        file: "compose.yaml",
        wrong: "- ./data/first:/var/lib/postgresql/data",
        right: "- first-data:/var/lib/postgresql/data",
        setup: &[],
    },
    check: |context| context.each_node(check),
};

fn check(context: &Context, member: &Member) -> Option<Problem> {
    let service = member
        .service
        .as_ref()
        .filter(|service| member.is_whole && !service.startup.runs(&["chown", "chmod", "install"]))?;
    let (volume, _) = origin::mount(service, &member.known(&DATA_DIR)?)?;
    let folder =
        volume.source.as_ref().filter(|source| volume.is_path && context.folder.exists(source) == Some(false))?;
    let message = text!(
        "`{}` не может писать в {folder}: папка принадлежит root",
        "`{}` may not write to {folder}: the folder belongs to root",
        service.name
    );
    let help = text!(
        "в Linux папка хоста сохраняет владельца, а недостающую Docker создаёт для root; используйте именованный том",
        "on Linux, a folder of the host keeps its owner, and Docker creates a missing one for root; use a named volume"
    );
    Some(Problem::new(message).within(context, &volume.at).advice(help).doubtful())
}
