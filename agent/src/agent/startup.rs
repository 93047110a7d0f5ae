//! Starts the agent.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::mpsc::{self, Sender};
use tokio::sync::watch;

use super::callbacks::Callbacks;
use super::node::{Agent, QUEUE, has_watchdog};
use super::tasks::inspection;
use super::{Error, Event, by_hand, identity, jobs, key_reader, platform, promise, systemd, upkeep};
use crate::api::{self, Rest, Shared, peers};
use crate::clock;
use crate::cluster::{DynamicConfig, Paths};
use crate::config::{self, Config, Dcs};
use crate::controller::{self, Controller, Found, InForce};
use crate::dcs::keep_session;
use crate::decide::{self, DataDir, View};
use crate::guard::Guard;
use crate::postgres::presence::{self, Presence};
use crate::postgres::{chores, datadir, postmaster};
use crate::watchdog::Watchdog;

/// How long a thread for blocking work waits for more. An idle agent looks at its files every few seconds; with tokio's 10 s,
/// these threads would keep their stacks and their freed memory for ever.
const SPARE_THREAD: Duration = Duration::from_millis(500);

/// Runs the agent with the configuration file `path`. Returns the exit code.
pub fn run(path: &Path) -> Result<u8, Error> {
    if nix::unistd::Uid::effective().is_root() {
        return Err(Error::Root);
    }
    let (config, warnings) = config::load(path, config::environment())?;
    crate::logging::configure(&config.log);
    warnings.iter().for_each(|warning| tracing::warn!("{warning}"));
    platform::check(&config)?;
    let runtime = tokio::runtime::Builder::new_current_thread().thread_keep_alive(SPARE_THREAD).enable_all().build()?;
    runtime.block_on(start(path, Arc::new(config)))
}

async fn start(path: &Path, config: Arc<Config>) -> Result<u8, Error> {
    let listener = api::bind(&config.restapi.listen).await.map_err(Error::PortBusy)?;
    // Before anything else, and without a session: a lease of the former agent and its guard stay as they are.
    if let Presence::Unknown(reason) = presence::of(&config.data_dir) {
        return Err(Error::UnknownServer(reason));
    }
    datadir::take_over(&config).await.map_err(|error| std::io::Error::other(error.to_string()))?;
    let inspection = inspection(&config, true).await;
    if let DataDir::Foreign { reason } = inspection.data {
        return Err(Error::ForeignData(reason));
    }
    let running = postmaster::find(&config.data_dir).map_err(|error| std::io::Error::other(error.to_string()))?;
    let (sessions, listed_at) = identity::recorded_sessions(&config).unwrap_or_default();
    let now = clock::now();
    let dynamic = cached_dynamic(&config);
    let settings = config::Settings::new(&config, dynamic.as_ref().map_or(&config.bootstrap.dcs, |saved| &saved.0));
    let found = Found {
        inspection,
        postmaster: running.as_ref().map(|postmaster| postmaster.pid),
        dynamic,
        initialize_created: datadir::bootstrap_of(&config),
        standby_of: chores::standby(&config, &settings),
        failsafe_promise: promise::load(&promise::path(&config), now),
        sessions,
        listed_at: listed_at.clone(),
        former_name: identity::recorded_name(&config),
    };
    let guard = Guard::start(&config.data_dir);
    let watchdog = Watchdog::new(config.watchdog.clone());
    let mut controller = Controller::new(InForce, config.clone(), found, now);
    // The lease of the first session depends on it.
    let is_present = has_watchdog(&config.watchdog);
    controller.learn_watchdog(decide::Watchdog { is_present, ..Default::default() });
    let (events, queue) = mpsc::channel(QUEUE);
    let (published, views) = watch::channel(Arc::new(controller.view().clone()));
    by_hand::watch(config.data_dir.clone(), views.clone(), events.clone());
    let configs = watch::Sender::new(config.clone());
    upkeep::start(configs.subscribe(), views.clone());
    let (lease, leases) = watch::channel(controller.wanted_lease());
    let (rest, rest_settings) = watch::channel(Arc::new(Rest::new(&config.restapi).await?));
    let (peers, access) = watch::channel(peers::Access::new(&config.peers)?);
    let shared = shared(&config, views, access, events.clone());
    let poolers = shared.poolers.clone();
    api::serve(listener, rest_settings, shared)?;
    let dcs = watch::Sender::new(config.dcs.clone());
    spawn_session(&config, dcs.subscribe(), leases, events.clone());
    spawn_signals(events.clone())?;
    if let Some(postmaster) = running {
        tracing::info!("PostgreSQL is already running (process {}): taking it over", postmaster.pid);
        jobs::watch(postmaster, &config.data_dir, events.clone());
    }
    tracing::info!("labrun-agent {} for {} of {}", env!("CARGO_PKG_VERSION"), config.name, config.scope);
    let agent = Agent {
        config_path: path.into(),
        controller,
        store: None,
        former: None,
        is_name_recorded: false,
        recorded_address: listed_at,
        events,
        published,
        configs,
        key_reader: key_reader::start(),
        rest,
        peers,
        restart_answer: None,
        promise_flushed: Arc::default(),
        lease,
        dcs,
        job: None,
        settings_turns: Default::default(),
        callbacks: Callbacks::default(),
        poolers,
        guard,
        watchdog,
    };
    systemd::ready();
    Ok(super::run_loop(agent, queue).await)
}

/// The last known dynamic configuration.
fn cached_dynamic(config: &Config) -> Option<DynamicConfig> {
    DynamicConfig::parse(&std::fs::read(config.data_dir.join("patroni.dynamic.json")).ok()?)
}

fn shared(
    config: &Config,
    view: watch::Receiver<Arc<View>>,
    peers: watch::Receiver<peers::Access>,
    events: Sender<Event>,
) -> Shared {
    let (requests, mut received) = mpsc::channel(64);
    crate::task::spawn(async move {
        while let Some(request) = received.recv().await {
            let _ = events.send(Event::Request(request)).await;
        }
    });
    Shared { view, requests, scope: config.scope.clone(), peers, poolers: Default::default() }
}

fn spawn_session(config: &Config, dcs: watch::Receiver<Dcs>, lease: watch::Receiver<Duration>, events: Sender<Event>) {
    let (sender, mut session) = mpsc::channel(64);
    let paths = Paths::new(&config.namespace, &config.scope);
    crate::task::spawn(keep_session(dcs, paths, config.name.clone(), lease, sender));
    crate::task::spawn(async move {
        while let Some(event) = session.recv().await {
            let _ = events.send(Event::Session(event)).await;
        }
    });
}

fn spawn_signals(events: Sender<Event>) -> Result<(), Error> {
    let mut terminate = signal(SignalKind::terminate())?;
    let mut interrupt = signal(SignalKind::interrupt())?;
    let mut hangup = signal(SignalKind::hangup())?;
    crate::task::spawn(async move {
        loop {
            let event = tokio::select! {
                _ = terminate.recv() => controller::Event::Terminate.into(),
                _ = interrupt.recv() => controller::Event::Terminate.into(),
                _ = hangup.recv() => Event::Reload,
            };
            if !matches!(event, Event::Reload) {
                systemd::stopping();
            }
            if events.send(event).await.is_err() {
                return;
            }
        }
    });
    Ok(())
}
