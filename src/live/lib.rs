//! The live page of a running lab: `labrun watch --open`.
//!
//! [`watch`] observes the deployment and keeps a [`story`] of it, which is plain data. [`page`] renders the story with the
//! pictures of the report, and [`server`] sends the parts that have changed. The buttons' actions go to the caller, which
//! carries them out like the commands of the same name.

pub mod page;
pub mod server;
pub mod story;
pub mod watch;
mod writer;

use std::sync::Arc;
use std::time::Duration;

use tokio::net::TcpListener;
use tokio::sync::{mpsc, oneshot, watch as updates};

use self::page::{Choice, Page};
use self::server::guard::{Readers, Token};
use self::server::{Asked, Server, Shown, serve};
use self::story::Story;
use self::watch::Watch;
use labrun_deploy::Deployment;
use labrun_lab::model::{Lang, Text};
use labrun_record::Run;
use labrun_report::ReportError;

/// The time between two updates.
const EVERY: Duration = Duration::from_millis(400);

/// The settings of the page.
pub struct Settings {
    /// The deployed lab, as a run without results.
    pub lab: Run,
    /// The faults and nodes to choose from.
    pub choice: Choice,
    /// The language of those who do not select one.
    pub lang: Lang,
    /// Who may read the page.
    pub readers: Readers,
    /// Allows changes.
    pub token: Token,
}

/// Controls the page's own workload.
#[derive(Debug, Clone)]
pub struct Writing(mpsc::Sender<Wanted>);

/// Whether the workload is to run, and who waits for this.
#[derive(Debug)]
pub struct Wanted {
    on: bool,
    answer: oneshot::Sender<Result<(), Text>>,
}

impl Writing {
    /// A control, and the other end for [`run`].
    pub fn new() -> (Writing, mpsc::Receiver<Wanted>) {
        let (sender, wanted) = mpsc::channel(1);
        (Writing(sender), wanted)
    }

    /// Starts or stops the workload, and waits until this is done.
    pub async fn set(&self, on: bool) -> Result<(), Text> {
        let (answer, done) = oneshot::channel();
        // If the page has ended, no workload is running any more.
        let _ = self.0.send(Wanted { on, answer }).await;
        done.await.unwrap_or(Ok(()))
    }
}

/// Serves the page of a deployment until the returned future is dropped. The actions of buttons are sent to `asked`.
pub async fn run(
    listener: TcpListener,
    deployment: Deployment,
    settings: Settings,
    asked: mpsc::Sender<Asked>,
    mut wanted: mpsc::Receiver<Wanted>,
) -> Result<(), ReportError> {
    let Settings { lab, choice, lang, readers, token } = settings;
    let mut watch = Watch::start(deployment, lab);
    let first = watch.look().await;
    let [ru, en] = [Lang::Ru, Lang::En].map(|lang| Page::new(lang, first, choice.clone()));
    let pages = Arc::new([ru?, en?]);
    let (sender, shown) = updates::channel(Arc::new(shown(&pages, first)));
    let server = Server { pages: Arc::clone(&pages), lang, shown, readers, token, asked };
    tokio::select! {
        () = serve(listener, server) => {}
        () = update(&mut watch, &pages, &sender, &mut wanted) => {}
    }
    Ok(())
}

async fn update(
    watch: &mut Watch,
    pages: &[Page; 2],
    sender: &updates::Sender<Arc<Shown>>,
    wanted: &mut mpsc::Receiver<Wanted>,
) {
    loop {
        tokio::select! {
            () = tokio::time::sleep(EVERY) => {}
            Some(Wanted { on, answer }) = wanted.recv() => {
                let _ = answer.send(watch.write(on).await);
            }
        }
        let story = watch.look().await;
        sender.send_replace(Arc::new(shown(pages, story)));
    }
}

fn shown([ru, en]: &[Page; 2], story: &Story) -> Shown {
    Shown { ru: ru.parts(story), en: en.parts(story) }
}
