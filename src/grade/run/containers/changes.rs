//! Tells the reader of a report how the copy differed from the project. docs/instructors/isolation.md has every detail.

use labrun_lab::model::{Text, Topology};
use labrun_lab::text;

/// The report itself names an added statistics page, as it can tell that from the run.
pub fn in_copy(topology: &Topology, has_postgres: bool, has_writable_mounts: bool) -> Vec<Text> {
    let mut changes = vec![text!(
        "Проверки шли на изолированной копии проекта: у неё другие имена контейнеров и адреса, свои настройки DNS, ограничения памяти \
         и процессора, нет опубликованных портов и интернета, а подключаемые файлы в неё скопированы.",
        "The checks ran on an isolated copy of the project: it has other container names and addresses, its own DNS settings, limits \
         for memory and processor time, no published ports and no Internet, and mounted files are copied into it."
    )];
    if has_writable_mounts {
        changes.push(text!(
            "Эти файлы открыты на запись всем пользователям.",
            "These files were made writable for all users."
        ));
    }
    for client in topology.client_names() {
        changes.push(text!(
            "В сети копии добавлен клиент лабораторной, контейнер `{client}`.",
            "The lab's client, the container `{client}`, was added to the copy's networks."
        ));
    }
    if has_postgres {
        changes.push(text!(
            "В копии ZooKeeper, если он есть, запускается раньше узлов, а пока создаются реплики, labrun выполняет на лидере `CHECKPOINT`.",
            "In a copy, ZooKeeper, if there is one, starts before the nodes, and labrun runs `CHECKPOINT` on the leader while \
             standbys are being created."
        ));
    }
    changes
}
