//! A plan for a POSIX shell, which the script `labrun` evaluates.

use super::{Question, Step, is_plain, list_containers};

/// A shell drops the character 0, so the word would be another one.
pub(super) fn can_pass(word: &str) -> bool {
    !word.contains('\0')
}

/// The script with these steps.
pub(super) fn render(steps: &[Step]) -> String {
    let mut script: String = steps.iter().map(render_step).collect();
    script += "exit \"${status:-0}\"\n";
    script
}

fn render_step(step: &Step) -> String {
    match step {
        Step::Prepare(arguments, on_failure) => {
            format!("if ! message=$({} 2>&1 >/dev/null); then\n{}fi\n", docker(arguments), ask(on_failure))
        }
        Step::Require(arguments) => format!("{} || exit\n", docker(arguments)),
        Step::Attempt(arguments) => format!("{} >/dev/null\n", docker(arguments)),
        Step::IfSucceeds(test, then) => {
            let then: String = then.iter().map(|arguments| format!("{} >/dev/null\n", docker(arguments))).collect();
            format!("if {} >/dev/null 2>&1; then\n{then}fi\n", docker(test))
        }
        Step::Build { find, dockerfile, build, on_failure } => format!(
            "if [ -z \"$({})\" ] && ! {} | {} >&2; then\n{}fi\n",
            docker(find),
            docker(dockerfile),
            docker(build),
            ask(on_failure)
        ),
        Step::OpenWhenWritten(path) => open_when_written(&quote(path)),
        Step::Command { arguments, container } => command(arguments, container.as_deref()),
        Step::Ask(question) => ask(question),
        Step::Exit(code) => format!("exit {code}\n"),
    }
}

/// A shell handles no signal while a program runs in the foreground, so `docker` runs in the background. It gets Ctrl-C
/// from the terminal. A second signal would tell labrun not to clean up, so the script passes on only the others.
fn command(arguments: &[String], container: Option<&str>) -> String {
    let mut script = format!(
        "trap : INT QUIT\n\
         {{ {} <&3 3<&- & }} 3<&0\n\
         client=$!\n\
         trap 'kill \"$client\" 2>/dev/null' TERM HUP\n\
         while wait \"$client\"; status=$?; [ \"$status\" -gt 128 ] && kill -0 \"$client\" 2>/dev/null; do :; done\n\
         trap - INT QUIT TERM HUP\n",
        docker(arguments)
    );
    if let Some(container) = container {
        script += &format!("[ \"$status\" = 0 ] || docker kill --signal HUP {} >/dev/null 2>&1\n", quote(container));
    }
    script
}

fn open_when_written(path: &str) -> String {
    format!(
        "rm -f {path}\n\
         (\n\
         for _ in 1 2 3 4 5 6 7 8 9 10; do [ -s {path} ] || sleep 1; done\n\
         [ -s {path} ] && {{ xdg-open {path} || open {path}; }}\n\
         ) >/dev/null 2>&1 &\n"
    )
}

fn ask(question: &Question) -> String {
    let mut script = format!("set -- {}\n", line(&question.options));
    for choices in question.choices.iter().filter(|choices| !choices.is_empty()) {
        let branches = choices.iter().map(|choice| {
            let test = if choice.is_folder { "-d" } else { "-e" };
            format!("if [ {test} {} ]; then set -- \"$@\" {}\n", quote(&choice.path), line(&choice.mount))
        });
        script += &(Vec::from_iter(branches).join("el") + "fi\n");
    }
    script
        + &format!(
            "steps=$({{ {}; printf '%s\\n' \"${{message-}}\"; }} | docker \"$@\" {}) || exit 4\neval \"$steps\"\n",
            docker(&list_containers()),
            line(&question.call)
        )
}

fn docker(arguments: &[String]) -> String {
    format!("docker {}", line(arguments))
}

fn line(words: &[String]) -> String {
    Vec::from_iter(words.iter().map(|word| quote(word))).join(" ")
}

/// The text as one word.
pub fn quote(word: &str) -> String {
    if is_plain(word) { word.to_owned() } else { format!("'{}'", word.replace('\'', r"'\''")) }
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::super::{Choice, words};
    use super::*;

    /// Runs the steps with a function in place of `docker`, and returns the output and the exit code.
    fn run(docker: &str, steps: &[Step]) -> (String, Option<i32>) {
        let script = format!("docker() {{ {docker}; }}\n{}", render(steps));
        let output = Command::new("sh").args(["-c", &script]).output().unwrap();
        (String::from_utf8(output.stdout).unwrap(), output.status.code())
    }

    #[test]
    fn the_command_gets_its_words_and_gives_its_exit_code() {
        let arguments = words(["it's", "$(id) `id` *", "", "лаба\n1"]);
        let (output, code) = run("printf '<%s>' \"$@\"; return 3", &[Step::Command { arguments, container: None }]);
        assert_eq!((output.as_str(), code), ("<it's><$(id) `id` *><><лаба\n1>", Some(3)));
    }

    #[test]
    fn a_required_step_that_fails_ends_the_script_with_its_code() {
        let steps = [Step::Require(words(["0"])), Step::Require(words(["2"])), Step::Require(words(["0"]))];
        assert_eq!(run("echo $1; return $1", &steps), ("0\n2\n".to_owned(), Some(2)));
    }

    #[test]
    fn a_failure_asks_again_with_the_message_and_the_first_folder_that_exists() {
        let choice = |path: &str| Choice { path: path.to_owned(), is_folder: true, mount: words([path]) };
        let choices = vec![["/etc/passwd", "/etc", "/"].map(choice).to_vec(), vec![choice("/nonexistent")]];
        let question = Question { options: words(["run"]), choices, call: words(["image"]) };
        let docker = r#"case $1 in start) echo taken >&2; return 1 ;; run) echo "echo $* $(cat); exit 9" ;; esac"#;
        let steps = [Step::Prepare(words(["start"]), Box::new(question)), Step::Exit(0)];
        assert_eq!(run(docker, &steps), ("run /etc image taken\n".to_owned(), Some(9)));
    }
}
