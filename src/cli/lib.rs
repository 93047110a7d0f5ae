//! The command line, with one file per command. It only parses arguments and prints results.
//!
//! Data goes to stdout, messages to stderr. [`exit`] defines the exit codes.

mod check;
mod compare;
mod completions;
mod config;
mod decision;
mod deploy;
mod destroy;
mod doctor;
mod drill;
mod edit;
mod error;
mod error_format;
mod error_pages;
mod exec;
pub mod exit;
mod explain;
mod export;
mod fault;
mod faults;
mod for_user;
mod gate;
mod globals;
mod grade;
mod hand_in;
mod heal;
mod help;
mod images;
mod import;
mod init;
mod lab_here;
mod lab_of_run;
mod labs;
pub mod launcher;
mod leftovers;
mod lint;
mod live;
mod logs;
mod mutate;
mod mutate_project;
mod names;
mod node;
mod output;
mod package_files;
mod pause;
mod progress;
mod quiz;
mod recheck;
mod replication;
mod report;
mod run;
mod schema;
mod series;
mod services;
mod sql;
mod status;
mod step;
mod steps;
mod suggest;
mod table;
mod target;
mod validate;
mod verbosity;
mod verify;
mod watch;

use std::process::ExitCode;

use clap::{CommandFactory, FromArgMatches, Parser, Subcommand};
use labrun_lab::localized;

pub use error::CliError;
pub use globals::Globals;

/// Run labs about highly available PostgreSQL and verify the results.
#[derive(Debug, Parser)]
#[command(name = "labrun", version, arg_required_else_help = true, after_long_help = exit::HELP, max_term_width = 100)]
pub struct Cli {
    #[command(flatten)]
    globals: Globals,
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Deploy a lab, verify it and write a report.
    Run(run::Args),
    /// Start a lab's nodes and wait until the cluster is ready.
    #[command(after_help = help::examples(help::DEPLOY))]
    Deploy(deploy::Command),
    /// Show roles, replication lag, nodes and HAProxy's view.
    Status(status::Args),
    /// Show the same live, with workload and faults.
    Watch(watch::Args),
    /// Run the checks, with real faults and a workload.
    Verify(verify::Args),
    /// Rehearse failovers on a Patroni cluster and measure the outages.
    Drill(Box<drill::Args>),
    /// List the parts, checks and steps of a lab.
    Steps(steps::Args),
    /// Run a lab step by step.
    Step(step::Args),
    /// Write the report of a run.
    Report(report::Args),
    /// Compare two runs or two series of runs.
    Compare(compare::Args),
    /// Evaluate a run's histories again with the current checkers.
    Recheck(recheck::Args),
    /// Print a node's log.
    Logs(logs::Args),
    /// Run a program on a node.
    Exec(exec::Args),
    /// Run SQL (psql is not needed).
    Sql(sql::Args),
    /// Show or change the cluster's dynamic configuration.
    Config(config::Args),
    /// Stop nodes cleanly with SIGTERM, like `docker stop`.
    Stop(node::StopArgs),
    /// Start stopped nodes.
    Start(node::Args),
    /// Kill all processes of nodes with SIGKILL.
    Kill(node::StopArgs),
    /// Stop nodes cleanly, then start them again.
    Restart(node::StopArgs),
    /// Inject any other fault.
    Fault(fault::Args),
    /// Undo every fault that is still in effect.
    Heal(heal::Args),
    /// List the faults: what each does, tests and needs.
    Faults(faults::Args),
    /// Test a lab's checks on copies of it with one known mistake each.
    Mutate(mutate::Args),
    /// Remove a deployment with its processes and data; runs are kept.
    Destroy(destroy::Args),
    /// Report all mistakes in labs and checks, with their locations.
    Validate(validate::Args),
    /// Find mistakes in a compose project without starting it.
    Lint(lint::Args),
    /// Check your project or homework and write the report to hand in.
    #[command(after_help = help::examples(help::CHECK))]
    Check(check::Args),
    /// Create a lab from a compose project.
    Import(import::Args),
    /// Grade the submissions of a course.
    #[command(after_help = help::examples(help::GRADE))]
    Grade(grade::Args),
    /// Answer a lab's control questions, with explanations.
    Quiz(quiz::Args),
    /// Write a lab as a project that runs without labrun.
    Export(export::Args),
    /// Build, list or remove replacements for the official images.
    Images(images::Args),
    /// Explain an error code or a rule of the linter.
    Explain(explain::Args),
    /// List the included labs: topic, audience and duration.
    Labs(labs::Args),
    /// Create a new lab, or a whole course.
    Init(init::Args),
    /// Print the JSON Schema of the lab format or of a run's files.
    Schema(schema::Args),
    /// Check this machine's programs, ports, disk space and limits.
    Doctor(doctor::Args),
    /// Print shell completions.
    Completions(completions::Args),
    /// Print the names that can come next on a command line, for shell completions.
    #[command(hide = true)]
    Names(names::Args),
    /// Write a program's man pages and shell completions, for packages.
    #[command(hide = true)]
    PackageFiles(package_files::Args),
}

