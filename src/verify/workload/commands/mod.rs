//! A workload of commands: the lab says how to write an id, and how to list the stored ones.

mod client;
mod earlier_runs;
mod outcome;

use std::sync::{Arc, PoisonError};

use futures_util::future::try_join_all;
use serde_json::{Value, json};

use self::client::Writers;
use self::outcome::Patterns;
use super::client::Schedule;
use super::{TABLE_LIMIT, Workloads, give_up};
use crate::attempt::limit::no_answer;
use crate::attempt::output::failure;
use crate::attempt::{ActionResult, Attempt, Reply, StepEnv, target};
use crate::world::World;
use crate::{Observation, Trouble, TypedResult, watch};
use labrun_deploy::{Backend, ProgramEnd, Shell};
use labrun_lab::expr::{self, ExprError};
use labrun_lab::model::{WorkloadCommands, WorkloadStart};
use labrun_lab::results::{StartedCommands, StartedWorkload};
use labrun_lab::{Text, text};
use labrun_record::Source;
use labrun_record::texts::and;

/// The commands of a workload, with the values that their templates had at its start.
#[derive(Clone)]
pub(super) struct Commands {
    written: WorkloadCommands,
    /// The node on which they run.
    on: String,
    context: Value,
    /// The ids up to this one belong to earlier workloads.
    last_earlier_id: u64,
}

impl Workloads {
    /// The next workload of commands goes on from this id. A write that a partition has held up can still arrive, and
    /// labrun cannot make the lab's store reject it.
    fn last_id_of_commands(&self, world: &dyn World) -> u64 {
        let last = self.last_commands.lock().unwrap_or_else(PoisonError::into_inner);
        match last.as_ref() {
            Some(record) => record.last_id(),
            None => earlier_runs::last_id(&world.deployment().dir.join("runs")),
        }
    }

    /// Prepares the store, makes sure that it is empty, and starts the clients.
    pub(super) async fn start_commands(
        &self,
        start: &WorkloadStart,
        written: &WorkloadCommands,
        env: &StepEnv<'_>,
    ) -> Attempt {
        let (world, deployment, context) = (env.world, env.world.deployment(), env.context.clone());
        let on = target::resolve(&expr::render(&written.on, &context)?, world).await?.node;
        let last_earlier_id = self.last_id_of_commands(world);
        let commands = Commands { written: written.clone(), on: on.clone(), context: context.clone(), last_earlier_id };
        let to = commands.prepare(world).await?;
        let (selector, services) =
            (expr::render(written.to.as_deref().unwrap_or_default(), &context)?, world.service_roles());
        let nodes = deployment.nodes.iter().filter(|_| to.is_some());
        let writers = Arc::new(Writers {
            write: written.write.clone(),
            context: used_by(&written.write, context),
            addressees: nodes.map(|node| (node.name.clone(), deployment.addressee(&node.name))).collect(),
            first: to.clone().unwrap_or_default(),
            role: services.defines(&selector).then_some((selector, services)),
            patterns: Patterns::of(written).map_err(|error| Trouble::NoValue(Text::of(&error)))?,
            schedule: Schedule { every: start.interval(), clients: start.clients },
            give_up: give_up(start),
            recorder: Arc::clone(&self.recorder),
        });
        let output = described(&writers, last_earlier_id + 1, &on)?;
        let backend = Arc::<dyn Backend>::from(deployment.backend());
        let mut shells: Vec<Shell> = (0..start.clients).map(|_| Shell::new(Arc::clone(&backend), &on)).collect();
        try_join_all(shells.iter_mut().map(Shell::open)).await.map_err(Trouble::NoValue)?;
        let paths = vec![WorkloadStart::COMMANDS_PATH.to_owned()];
        let workload = StartedWorkload { name: start.name.clone(), paths: paths.clone() };
        let value = json!(StartedCommands { workload, node: on.clone(), to: to.clone() });
        self.begin(&start.name, "", paths, last_earlier_id, env, |record, cancel| {
            *self.last_commands.lock().unwrap_or_else(PoisonError::into_inner) = Some(Arc::clone(&record));
            let run = |(number, shell)| Arc::clone(&writers).run(number, shell, Arc::clone(&record), cancel.clone());
            (1..).zip(shells).map(run).map(tokio::spawn).collect()
        })?;
        self.lock().entry(start.name.clone()).and_modify(|workload| workload.commands = Some(commands));
        let source = Source::Workload { name: start.name.clone() };
        let observation = Observation { node: Some(on), role: None, source, output, value, typed: TypedResult::Other };
        Ok(ActionResult { reply: Reply::Answer, answer: None, caveat: None, observation, unmet: None })
    }
}

