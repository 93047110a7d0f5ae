//! What to advise if a command finds no deployment.

use std::path::{Path, PathBuf};

use labrun_lab::{Text, text};
use labrun_operation::launched;

use super::{location, name_of, names};

/// The advice for a command that works with a deployment.
pub fn advice(output: &Path) -> Text {
    others(output, &kept_by_launcher(), "status")
        .unwrap_or_else(|| text!("создать: labrun deploy", "create one: labrun deploy"))
}

/// The advice for `destroy`, whose user wants no new deployment.
pub fn advice_for_removal(output: &Path) -> Text {
    others(output, &kept_by_launcher(), "destroy").unwrap_or_else(|| {
        text!(
            "здесь нечего удалять; развёртывание из другой папки удаляйте в ней",
            "there is nothing to remove here; remove a deployment in the folder in which you have made it"
        )
    })
}

fn kept_by_launcher() -> Vec<PathBuf> {
    std::env::var(launched::DEPLOYMENTS).unwrap_or_default().lines().map(PathBuf::from).collect()
}

/// Names the deployments that exist. Those in other folders get the command `verb`.
fn others(output: &Path, kept: &[PathBuf], verb: &str) -> Option<Text> {
    let here = names(output);
    if !here.is_empty() {
        return Some(text!("есть такие развёртывания: {}", "existing deployments: {}", here.join(", ")));
    }

    let output = std::path::absolute(output).ok()?;
    let describe = |dir: &PathBuf| {
        let name = name_of(dir);
        if dir.parent() == Some(&output) {
            let destroy = location::command("destroy", dir);
            return text!(
                "у {name} нет файла состояния, но его контейнер остался; удалить его вместе с данными: {destroy}",
                "{name} has no state file, but its container is left; to remove it with its data: {destroy}"
            );
        }
        let command = location::command(verb, dir);
        text!("{name} развёрнут в другой папке: {command}", "{name} was deployed in another folder: {command}")
    };
    (!kept.is_empty()).then(|| Text::join(&Vec::from_iter(kept.iter().map(describe)), "\n"))
}

#[cfg(test)]
#[test]
fn the_deployments_of_the_launcher_are_named_with_a_command_that_helps() {
    let kept = ["/project/output/deleted", "/labrun/output/sample"].map(PathBuf::from);
    assert_eq!(
        others(Path::new("/project/./output"), &kept, "status").unwrap().en(),
        "deleted has no state file, but its container is left; to remove it with its data: \
         labrun destroy --output /project/output --name deleted\n\
         sample was deployed in another folder: labrun status --output /labrun/output --name sample"
    );
    assert!(!advice_for_removal(Path::new("/project/output")).en().contains("labrun deploy"));
}
