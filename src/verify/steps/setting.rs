//! Reads a setting of PostgreSQL on every node that may lead.

use futures_util::future::join_all;
use serde_json::json;

use super::{ActionResult, Attempt, CheckEnv, Reply};
use crate::{Observation, TypedResult};
use labrun_lab::model::SettingStep;
use labrun_lab::results::{NodeSetting, SettingResult};
use labrun_lab::{Text, text};
use labrun_observe::table;
use labrun_record::Source;

pub(super) async fn run(step: &SettingStep, env: &CheckEnv<'_>) -> Attempt {
    let view = env.world.cluster().await;
    let nodes = Vec::from_iter(view.members.iter().filter(|it| !it.never_leads).map(|it| it.node.as_str()));
    let answers = join_all(nodes.iter().map(|node| read(step, node, env))).await;
    let command = super::evidence::query_on_each(nodes.iter().copied(), &step.statement());
    let (mut found, mut unread, mut rows) = (Vec::new(), Vec::new(), Vec::new());
    for (node, answer) in nodes.into_iter().zip(&answers) {
        match answer {
            Ok(value) => found.push(NodeSetting { node: node.to_owned(), value: value.clone() }),
            Err(_) => unread.push(node.to_owned()),
        }
        rows.push(vec![node.to_owned(), answer.clone().unwrap_or_else(|why| format!("unknown: {}", why.en()))]);
    }
    let unmet = found.is_empty().then(|| {
        let why = answers.into_iter().find_map(Result::err);
        why.unwrap_or_else(|| text!("ни один узел не может стать лидером", "no node may lead")).into()
    });
    let observation = Observation {
        node: None,
        role: None,
        source: Source::Step { action: "setting".to_owned(), command: Some(command) },
        output: table::table(&["node", step.name.as_str()], &rows).trim_end().to_owned(),
        value: json!(SettingResult { found, unread }),
        typed: TypedResult::Other,
    };
    Ok(ActionResult { reply: Reply::Answer, answer: None, caveat: None, observation, unmet })
}

async fn read(step: &SettingStep, node: &str, env: &CheckEnv<'_>) -> Result<String, Text> {
    let session = env.world.dial().open(node, super::limit::TRY_LIMIT / 2).await.map_err(Text::of)?;
    let output = session.run(&step.statement()).await.map_err(Text::of)?;
    Ok(output.rows.into_iter().flatten().flatten().next().unwrap_or_default())
}