impl Commands {
    /// Returns the node that `to` selects. An id of an earlier workload would hide the loss of the same id now.
    async fn prepare(&self, world: &dyn World) -> Result<Option<String>, Trouble> {
        if let Some(prepare) = &self.written.prepare {
            self.run("prepare", prepare, world).await?;
        }
        match self.list(world).await? {
            (to, ids) if ids.is_empty() => Ok(to),
            _ => Err(Trouble::NoValue(text!(
                "`list` выводит идентификаторы ещё до первой записи; удалите их в `prepare`",
                "`list` prints ids before the first write; remove them with `prepare`"
            ))),
        }
    }

    /// The node that `to` selects now, and the stored ids without those of earlier workloads.
    pub async fn list(&self, world: &dyn World) -> Result<(Option<String>, Vec<u64>), Trouble> {
        let (to, output) = self.run("list", &self.written.list, world).await?;
        let mut ids = outcome::ids(&output).map_err(|line| {
            Trouble::NoValue(text!(
                "`list` должна выводить только идентификаторы, а вывела `{line}`",
                "`list` must print only ids, but it printed `{line}`"
            ))
        })?;
        ids.retain(|id| !(1..=self.last_earlier_id).contains(id));
        Ok((to, ids))
    }

    async fn run(
        &self,
        key: &str,
        templates: &[String],
        world: &dyn World,
    ) -> Result<(Option<String>, String), Trouble> {
        let (mut context, on) = (self.context.clone(), &self.on);
        let to = target::address(self.written.to.as_deref(), &mut context, world).await?;
        let argv = words(templates, &context)?;
        let end = world.exec(on, &argv, Box::pin(tokio::time::sleep(TABLE_LIMIT))).await;
        let command = text!("команда `{key}` нагрузки", "the workload's command `{key}`");
        let ProgramEnd::Exited(ran) = end.map_err(|error| Trouble::Infra(Text::of(&error)))? else {
            return Err(Trouble::NotThere(and(command, ": ", &no_answer())));
        };
        let program = argv.first().map_or("", String::as_str);
        match (ran.start_error(), failure(&ran)) {
            (Some(why), _) => Err(Trouble::NoValue(text!(
                "не удалось запустить команду `{program}` на {on}: {why}",
                "the command `{program}` could not be run on {on}: {why}"
            ))),
            (_, Some(why)) => Err(Trouble::NotThere(and(command, ": ", &why))),
            _ if ran.left_out.0 > 0 => Err(Trouble::NoValue(text!(
                "вывод `{key}` слишком длинный, чтобы его прочитать",
                "the output of `{key}` is too long to be read"
            ))),
            _ => Ok((to, ran.stdout)),
        }
    }
}

fn words(templates: &[String], context: &Value) -> Result<Vec<String>, ExprError> {
    templates.iter().map(|word| expr::render(word, context)).collect()
}

/// Only the values that the templates use, because these are filled for every write.
fn used_by(templates: &[String], context: Value) -> Value {
    let names = templates.iter().filter_map(|word| expr::check_template(word).ok()).flatten();
    let used =
        |name: String| name.split('.').next().and_then(|root| Some((root.to_owned(), context.get(root)?.clone())));
    names.filter_map(used).collect()
}

/// The first command and the settings. A template without a value is thus an error of the step, and not of a client.
fn described(writers: &Writers, first_id: u64, on: &str) -> Result<String, ExprError> {
    let Schedule { every, clients } = writers.schedule;
    let mut text = format!(
        "first write, on {on}: {}\nclients: {clients}; one write every {} ms, time limit {} ms",
        writers.command(first_id, &writers.first)?.join(" "),
        every.as_millis(),
        writers.give_up.as_millis()
    );
    if let Some((role, _)) = &writers.role {
        let ms = watch::COMMAND.as_millis();
        text += &format!("\nafter a failure: the next node with the role {role}; roles are asked every {ms} ms");
    }
    Ok(text)
}
