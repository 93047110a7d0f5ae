//! Decides when a cluster may start. Clusters mostly wait, so more of them than processors can run. But one that fails beside
//! others may have failed because of them, so it can ask to run alone.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::time::{Instant, sleep};

use super::busy;
use super::load::Load;

/// The most clusters per processor, and in all. Docker has address ranges for about 30 networks.
const PER_PROCESSOR: usize = 4;
const MOST: usize = 12;
/// The time between two starts. A cluster needs it to show how much load it adds.
const SPACING: Duration = Duration::from_secs(8);
/// The time over which the load is measured.
const WINDOW: Duration = Duration::from_secs(3);
/// For short attempts: how many run on each processor, and the time between two starts.
const SHORT_PER_PROCESSOR: usize = 3;
const SHORT_WINDOW: Duration = Duration::from_millis(200);
/// For a class: the attempts for which another server pays off, and the most servers that one thread of labrun keeps busy.
const ATTEMPTS_PER_SERVER: usize = 30;
const MOST_SERVERS: usize = 4;
/// What must be free for another cluster. It starts with a burst of work, and the others have time limits.
const IDLE_PERCENT: u64 = 35;
const MEMORY_MIB: u64 = 2048;
/// How long a cluster whose image is built waits for free processor time.
const AFTER_BUILD: Duration = Duration::from_secs(90);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// How many clusters run at the same time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Jobs {
    /// This many.
    Fixed(usize),
    /// As many as the free processor time and memory allow.
    ByLoad,
}

/// Where an attempt waits. It starts only while the queues before its own are empty.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Queue {
    /// It confirms a result. These take longest, so they must not be the last ones.
    Repeated,
    /// It is the first attempt of a submission.
    First,
    /// No other cluster may run beside it. These come last, so that they do not hold up the others.
    Exclusive,
}

/// The clusters that run, and those that wait.
#[derive(Debug)]
pub struct Admission {
    most: usize,
    /// Whether attempts start without waiting for idle processors.
    is_dense: bool,
    /// Measures the load, if it matters.
    load: Option<fn() -> Option<Load>>,
    /// One for each [`Queue`]. The attempt at its head holds the lock.
    queues: [tokio::sync::Mutex<()>; 3],
    /// The queue of those that have built their images.
    built: tokio::sync::Mutex<()>,
    state: Mutex<State>,
    /// Wakes those that wait for a free place.
    ended: tokio::sync::Notify,
}

#[derive(Debug, Default)]
struct State {
    running: usize,
    is_exclusive: bool,
    /// The number of all starts so far, and the time of the last one.
    starts: usize,
    last_start: Option<Instant>,
}

/// The right to run a cluster, until it is dropped.
#[derive(Debug)]
pub struct Permit<'a> {
    admission: &'a Admission,
    /// The number of its start, if nothing else ran then.
    first: Option<usize>,
    given: Instant,
    busy: Mutex<busy::Begun>,
}

impl Admission {
    /// Nothing runs yet.
    pub fn new(jobs: Jobs) -> Admission {
        let processors = std::thread::available_parallelism().map_or(1, |count| count.get());
        match jobs {
            Jobs::Fixed(count) => Admission::with(count.max(1), None),
            Jobs::ByLoad => Admission::with((processors * PER_PROCESSOR).min(MOST), Some(Load::now)),
        }
    }

    /// For this many attempts on the servers of a class. Each one at a time needs a server, whose start takes as long as many
    /// attempts.
    pub fn for_shared_servers(jobs: Jobs, attempts: usize) -> Admission {
        if jobs != Jobs::ByLoad {
            return Admission::new(jobs);
        }
        let processors = std::thread::available_parallelism().map_or(1, |count| count.get());
        Admission::new(Jobs::Fixed((attempts / ATTEMPTS_PER_SERVER).min(processors).min(MOST_SERVERS)))
    }

    /// For attempts of a few seconds, in which load can make a result late, but not wrong.
    pub fn for_short_attempts(jobs: Jobs) -> Admission {
        if jobs != Jobs::ByLoad {
            return Admission::new(jobs);
        }
        let processors = std::thread::available_parallelism().map_or(1, |count| count.get());
        Admission { most: (processors * SHORT_PER_PROCESSOR).min(MOST), is_dense: true, ..Admission::new(jobs) }
    }

