//! `labrun package-files`: what a package needs besides the program.

use std::path::{Path, PathBuf};

use clap_complete::Shell;
use clap_mangen::Man;
use clap_mangen::roff::{Roff, roman};

use super::{CliError, completions, exit};
use labrun_lab::localized;

/// Write a program's man pages and shell completions below a folder such as /usr/share.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// The program.
    program: Program,
    /// The folder. Missing folders in it are created.
    dir: PathBuf,
}

#[derive(Debug, Clone, Copy, clap::ValueEnum)]
enum Program {
    Labrun,
    LabrunAgent,
}

impl Args {
    pub fn run(self, labrun: clap::Command) -> Result<u8, CliError> {
        let command = match self.program {
            Program::Labrun => labrun,
            Program::LabrunAgent => labrun_agent::cli::command(),
        };
        for (path, content) in files(command)? {
            labrun_report::put(&self.dir.join(path), &content)?;
        }
        Ok(exit::OK)
    }
}

type File = (PathBuf, Vec<u8>);

/// The files, with their paths below the folder.
fn files(command: clap::Command) -> Result<Vec<File>, CliError> {
    let name = command.get_name().to_owned();
    let mut command = command.disable_help_subcommand(true);
    command.build();
    let mut files = Vec::new();
    let source = format!("{name} {}", command.get_version().unwrap_or_default());
    pages(&command, &source, &mut files).map_err(|source| CliError::Io {
        what: localized!("записать страницу руководства", "write a man page"),
        source,
    })?;
    let shells = [
        (Shell::Bash, format!("bash-completion/completions/{name}")),
        (Shell::Zsh, format!("zsh/site-functions/_{name}")),
        (Shell::Fish, format!("fish/vendor_completions.d/{name}.fish")),
    ];
    for (shell, path) in shells {
        let text = match name.as_str() {
            "labrun" => completions::script(shell, command.clone()).into_bytes(),
            _ => {
                let mut text = Vec::new();
                clap_complete::generate(shell, &mut command, &name, &mut text);
                text
            }
        };
        files.push((path.into(), text));
    }
    Ok(files)
}

/// The man pages of a command and of its subcommands. `source` is the program with its version.
fn pages(command: &clap::Command, source: &str, into: &mut Vec<File>) -> std::io::Result<()> {
    for subcommand in command.get_subcommands().filter(|subcommand| !subcommand.is_hide_set()) {
        pages(subcommand, source, into)?;
    }
    let man = Man::new(command.clone()).source(source);
    let mut text = Vec::new();
    man.render_title(&mut text)?;
    man.render_name_section(&mut text)?;
    man.render_synopsis_section(&mut text)?;
    man.render_description_section(&mut text)?;
    if command.get_arguments().any(|argument| !argument.is_hide_set()) {
        man.render_options_section(&mut text)?;
    }
    if command.get_subcommands().any(|subcommand| !subcommand.is_hide_set()) {
        man.render_subcommands_section(&mut text)?;
    }
    if let Some(after) = command.get_after_long_help().or(command.get_after_help()) {
        sections(&after.to_string()).to_writer(&mut text)?;
    }
    into.push((Path::new("man/man1").join(man.get_filename()), text));
    Ok(())
}

/// The text after the options as sections with unchanged lines. `clap_mangen` would join the rows of its tables.
fn sections(text: &str) -> Roff {
    let mut roff = Roff::new();
    for line in text.lines() {
        match line.strip_suffix(':').filter(|heading| !heading.starts_with(' ')) {
            Some(heading) => {
                roff.control("SH", [heading.to_uppercase().as_str()]);
                roff.control("nf", []);
            }
            None => drop(roff.text([roman(line.strip_prefix("  ").unwrap_or(line))])),
        }
    }
    roff
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use clap::CommandFactory;

    use super::super::Cli;
    use super::*;

    fn written(command: clap::Command) -> BTreeMap<String, String> {
        let files = files(command).unwrap().into_iter();
        files.map(|(path, content)| (path.display().to_string(), String::from_utf8(content).unwrap())).collect()
    }

    /// The names of all commands with a man page: `labrun`, `labrun-run`, …
    fn names(name: &str, command: &clap::Command) -> Vec<String> {
        let visible = command.get_subcommands().filter(|subcommand| !subcommand.is_hide_set());
        let below = visible.flat_map(|subcommand| names(&format!("{name}-{}", subcommand.get_name()), subcommand));
        below.chain([name.to_owned()]).collect()
    }

    #[test]
    fn every_command_has_a_man_page_and_completions() {
        for (program, command) in [("labrun", Cli::command()), ("labrun-agent", labrun_agent::cli::command())] {
            let expected = names(program, &command);
            let files = written(command);
            let pages: Vec<_> = files.keys().filter_map(|path| path.strip_prefix("man/man1/")).collect();
            assert_eq!(pages.len(), expected.len(), "{pages:?}");
            for name in &expected {
                let page = &files[&format!("man/man1/{name}.1")];
                assert!(page.contains(".SH SYNOPSIS") && page.contains(".SH DESCRIPTION"), "{name}: {page}");
            }
            for path in [
                format!("bash-completion/completions/{program}"),
                format!("zsh/site-functions/_{program}"),
                format!("fish/vendor_completions.d/{program}.fish"),
            ] {
                let subcommand = expected[0].rsplit('-').next().unwrap();
                assert!(files[&path].contains(subcommand), "{path} lacks {subcommand}");
            }
        }
    }

    #[test]
    fn tables_after_the_options_keep_their_lines() {
        let files = written(Cli::command());
        let page = &files["man/man1/labrun.1"];
        assert!(
            page.contains(".SH \"EXIT CODES\"\n.nf\n0    success; every check passed\n1    a check failed"),
            "{page}"
        );
        assert!(page.contains("\n.SH ENVIRONMENT\n.nf\nNO_COLOR "), "{page}");
    }
}
