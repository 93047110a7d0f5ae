//! Notices whether a shutdown makes progress.

use crate::clock::Moment;
use crate::decide::view::{Awaited, ControlState, Peers, Shutdown, ShutdownReport, USUAL_SHUTDOWN, View};

impl View {
    /// Returns what a slow shutdown waits for, if that is news.
    pub fn learn_shutdown(&mut self, report: ShutdownReport, now: Moment) -> Option<Awaited> {
        let pg = &mut self.pg;
        (pg.silent_since, pg.wal_stuck_since, pg.recovering_since) = (None, None, None);
        let shutdown = pg.shutdown.get_or_insert(Shutdown { since: now, progressed: now, ..Shutdown::default() });
        if report.work.is_none() || report.work != shutdown.work {
            shutdown.progressed = now;
        }
        if report.archived > shutdown.archived {
            (shutdown.archived, shutdown.progressed) = (report.archived, now);
        }
        (shutdown.work, shutdown.reported, shutdown.awaited) = (report.work, now, report.awaited);
        if let Some(control) = report.control.filter(|control| control.state == ControlState::ShutDown) {
            shutdown.checkpoint = Some(control.checkpoint);
            // The last answer has an older position, which must not be published any more.
            (pg.control, pg.server) = (Some(control), None);
        }
        report
            .awaited
            .filter(|it| now.since(shutdown.since) >= USUAL_SHUTDOWN && shutdown.logged.replace(*it) != Some(*it))
    }

    /// The last megabytes of WAL wait in the buffers of the network, where only the standby sees them move.
    pub fn learn_peers(&mut self, peers: Peers, now: Moment) {
        let position = |peers: &Peers, name: &String| peers.answers.get(name)?.as_ref()?.position;
        let has_advanced = |before: &Peers| {
            let mut positions =
                peers.answers.keys().filter_map(|name| position(before, name).zip(position(&peers, name)));
            positions.any(|(old, new)| new > old)
        };
        if let Some(shutdown) = &mut self.pg.shutdown
            && self.peers.as_ref().is_some_and(|before| before.asked >= shutdown.since && has_advanced(before))
        {
            shutdown.progressed = now;
        }
        self.peers = Some(peers);
    }
}
