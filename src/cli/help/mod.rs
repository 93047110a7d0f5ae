//! `labrun --help`: examples, and the commands grouped by what the reader has. clap itself has only one list.

pub mod russian;

const EXAMPLES: [(&str, &str); 3] = [
    ("labrun run ha-postgres", "Run the reference lab and write its report"),
    ("labrun check my-project", "Verify your own compose project"),
    ("labrun drill http://db1:8008", "Plan a failover drill on a Patroni cluster"),
];

const FIRST_PAGES: &str = "
New to labrun? Its sources have a tutorial: docs/students/tutorial.md
По-русски, от установки до отчёта: README.ru.md
";

/// Command lines, each with what it does.
type Examples = &'static [(&'static str, &'static str)];

pub const CHECK: Examples = &[
    ("labrun check", "Check the Patroni cluster in this folder's compose project"),
    ("labrun check my-project --lab nginx-tls", "Check a project for another included lab"),
    ("labrun check . --lab ../sql-lab", "You have only solution.sql, and your instructor's lab is in ../sql-lab"),
    ("labrun check --lang ru --author NAME --group GROUP", "Write the report in Russian, with your name"),
];

pub const DEPLOY: Examples = &[
    ("labrun deploy", "Start the reference lab as local processes"),
    ("labrun deploy my-lab --backend docker", "Start your own lab in containers"),
    ("labrun deploy my-lab --dry-run", "After an edit of a running lab, show what would change"),
    ("labrun deploy my-lab --port-offset 100", "Move the published ports, if they are in use"),
];

pub const GRADE: Examples = &[
    ("labrun grade submissions --to marks", "Grade compose projects for the reference lab"),
    ("labrun grade submissions --lab my-lab --to marks", "Grade your own assignment, such as an SQL homework"),
    ("labrun grade moodle.zip --sheet grades.csv --to marks", "Also fill in the grade sheet from Moodle"),
    ("labrun grade submissions --course instructor --to marks", "Grade a course from `labrun init --course`"),
];

const GROUPS: [(&str, &[&str]); 7] = [
    ("Run a lab", &["run", "labs", "deploy", "verify", "steps", "step", "quiz", "destroy"]),
    ("Check your own project", &["check", "lint", "import"]),
    ("Teach a class", &["init", "validate", "mutate", "export", "grade", "schema"]),
    ("Work with a running cluster", &["status", "watch", "logs", "sql", "exec", "config"]),
    ("Inject faults into a running cluster", &["drill", "stop", "start", "kill", "restart", "fault", "faults", "heal"]),
    ("Read a stored run", &["report", "compare", "recheck"]),
    ("Set up and troubleshoot", &["doctor", "explain", "images", "completions"]),
];

/// The end of one command's help. It has no styles, because the man page shows it too.
pub fn examples(examples: Examples) -> String {
    let blocks = Vec::from_iter(examples.iter().map(|(line, about)| format!("  # {about}\n  {line}")));
    format!("Examples:\n{}", blocks.join("\n\n"))
}

/// Gives the command line its grouped help.
pub fn grouped(labrun: clap::Command) -> clap::Command {
    let (heading, literal) = (labrun.get_styles().get_header(), labrun.get_styles().get_literal());
    let row = |name: &str, width: usize, about: &str| format!("  {literal}{name:width$}{literal:#}  {about}\n");
    let mut text = format!("{{about}}\n\n{heading}Examples:{heading:#}\n");
    let width = EXAMPLES.iter().map(|(line, _)| line.len()).max().unwrap_or(0);
    text.extend(EXAMPLES.map(|(line, about)| row(line, width, about)));
    text += FIRST_PAGES;
    text += "\n{usage-heading} {usage}\n       labrun help <COMMAND>\n";
    let width = GROUPS.iter().flat_map(|(_, names)| *names).map(|name| name.len()).max().unwrap_or(0);
    for (title, names) in GROUPS {
        text += &format!("\n{heading}{title}:{heading:#}\n");
        for command in names.iter().filter_map(|name| labrun.find_subcommand(name)) {
            text += &row(command.get_name(), width, &command.get_about().unwrap_or_default().to_string());
        }
    }
    text += &format!("\n{heading}Options:{heading:#}\n{{options}}{{after-help}}");
    labrun.help_template(text)
}

#[cfg(test)]
mod tests {
    use clap::{CommandFactory, Parser};

    use super::*;
    use crate::Cli;

    #[test]
    fn every_command_is_in_exactly_one_group() {
        let labrun = Cli::command();
        let visible = labrun.get_subcommands().filter(|command| !command.is_hide_set());
        let mut commands: Vec<&str> = visible.map(clap::Command::get_name).collect();
        let mut in_groups = GROUPS.map(|(_, names)| names).concat();
        commands.sort_unstable();
        in_groups.sort_unstable();
        assert_eq!(in_groups, commands);
    }

    #[test]
    fn the_examples_are_valid() {
        for (line, _) in EXAMPLES {
            assert!(Cli::try_parse_from(line.split(' ')).is_ok(), "{line}");
        }
    }

    #[test]
    fn the_first_commands_of_each_reader_show_valid_examples() {
        for name in ["check", "deploy", "grade"] {
            let help = Cli::try_parse_from(["labrun", name, "--help"]).unwrap_err().to_string();
            let (_, examples) = help.split_once("Examples:\n").expect(name);
            for line in examples.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#')) {
                assert!(line.starts_with(&format!("labrun {name}")), "{line}");
                assert!(Cli::try_parse_from(line.split(' ')).is_ok(), "{line}");
            }
        }
    }

    #[test]
    fn the_examples_and_commands_fit_into_80_columns() {
        let help = grouped(Cli::command()).render_long_help().to_string();
        assert_eq!(help.lines().take_while(|line| *line != "Options:").find(|line| line.len() > 80), None);
    }
}