/// Parse the command line, run the command, and return its exit code.
pub fn main(commit: Option<&str>) -> ExitCode {
    if let Err(source) = labrun_launcher::inside::separation::create_files_for_user() {
        let what = localized!("создавать файлы от имени пользователя", "create files for the user");
        return CliError::Io { what, source }.report(&Globals::usual(labrun_lab::locale::lang()));
    }
    labrun_agent::name_lookup::prepare();
    let matches = match help::grouped(Cli::command().version(labrun_agent::cli::version(commit))).try_get_matches() {
        Ok(matches) => matches,
        Err(message) => return help::russian::print(&message),
    };
    let cli = Cli::from_arg_matches(&matches).unwrap_or_else(|error| error.exit());
    cli.globals.install();
    if cli.globals.json || matches!(cli.command, Command::Exec(_) | Command::Completions(_) | Command::Schema(_)) {
        for_user::keep_commands_on_stdout();
    }
    let runtime = match tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build() {
        Ok(runtime) => runtime,
        Err(error) => {
            return CliError::Io {
                what: localized!("запустить среду выполнения", "start the runtime"), source: error
            }
            .report(&cli.globals);
        }
    };
    match runtime.block_on(cli.command.run(&cli.globals)) {
        Ok(code) => ExitCode::from(code),
        Err(error) => error.report(&cli.globals),
    }
}

impl Command {
    async fn run(self, globals: &Globals) -> Result<u8, CliError> {
        match self {
            // The future of a whole run is too large for the stack.
            Command::Run(args) => Box::pin(args.run(globals)).await,
            Command::Deploy(args) => args.run(globals).await,
            Command::Status(args) => args.run(globals).await,
            Command::Watch(args) => args.run(globals).await,
            Command::Verify(args) => Box::pin(args.run(globals)).await,
            Command::Drill(args) => Box::pin(args.run(globals)).await,
            Command::Steps(args) => args.run(globals).await,
            Command::Step(args) => Box::pin(args.run(globals)).await,
            Command::Report(args) => args.run(globals),
            Command::Compare(args) => args.run(globals),
            Command::Recheck(args) => args.run(globals),
            Command::Logs(args) => args.run(globals).await,
            Command::Exec(args) => args.run(globals).await,
            Command::Sql(args) => args.run(globals).await,
            Command::Config(args) => args.run(globals).await,
            Command::Stop(args) => args.run(globals, node::Act::Stop).await,
            Command::Start(args) => args.start(globals).await,
            Command::Kill(args) => args.run(globals, node::Act::Kill).await,
            Command::Restart(args) => args.run(globals, node::Act::Restart).await,
            Command::Fault(args) => args.run(globals).await,
            Command::Heal(args) => args.run(globals).await,
            Command::Faults(args) => args.run(globals),
            Command::Mutate(args) => Box::pin(args.run(globals)).await,
            Command::Destroy(args) => args.run(globals).await,
            Command::Validate(args) => args.run(globals),
            Command::Lint(args) => args.run(globals),
            Command::Check(args) => Box::pin(args.run(globals)).await,
            Command::Import(args) => args.run(globals),
            Command::Grade(args) => Box::pin(args.run(globals)).await,
            Command::Quiz(args) => args.run(globals),
            Command::Export(args) => args.run(globals),
            Command::Images(args) => Box::pin(args.run(globals)).await,
            Command::Explain(args) => args.run(globals).map(|()| exit::OK),
            Command::Labs(args) => args.run(globals),
            Command::Init(args) => args.run(globals).await,
            Command::Schema(args) => args.run(),
            Command::Doctor(args) => args.run(globals).await,
            Command::Completions(args) => args.run(Cli::command()),
            Command::Names(args) => args.run(),
            Command::PackageFiles(args) => args.run(Cli::command()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_command_line_is_valid() {
        Cli::command().debug_assert();
    }

    #[test]
    fn help_lists_every_command_and_exit_code() {
        insta::assert_snapshot!(help::grouped(Cli::command()).term_width(100).render_long_help());
    }
}