    fn with(most: usize, load: Option<fn() -> Option<Load>>) -> Admission {
        Admission {
            most,
            is_dense: false,
            load,
            queues: Default::default(),
            built: Default::default(),
            state: Mutex::default(),
            ended: tokio::sync::Notify::new(),
        }
    }

    /// Waits until a cluster may start.
    pub async fn admit(&self, queue: Queue) -> Permit<'_> {
        let _head = self.queues[queue as usize].lock().await;
        let mut has_capacity = false;
        loop {
            if let Some(permit) = self.try_admit(queue, has_capacity) {
                return permit;
            }
            has_capacity = self.measure_capacity().await;
        }
    }

    fn try_admit(&self, queue: Queue, has_capacity: bool) -> Option<Permit<'_>> {
        let mut state = self.state();
        let is_allowed = match queue {
            _ if self.queues[..queue as usize].iter().any(|earlier| earlier.try_lock().is_err()) => false,
            Queue::Exclusive => state.running == 0,
            Queue::Repeated | Queue::First => {
                let is_settled = state.last_start.is_none_or(|start| start.elapsed() >= SPACING);
                let fits = self.load.is_none() || (has_capacity && (is_settled || self.is_dense));
                state.running == 0 || (!state.is_exclusive && state.running < self.most && fits)
            }
        };
        if !is_allowed {
            return None;
        }
        let (starts, running) = (state.starts + 1, state.running + 1);
        *state = State { running, is_exclusive: queue == Queue::Exclusive, starts, last_start: Some(Instant::now()) };
        Some(Permit {
            admission: self,
            first: (running == 1).then_some(starts),
            given: Instant::now(),
            busy: busy::begin().into(),
        })
    }

    /// Takes some time. Where the load is unknown, one cluster runs at a time.
    async fn measure_capacity(&self) -> bool {
        let Some(load) = self.load else {
            let _ = tokio::time::timeout(POLL_INTERVAL, self.ended.notified()).await;
            return false;
        };
        if self.is_dense {
            sleep(SHORT_WINDOW).await;
            return load().is_some_and(|now| now.available_mib >= MEMORY_MIB);
        }
        let before = load();
        sleep(WINDOW).await;
        let is_free = |(before, now): (Load, Load)| {
            now.idle_percent_since(&before) >= IDLE_PERCENT && now.available_mib >= MEMORY_MIB
        };
        before.zip(load()).is_some_and(is_free)
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Permit<'_> {
    /// Waits until the cluster may start after its build. A build leaves the processors idle, so others have been admitted
    /// in the meantime, and all would start at once.
    pub async fn after_build(&self) {
        let admission = self.admission;
        if admission.load.is_some() && !admission.is_dense && self.given.elapsed() > SPACING && !self.was_alone() {
            let _head = admission.built.lock().await;
            let is_settled = || admission.state().last_start.is_none_or(|start| start.elapsed() >= SPACING);
            let free = async { while !(admission.measure_capacity().await && is_settled()) {} };
            let _ = tokio::time::timeout(AFTER_BUILD, free).await;
            admission.state().last_start = Some(Instant::now());
        }
        *self.busy.lock().unwrap_or_else(PoisonError::into_inner) = busy::begin();
    }

    /// The part of the cluster's time in which programs waited for a processor, in percent.
    pub fn busy_percent(&self) -> Option<u64> {
        self.busy.lock().unwrap_or_else(PoisonError::into_inner).percent()
    }

    /// Whether others have started beside it, without regard to the load.
    pub fn was_crowded(&self) -> bool {
        self.admission.is_dense && !self.was_alone()
    }

    /// Whether no other cluster has run since it was given.
    pub fn was_alone(&self) -> bool {
        self.first == Some(self.admission.state().starts)
    }
}

impl Drop for Permit<'_> {
    fn drop(&mut self) {
        self.admission.state().running -= 1;
        self.admission.ended.notify_waiters();
    }
}

#[cfg(test)]
mod tests {
    use futures_util::future::join_all;

    use super::Queue::{Exclusive, First, Repeated};
    use super::*;

