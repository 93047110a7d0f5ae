//! Runs a program on a node, in its folder, as its user, with its environment.

use std::io::ErrorKind;
use std::process::Stdio;

use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use tokio::io::AsyncReadExt;
use tokio::process::Command;

use super::{dir_of, network, place_of, run_dir, service, supervisor, user};
use crate::control::program::{MARK, NOT_FOUND};
use crate::state_file::older;
use crate::{DeployError, DeployedNode, Deployment, ExecOutput};
use labrun_engine::Pipes;
use labrun_lab::text;
use labrun_operation::output::LimitedOutput;
use labrun_supervise::PASSED_ON;
use labrun_topology::Service;

/// Kills the process group of a program for which nobody waits any more.
struct Group(Option<Pid>);

impl Drop for Group {
    fn drop(&mut self) {
        if let Some(group) = self.0 {
            // Ignore the error if the process has already ended.
            let _ = killpg(group, Signal::SIGKILL);
        }
    }
}

/// Runs `argv` on `node`.
pub async fn exec(
    deployment: &Deployment,
    node: &DeployedNode,
    argv: &[String],
    mark: &str,
) -> Result<ExecOutput, DeployError> {
    let what =
        || text!("запустить {} на {}", "run {} on {}", argv.first().map_or("nothing", String::as_str), node.name);
    let (program, args) = argv
        .split_first()
        .ok_or_else(|| DeployError::process(what(), text!("программа не указана", "no program was specified")))?;
    let (mut command, is_direct) = on_node(deployment, node, program)?;
    command.args(args).env(MARK, mark);
    command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).kill_on_drop(true);
    let mut child = match command.spawn() {
        Err(error) if is_direct && matches!(error.kind(), ErrorKind::NotFound | ErrorKind::PermissionDenied) => {
            let stderr = format!("{program}: {error}\n");
            return Ok(ExecOutput { code: Some(NOT_FOUND), stderr, ..ExecOutput::default() });
        }
        spawned => spawned.map_err(|error| DeployError::process(what(), error))?,
    };
    let mut group = Group(child.id().map(|pid| Pid::from_raw(pid as i32)));
    let (stdout, stderr) = tokio::join!(LimitedOutput::of(child.stdout.take()), LimitedOutput::of(child.stderr.take()));
    let status = child.wait().await.map_err(|error| DeployError::process(what(), error))?;
    // A program that has ended may have started a server.
    group.0.take();
    let ((stdout, out), (stderr, err)) = (stdout.end(), stderr.end());
    Ok(ExecOutput { code: status.code(), stdout, stderr, left_out: (out, err) })
}

/// Starts `sh` on `node`.
pub fn shell(deployment: &Deployment, node: &DeployedNode) -> Result<Pipes, DeployError> {
    piped(&mut on_node(deployment, node, "sh")?.0)
        .map_err(|error| DeployError::process(text!("запустить sh на {}", "run sh on {}", node.name), error))
}

/// Starts a program that lives as long as its pipes.
pub fn piped(command: &mut Command) -> std::io::Result<Pipes> {
    let mut child =
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null()).kill_on_drop(true).spawn()?;
    let input = Box::pin(child.stdin.take().ok_or(ErrorKind::BrokenPipe)?);
    let output = futures_util::stream::unfold(child, |mut child| async {
        let mut piece = Vec::with_capacity(8192);
        child.stdout.as_mut()?.read_buf(&mut piece).await.ok().filter(|read| *read > 0)?;
        Some((piece, child))
    });
    Ok(Pipes { input, output: Box::pin(output) })
}

/// The command for a program on the node, and whether it starts the program directly.
fn on_node(deployment: &Deployment, node: &DeployedNode, program: &str) -> Result<(Command, bool), DeployError> {
    let placement = place_of(deployment)?;
    let user = user::known(placement.user.as_deref())?;
    let place = place(deployment, node)?;
    // `labrun-agent enter` can run as root, so variables of the lab, such as LD_PRELOAD, must not apply to it.
    let is_direct = place.is_none();
    let prefix = if is_direct { "" } else { PASSED_ON };
    let own = deployment.planned(&node.name).and_then(|plan| plan.process.as_ref()).into_iter();
    let own = own.flat_map(|process| &process.environment).map(|(name, value)| (format!("{prefix}{name}"), value));
    let (mut command, user) = match place {
        // Enter the node's network first, then change the user.
        Some(place) => {
            let mut command = Command::new(&placement.programs.agent);
            command.arg("enter").args(place);
            if let Some(user) = &user {
                command.args(["--user", &user.name]);
            }
            command.arg("--").arg(program);
            (command, None)
        }
        None => (Command::new(program), user),
    };
    command.current_dir(dir_of(node)?).env_clear().envs(environment(deployment, node)?).envs(own).process_group(0);
    if let Some(user) = &user {
        command.uid(user.uid.as_raw()).gid(user.gid.as_raw());
    }
    Ok((command, is_direct))
}

/// The arguments of `labrun-agent enter` for the node's network. A limited disk is also there while the node is stopped.
fn place(deployment: &Deployment, node: &DeployedNode) -> Result<Option<Vec<String>>, DeployError> {
    let placement = place_of(deployment)?;
    if !placement.is_private() {
        return Ok(None);
    }
    if let Some(supervisor) = supervisor::held(dir_of(node)?)? {
        return Ok(Some(vec![supervisor.to_string()]));
    }
    let plan = deployment.plan.nodes.iter().find(|plan| plan.name == node.name && plan.disk_mib.is_some());
    let switch = supervisor::held(&network::switch_dir(&placement.nodes_dir()))?;
    Ok(plan.zip(switch).map(|(plan, switch)| vec![switch.to_string(), "--node".into(), plan.address.to_string()]))
}

/// The node's environment. On PostgreSQL nodes, it is also set up for clients such as `psql` and
/// `patronictl`, and for pgBackRest.
fn environment(deployment: &Deployment, node: &DeployedNode) -> Result<Vec<(String, String)>, DeployError> {
    let mut env: Vec<_> = service::environment(dir_of(node)?, &place_of(deployment)?.programs).into_iter().collect();
    // A node without an agent has its own variables for this.
    if let Service::Postgres { sql_port, .. } = node.service
        && !node.service.is_plain()
    {
        let credentials = deployment.credentials();
        let client = [
            ("PGHOST", deployment.address_of(&node.name).unwrap_or(node.main.ip()).to_string()),
            ("PGPORT", sql_port.to_string()),
            ("PGUSER", credentials.superuser.clone()),
            ("PGPASSWORD", credentials.superuser_password.clone()),
        ];
        env.extend(client.map(|(name, value)| (name.to_owned(), value)));
        let plan = deployment.plan.nodes.iter().find(|plan| plan.name == node.name);
        if let Some(config) = plan.and_then(|plan| plan.files.first()) {
            env.push(("PATRONICTL_CONFIG_FILE".to_owned(), dir_of(node)?.join(&config.path).display().to_string()));
            let bin = run_dir::bin(&place_of(deployment)?.run_dir);
            for (_, path) in env.iter_mut().filter(|(name, _)| name == "PATH") {
                *path = format!("{}:{path}", bin.display());
            }
        }
        env.extend(plan.and_then(|plan| older::backup_variable(plan, dir_of(node).ok()?)));
    }
    Ok(env)
}
