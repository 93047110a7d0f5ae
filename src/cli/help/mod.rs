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
    ("labrun deploy", "Start the lab in this folder, or else the reference lab"),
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

/// A heading of the help, and its commands.
struct Group {
    title: &'static str,
    commands: &'static [&'static str],
    /// Those that `-h` only names, so that it fits on one screen.
    secondary: &'static [&'static str],
}

const GROUPS: [Group; 7] = [
    Group {
        title: "Run a lab",
        commands: &["run", "labs", "deploy", "verify", "steps", "step", "quiz", "destroy"],
        secondary: &["steps", "step", "quiz"],
    },
    Group { title: "Check your own project", commands: &["check", "lint", "import"], secondary: &[] },
    Group {
        title: "Teach a class",
        commands: &["init", "validate", "mutate", "export", "grade", "schema"],
        secondary: &["mutate", "export", "schema"],
    },
    Group {
        title: "Work with a running cluster",
        commands: &["status", "watch", "logs", "sql", "exec", "config"],
        secondary: &["watch", "exec", "config"],
    },
    Group {
        title: "Inject faults into a running cluster",
        commands: &["drill", "stop", "start", "kill", "restart", "fault", "faults", "heal"],
        secondary: &["start", "kill", "restart", "fault", "faults", "heal"],
    },
    Group {
        title: "Read a stored run",
        commands: &["report", "compare", "recheck"],
        secondary: &["compare", "recheck"],
    },
    Group {
        title: "Set up and troubleshoot",
        commands: &["doctor", "explain", "images", "completions"],
        secondary: &["images", "completions"],
    },
];

/// The end of one command's help. It has no styles, because the man page shows it too.
pub fn examples(examples: Examples) -> String {
    let blocks = Vec::from_iter(examples.iter().map(|(line, about)| format!("  # {about}\n  {line}")));
    format!("Examples:\n{}", blocks.join("\n\n"))
}

/// Gives the command line its grouped help.
pub fn grouped(labrun: clap::Command) -> clap::Command {
    let heading = labrun.get_styles().get_header();
    let mut text = format!("{{about}}\n\n{heading}Examples:{heading:#}\n");
    let width = EXAMPLES.iter().map(|(line, _)| line.len()).max().unwrap_or(0);
    text.extend(EXAMPLES.map(|(line, about)| row(&labrun, line, width, about)));
    text += FIRST_PAGES;
    text += "\n{usage-heading} {usage}\n       labrun help <COMMAND>\n\n";
    // clap has one template for `-h` and `--help`. Only these two parts of it can differ.
    text += &format!("{{before-help}}{heading}Options:{heading:#}\n{{options}}{{after-help}}");

    let short = list_of_commands(&labrun, |group| group.secondary);
    let long = list_of_commands(&labrun, |_| &[]);
    labrun.before_help(short).before_long_help(long).help_template(text)
}

/// All groups. `only_named` gives the commands of a group that share its last line, without descriptions.
fn list_of_commands(labrun: &clap::Command, only_named: fn(&Group) -> &[&str]) -> String {
    let (heading, literal) = (labrun.get_styles().get_header(), labrun.get_styles().get_literal());
    let width = GROUPS.iter().flat_map(|group| group.commands).map(|name| name.len()).max().unwrap_or(0);
    let mut text = String::new();
    for group in &GROUPS {
        text += &format!("\n{heading}{}:{heading:#}\n", group.title);
        let others = only_named(group);
        let described = group.commands.iter().filter(|name| !others.contains(name));
        for command in described.filter_map(|name| labrun.find_subcommand(name)) {
            text += &row(labrun, command.get_name(), width, &command.get_about().unwrap_or_default().to_string());
        }
        if !others.is_empty() {
            text += &format!("  Also: {literal}{}{literal:#}\n", others.join(", "));
        }
    }
    text.trim().to_owned()
}

fn row(labrun: &clap::Command, name: &str, width: usize, about: &str) -> String {
    let literal = labrun.get_styles().get_literal();
    format!("  {literal}{name:width$}{literal:#}  {about}\n")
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
        let mut in_groups = GROUPS.map(|group| group.commands).concat();
        commands.sort_unstable();
        in_groups.sort_unstable();
        assert_eq!(in_groups, commands);
    }

    #[test]
    fn the_short_help_names_every_command_in_60_lines() {
        let help = grouped(Cli::command()).render_help().to_string();
        assert!(help.lines().count() <= 60, "{help}");
        let rows = help.lines().filter_map(|line| line.strip_prefix("  "));
        let named = Vec::from_iter(rows.flat_map(|row| match row.strip_prefix("Also: ") {
            Some(others) => Vec::from_iter(others.split(", ")),
            None => Vec::from_iter(row.split(' ').take(1)),
        }));
        for command in GROUPS.iter().flat_map(|group| group.commands) {
            assert!(named.contains(command), "{command}");
        }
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