    /// The second in which each attempt starts, and whether it ran alone. Each takes a minute.
    async fn schedule(admission: Admission, attempts: &[Queue]) -> Vec<(u64, bool)> {
        let (start, admission) = (Instant::now(), &admission);
        let attempt = |queue: &Queue| {
            let queue = *queue;
            async move {
                let permit = admission.admit(queue).await;
                let at = start.elapsed().as_secs();
                sleep(Duration::from_secs(60)).await;
                (at, permit.was_alone())
            }
        };
        join_all(attempts.iter().map(attempt)).await
    }

    /// A machine that is always idle for this part of the time.
    fn machine<const IDLE: u64, const MIB: u64>() -> Option<Load> {
        static TICKS: std::sync::atomic::AtomicU64 = std::sync::atomic::AtomicU64::new(0);
        let ticks = TICKS.fetch_add(1, std::sync::atomic::Ordering::Relaxed);
        Some(Load { idle: ticks * IDLE, total: ticks * 100, available_mib: MIB })
    }

    #[test]
    fn only_a_large_class_gets_further_servers() {
        let processors = std::thread::available_parallelism().unwrap().get();
        let servers = |jobs, attempts| Admission::for_shared_servers(jobs, attempts).most;
        assert_eq!([servers(Jobs::ByLoad, 15), servers(Jobs::ByLoad, 60)], [1, processors.min(2)]);
        assert_eq!(servers(Jobs::Fixed(3), 15), 3);
    }

    #[tokio::test(start_paused = true)]
    async fn a_fixed_number_starts_at_once() {
        let starts = schedule(Admission::with(2, None), &[First; 3]).await;
        assert_eq!(starts.iter().map(|(at, _)| *at).collect::<Vec<_>>(), [0, 0, 60]);
        assert!(!starts[0].1 && !starts[1].1);
        assert_eq!(schedule(Admission::with(1, None), &[First; 2]).await, [(0, true), (60, true)]);
    }

    #[tokio::test(start_paused = true)]
    async fn clusters_start_one_by_one_while_processors_and_memory_are_free() {
        let idle = schedule(Admission::with(3, Some(machine::<50, 8000>)), &[First; 4]).await;
        assert_eq!(idle[..3], [(0, false), (9, false), (18, false)]);
        assert!(idle[3].0 >= 60, "{idle:?}");
        for load in [machine::<20, 8000>, machine::<90, 1000>, || None] {
            let starts = schedule(Admission::with(3, Some(load)), &[First; 2]).await;
            assert!(starts[0] == (0, true) && starts[1].0 >= 60, "{starts:?}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn clusters_that_have_waited_for_one_build_start_one_by_one() {
        let (start, admission) = (Instant::now(), Admission::with(3, Some(machine::<50, 8000>)));
        let starts = join_all([(); 3].map(|()| async {
            let permit = admission.admit(First).await;
            tokio::time::sleep_until(start + Duration::from_secs(100)).await;
            permit.after_build().await;
            start.elapsed().as_secs()
        }));
        assert_eq!(starts.await, [103, 112, 121]);
    }

    #[tokio::test(start_paused = true)]
    async fn short_attempts_wait_for_memory_but_not_for_idle_processors() {
        let dense = |load: fn() -> Option<Load>| Admission { is_dense: true, ..Admission::with(2, Some(load)) };
        assert_eq!(schedule(dense(machine::<0, 8000>), &[First; 3]).await[..2], [(0, false), (0, false)]);
        assert_eq!(schedule(dense(machine::<90, 1000>), &[First; 2]).await[1].0, 60);
    }

    #[tokio::test(start_paused = true)]
    async fn a_repeated_attempt_starts_before_the_first_ones_that_wait() {
        let starts = schedule(Admission::with(1, None), &[First, First, Repeated]).await;
        assert_eq!(starts, [(0, true), (120, true), (60, true)]);
    }

    #[tokio::test(start_paused = true)]
    async fn exclusive_attempts_run_alone_after_the_others() {
        let starts = schedule(Admission::with(2, None), &[First, Exclusive, First, First, Exclusive]).await;
        assert_eq!((starts[1], starts[4]), ((120, true), (180, true)));
        assert_eq!(starts[3].0, 60);
        assert_eq!(schedule(Admission::with(2, None), &[Exclusive, First]).await, [(0, true), (60, true)]);
    }
}
