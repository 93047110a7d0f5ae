//! Decides by its words whether a line of a script may change the configuration of a server.

use crate::kind::last_part;

pub(crate) const ENDINGS: [&str; 4] = [".yml", ".yaml", ".cfg", "patroni.conf"];
/// Programs that can write anything to a configuration file.
const GENERATORS: [&str; 10] =
    ["envtpl", "jinjanate", "p2", "confd", "gomplate", "j2", "jinja2", "yq", "dockerize", "eval"];
/// Programs that can do so if they name the file.
const WRITERS: [&str; 4] = ["perl", "tee", "python", "python3"];
/// The endings of files that scripts often copy, and that are no configuration of Patroni or HAProxy.
const OTHER_ENDINGS: [&str; 9] =
    [".crt", ".key", ".pem", ".pub", "_rsa", "_ed25519", ".sql", "pgpass", "pgbackrest.conf"];

pub(crate) fn tokens(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| c.is_whitespace() || ";&|()\"'`<>=".contains(c)).filter(|token| !token.is_empty())
}

pub(crate) fn runs(line: &str, programs: &[&str]) -> bool {
    tokens(line).any(|token| programs.contains(&token.rsplit('/').next().unwrap_or(token)))
}

/// Whether a line names a file that can be a configuration file.
pub(crate) fn names_configuration(line: &str) -> bool {
    tokens(line).any(|token| token.starts_with('$') || ENDINGS.iter().any(|end| token.contains(end)))
}

/// Whether a line writes to a file that can be a configuration file.
pub(crate) fn writes_configuration(line: &str) -> bool {
    // In `echo "==> $NAME"`, nothing is redirected.
    let is_message = line.starts_with("echo \"") && line.ends_with('"') && line.matches('"').count() == 2;
    let mut targets = line.split('>').skip(1).filter_map(|rest| tokens(rest).next()).filter(|_| !is_message);
    let is_other = |target: &str| {
        let name = last_part(target).to_lowercase();
        // A variable can have only the folder.
        (target.contains('/') && !name.contains(['$', '}']) && !name.contains("patroni") && !name.contains("haproxy"))
            || name
                .split(|c: char| !c.is_alphabetic())
                .any(|word| ["log", "logfile", "pgpass", "pgpassfile"].contains(&word))
    };
    targets
        .any(|target| (target.starts_with('$') && !is_other(target)) || ENDINGS.iter().any(|end| target.ends_with(end)))
}

/// Whether a line has a whole program for `python -c` that writes nothing, such as one that waits for a port or validates a file.
fn only_asks(line: &str) -> bool {
    let program = line.split_once(" -c \"").and_then(|(_, rest)| rest.split_once('"'));
    program.is_some_and(|(program, after)| {
        let has = |names: &[&str]| program.split(|c: char| !c.is_alphabetic()).any(|word| names.contains(&word));
        let may_write = has(&["os", "pathlib", "shutil", "subprocess"])
            || (has(&["open"]) && has(&["write", "writelines", "dump", "print", "w", "a"]));
        program.starts_with("import ")
            && !program.ends_with('\\')
            && !after.replace("||", "").contains('|')
            && !may_write
    })
}

/// Whether a line may write a configuration file from scratch.
pub(crate) fn generates(line: &str) -> bool {
    (runs(line, &GENERATORS) && !line.contains("hostname"))
        || (runs(line, &WRITERS)
            && !line.contains("patroni ")
            && !line.contains("/patroni.py ")
            && !only_asks(line)
            && (names_configuration(line) || line.contains("<<") || line.contains(" -c")))
        || (writes_configuration(line) && !runs(line, &["sed", "envsubst"]))
}

/// Whether a line may edit a configuration file, or put another one in its place.
pub(crate) fn replaces(line: &str) -> bool {
    ((runs(line, &["sed"]) && !filters_value(line)) || (runs(line, &["cp", "mv", "ln"]) && !copies_other_file(line)))
        && (names_configuration(line) || line.contains("patroni") || line.contains("haproxy"))
}

/// Whether the only `sed` of a line changes the output of a program and writes no file: `HOST=$(echo "$URL" | sed …)`.
pub(crate) fn filters_value(line: &str) -> bool {
    line.contains("| sed ")
        && line.matches("sed ").count() == 1
        && !line.contains(['>', '<'])
        && !line.contains("_CONFIGURATION=")
        && !runs(line, &["cat", "tee", "sponge", "dd"])
        && !ENDINGS.iter().any(|end| line.contains(end))
}

/// Whether a line is one command that copies or links something else, such as a certificate.
fn copies_other_file(line: &str) -> bool {
    let command = line.trim_end_matches(" || true").trim_end_matches(" 2>/dev/null");
    let paths: Vec<_> = tokens(command).skip(1).filter(|word| !word.starts_with('-')).collect();
    let Some((target, sources)) = paths.split_last().filter(|_| !command.contains([';', '&', '|'])) else {
        return false;
    };
    let is_other = |path: &&str| OTHER_ENDINGS.iter().any(|end| path.ends_with(end));
    is_other(target) || target.ends_with("patronictl.yaml") || (!sources.is_empty() && sources.iter().all(is_other))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_lines_that_can_reach_a_configuration_count_as_edits() {
        for (line, is_edit) in [
            ("cp /certs/*.crt \"$FOLDER/\" 2>/dev/null || true", false),
            ("cp $SOURCE /etc/patroni/server.key", false),
            ("cp /certs/a.crt /a.yml $FOLDER", true),
            ("cp $A $B && cp /a.key /b.key", true),
            ("ln -s /etc/patroni.yml .config/patroni/patronictl.yaml", false),
            ("HOST=$(echo \"$URL\" | sed 's/:.*//')", false),
            ("echo \"$TEXT\" | sed s/a/b/ > $FILE", true),
            ("TEXT=$(cat $FILE | sed s/a/b/)", true),
            ("sed -i \"s/a/$(echo $B | sed s/c/d/)/\" $FILE", true),
            ("echo $A | python3 -c \"import sys; print(1)\" || true", false),
            ("python3 -c \"import sys; print(1)\" | sh", true),
            ("python3 -c \"import yaml; yaml.safe_load(open('$FILE'))\"", false),
            ("python3 -c \"import yaml; yaml.dump({}, open('$FILE', 'w'))\"", true),
            ("PATRONI_CONFIGURATION=$(echo $TEXT | sed s/a/b/)", true),
        ] {
            assert_eq!(generates(line) || replaces(line), is_edit, "{line}");
        }
    }
}
