//! Tells the reader of a report that the checks ran on a copy. docs/instructors/isolation.md has every detail.

use labrun_lab::model::{Text, Topology};
use labrun_lab::text;

/// One sentence, with only the differences that a reader can notice in the report.
pub fn in_copy(topology: &Topology, has_writable_mounts: bool) -> Text {
    let mut differences = vec![text!("без опубликованных портов", "without published ports")];
    if has_writable_mounts {
        differences.push(text!(
            "с правом записи в подключаемые файлы для всех пользователей",
            "with mounted files that all users may write"
        ));
    }
    for client in topology.client_names() {
        differences.push(text!("с клиентом лабораторной `{client}`", "with the lab's client `{client}`"));
    }

    let differences = Text::join(&differences, ", ");
    text!(
        "Проверки и команды в терминалах программа labrun выполнила на изолированной копии проекта ({differences}), \
         контейнеры которой названы в отчёте так же, как в проекте.",
        "The program labrun ran the checks and the commands in the terminals on an isolated copy of the project \
         ({differences}), whose containers have the project's names in this report."
    )
}
