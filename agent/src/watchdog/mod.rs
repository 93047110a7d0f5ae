//! The watchdog: a device that resets the machine unless the leader sends keepalives in time. It covers what the guard
//! cannot: a hung kernel or a starved machine.
//!
//! Rules and messages are those of Patroni (`watchdog/base.py`). The watchdog is armed while this node is the leader,
//! receives a keepalive each time the lease is renewed, and is disarmed when PostgreSQL is stopped or the cluster is
//! paused. An agent that is killed leaves it armed: either a restarted agent takes it over, or the machine is reset.
//! Unlike with Patroni, the reset comes no later than the end of the negotiated lease. A leader that gets no
//! renewals stops PostgreSQL before the reset (`lease::stopped_by`). While a standby may take over
//! early in asynchronous mode, the timeout is much shorter (`decide::takeover`).

mod device;
mod ioctl;

use std::time::{Duration, Instant};

use crate::config::{WatchdogConfig, WatchdogMode};
use crate::controller::Times;
use crate::decide::Countdown;
use device::Device;

pub struct Watchdog {
    config: WatchdogConfig,
    open: Option<Device>,
    /// The times that the open device was configured with.
    times: Option<Times>,
    /// The watchdog could not be armed, with these times, but is not required. It is tried again when they or its
    /// configuration change.
    given_up: Option<Times>,
    /// When a required watchdog could last not be armed, and the pause until the next attempt. Otherwise a node whose
    /// device is writable but busy would acquire and release the lease all the time.
    failed: Option<(Instant, Duration)>,
    /// The short timeout that was last tried on the open device, and whether the device has accepted it.
    tried: Option<(Duration, bool)>,
}

impl Watchdog {
    pub fn new(config: WatchdogConfig) -> Watchdog {
        Watchdog { config, open: None, times: None, given_up: None, failed: None, tried: None }
    }

    /// Applies a changed configuration.
    pub fn configure(&mut self, config: &WatchdogConfig) {
        if self.config == *config {
            return;
        }
        self.disarm();
        self.config = config.clone();
        (self.given_up, self.failed) = (None, None);
    }

    pub fn is_required(&self) -> bool {
        self.config.mode == WatchdogMode::Required
    }

    pub fn is_armed(&self) -> bool {
        self.open.is_some()
    }

    /// Whether the watchdog, if required, can be armed.
    pub fn is_usable(&self, times: Times) -> bool {
        let writable = || rustix::fs::access(&self.config.device, rustix::fs::Access::WRITE_OK).is_ok();
        let fits = wanted_timeout(&self.config, times).is_ok();
        !self.is_required() || (fits && (self.is_armed() || (writable() && !self.pauses())))
    }

    fn pauses(&self) -> bool {
        self.failed.is_some_and(|(at, pause)| at.elapsed() < pause)
    }

    fn slack(&self, times: Times) -> i64 {
        self.config.timeout(times.ttl, times.lease) - times.loop_wait.as_secs() as i64
    }

    /// Arms the watchdog if it is not armed. Returns false if it is required but unreliable.
    pub fn arm(&mut self, times: Times) -> bool {
        if self.config.mode == WatchdogMode::Off || self.is_armed() || self.given_up == Some(times) {
            return true;
        }
        if self.pauses() {
            return false;
        }
        match self.open(times) {
            Ok(device) => {
                let (slack, timeout) = (self.slack(times), self.config.timeout(times.ttl, times.lease));
                tracing::info!(
                    "{} activated with {timeout} second timeout, timing slack {slack} seconds",
                    device.name()
                );
                if !device.can_be_disabled() {
                    tracing::warn!(
                        "Watchdog implementation can't be disabled. Watchdog will trigger after Patroni loses leader key."
                    );
                }
                (self.open, self.times, self.failed, self.tried) = (Some(device), Some(times), None, None);
                true
            }
            Err(reason) if self.is_required() => {
                tracing::error!("Configuration requires watchdog, but watchdog could not be activated: {reason}");
                let pause = self.failed.map_or(times.loop_wait, |(_, pause)| (pause * 2).min(times.ttl));
                self.failed = Some((Instant::now(), pause));
                false
            }
            Err(reason) => {
                tracing::debug!("Could not activate watchdog: {reason}");
                self.given_up = Some(times);
                true
            }
        }
    }

    /// Opens and arms a device whose timeout fits the times.
    fn open(&self, times: Times) -> Result<Device, String> {
        let wanted = wanted_timeout(&self.config, times)?;
        let mut device = Device::open(&self.config)?;
        if let Err(reason) = set_safe_timeout(&mut device, &self.config, wanted, times) {
            device.close()?;
            return Err(reason);
        }
        Ok(device)
    }

    /// When the device last got a keepalive, unless it is disarmed or follows the limit of an early takeover.
    pub fn countdown(&self) -> Option<Countdown> {
        if self.times?.early.is_some() {
            return None;
        }
        self.open.as_ref()?.countdown()
    }

    /// Whether a required watchdog cannot be relied on to have this timeout. Each device has its own shortest one, so this
    /// is tried once, and the former timeout is set again.
    pub fn is_too_slow(&mut self, timeout: Duration) -> bool {
        let is_required = self.is_required();
        let Some(device) = &mut self.open else { return is_required };
        if self.tried.is_none_or(|(tried, _)| tried != timeout) {
            let seconds = timeout.as_secs() as i64;
            let before = device.timeout();
            let works = device.set_timeout(seconds).and_then(|()| device.timeout()) == Ok(seconds);
            if let Err(reason) = before.and_then(|before| device.set_timeout(before)) {
                tracing::error!("{reason}");
            }
            if !works {
                let result = if is_required { "only the lease counts" } else { "only the guard process does" };
                tracing::warn!(
                    "{} cannot have a timeout of {seconds} s, so it does not enforce takeover_after, and {result}. \
                     Choose a longer takeover_after",
                    device.name()
                );
            }
            self.tried = Some((timeout, works));
        }
        is_required && self.tried != Some((timeout, true))
    }

    /// Sends a keepalive, and applies changed times. A device that does not fit them is disarmed: it would reset a healthy
    /// leader, or a hung one too late. The next attempt to arm it then decides whether this node may go on.
    pub fn keepalive(&mut self, times: Times) {
        let Some(device) = &mut self.open else { return };
        if let Err(reason) = device.keepalive() {
            tracing::error!("Error while sending keepalive: {reason}");
            return;
        }

        let times = Times { early: times.early.filter(|early| self.tried == Some((*early, true))), ..times };
        if self.times == Some(times) {
            return;
        }
        if let Err(reason) = change_timeout(device, &self.config, times) {
            tracing::warn!("disarming the watchdog, which does not fit the changed settings: {reason}");
            self.times = None;
            self.disarm();
            return;
        }
        self.times = Some(times);
    }

    /// Disarms the watchdog if it is armed.
    pub fn disarm(&mut self) {
        if let Some(times) = self.times.filter(|times| times.early.is_some()) {
            self.keepalive(Times { early: None, ..times });
        }
        let Some(mut device) = self.open.take() else { return };
        if !device.can_be_disabled() {
            // A last keepalive leaves time for a clean shutdown.
            let _ = device.keepalive();
            tracing::warn!("Watchdog implementation can't be disabled. The system will be reset by it.");
        }
        if let Err(reason) = device.close() {
            tracing::error!("Error while disabling watchdog: {reason}");
        }
    }
}

/// The timeout to ask for, in seconds.
///
/// Only `ttl` has to leave room for `loop_wait`. A shorter lease is renewed more often, and after both settings were raised,
/// the old lease remains in force for a moment.
fn wanted_timeout(config: &WatchdogConfig, times: Times) -> Result<i64, String> {
    let by_ttl = config.timeout(times.ttl, times.ttl);
    let loop_wait = times.loop_wait.as_secs() as i64;
    if by_ttl < loop_wait {
        return Err(format!(
            "ttl and safety_margin leave a timeout of {by_ttl} seconds, which is less than loop_wait ({loop_wait})"
        ));
    }
    Ok(config.timeout(times.ttl, times.lease))
}

/// Sets the timeout, and checks what the device has made of it. Some devices have only one.
fn set_safe_timeout(device: &mut Device, config: &WatchdogConfig, wanted: i64, times: Times) -> Result<(), String> {
    device.set_timeout(wanted)?;
    let timeout = device.timeout()?;

    let loop_wait = times.loop_wait.as_secs() as i64;
    if timeout < wanted && timeout < loop_wait {
        return Err(format!("loop_wait of {loop_wait} seconds is too long for watchdog {timeout} second timeout"));
    }
    if timeout > wanted {
        if config.mode == WatchdogMode::Required {
            return Err(format!("a safe timeout of {wanted} seconds could not be configured, it is {timeout}"));
        }
        tracing::warn!("Watchdog timeout {timeout} seconds does not ensure safe termination within {wanted} seconds");
    }
    Ok(())
}

/// Applies other times to an armed device.
fn change_timeout(device: &mut Device, config: &WatchdogConfig, times: Times) -> Result<(), String> {
    let usual = wanted_timeout(config, times)?;
    let wanted = times.early.map_or(usual, |early| usual.min(early.as_secs() as i64));
    set_safe_timeout(device, config, wanted, times)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::WatchdogDriver;

    const TIMES: Times = Times {
        ttl: Duration::from_secs(20),
        lease: Duration::from_secs(18),
        loop_wait: Duration::from_secs(2),
        early: None,
    };

    fn watchdog(mode: WatchdogMode, device: std::path::PathBuf) -> Watchdog {
        let driver = WatchdogDriver::Testing;
        Watchdog::new(WatchdogConfig { mode, driver, device, ..WatchdogConfig::default() })
    }

    #[test]
    fn the_timeout_of_an_early_takeover_is_tried_once_before_it_is_used() {
        let (file, second) = (tempfile::NamedTempFile::new().unwrap(), Duration::from_secs(1));
        assert!(!watchdog(WatchdogMode::Automatic, file.path().into()).is_too_slow(second));
        let mut watchdog = watchdog(WatchdogMode::Required, file.path().into());
        assert!(watchdog.is_too_slow(second) && watchdog.arm(TIMES));
        assert!(!watchdog.is_too_slow(second) && !watchdog.is_too_slow(second));
        watchdog.keepalive(Times { early: Some(second), ..TIMES });
        watchdog.keepalive(TIMES);
        let written = std::fs::read_to_string(file.path()).unwrap();
        assert_eq!(written, "Ctimeout=15\nCtimeout=1\nCtimeout=15\n1Ctimeout=1\n1Ctimeout=15\n");
        assert!(watchdog.is_too_slow(Duration::ZERO), "no device accepts this");
    }

    #[test]
    fn the_watchdog_is_armed_kept_alive_reconfigured_and_disarmed() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let mut watchdog = watchdog(WatchdogMode::Required, file.path().into());
        assert!(watchdog.arm(TIMES) && watchdog.arm(TIMES));
        watchdog.keepalive(TIMES);
        watchdog.keepalive(Times { ttl: Duration::from_secs(30), lease: Duration::from_secs(28), ..TIMES });
        watchdog.disarm();
        watchdog.disarm();
        watchdog.keepalive(TIMES);
        assert_eq!(std::fs::read_to_string(file.path()).unwrap(), "Ctimeout=15\n11Ctimeout=25\nV");
    }

    #[test]
    fn a_missing_device_is_an_error_only_if_the_watchdog_is_required() {
        let mut required = watchdog(WatchdogMode::Required, "/nowhere/watchdog".into());
        assert!(!required.is_usable(TIMES) && !required.arm(TIMES));
        let mut automatic = watchdog(WatchdogMode::Automatic, "/nowhere/watchdog".into());
        assert!(automatic.is_usable(TIMES) && automatic.arm(TIMES) && !automatic.is_armed());
    }

    #[test]
    fn no_watchdog_is_armed_if_the_lease_is_too_short_for_loop_wait() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let mut watchdog = watchdog(WatchdogMode::Required, file.path().into());
        let times = Times { loop_wait: Duration::from_secs(16), ..TIMES };
        assert!(!watchdog.is_usable(times) && !watchdog.arm(times));
        assert_eq!(std::fs::read_to_string(file.path()).unwrap(), "");
    }

    #[test]
    fn an_armed_watchdog_follows_the_times_out_of_use_and_back() {
        let too_tight = Times { loop_wait: Duration::from_secs(16), ..TIMES };
        for mode in [WatchdogMode::Automatic, WatchdogMode::Required] {
            let file = tempfile::NamedTempFile::new().unwrap();
            let mut watchdog = watchdog(mode, file.path().into());
            assert!(watchdog.arm(TIMES) && watchdog.countdown().is_some());
            watchdog.keepalive(too_tight);
            assert_eq!(std::fs::read_to_string(file.path()).unwrap(), "Ctimeout=15\n1V");
            assert_eq!(watchdog.countdown(), None);
            assert_eq!(watchdog.arm(too_tight), mode == WatchdogMode::Automatic);

            watchdog.failed = None;
            assert!(watchdog.arm(TIMES) && watchdog.is_armed());
        }
    }

    #[test]
    fn the_old_lease_does_not_disarm_the_watchdog_when_ttl_and_loop_wait_are_raised() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let mut watchdog = watchdog(WatchdogMode::Required, file.path().into());
        assert!(watchdog.arm(TIMES));
        let raised = Times { ttl: Duration::from_secs(60), loop_wait: Duration::from_secs(25), ..TIMES };
        watchdog.keepalive(raised);
        assert!(watchdog.is_armed() && watchdog.is_usable(raised));
        assert_eq!(watchdog.countdown().unwrap().timeout, TIMES.lease);
    }

    #[test]
    fn a_fifo_without_a_reader_does_not_block() {
        let dir = tempfile::tempdir().unwrap();
        let fifo = dir.path().join("watchdog");
        nix::unistd::mkfifo(&fifo, nix::sys::stat::Mode::S_IRWXU).unwrap();
        assert!(!watchdog(WatchdogMode::Required, fifo).arm(TIMES));
    }

    #[test]
    fn a_required_device_that_is_writable_but_cannot_be_opened_is_unusable_for_ever_longer() {
        let dir = tempfile::tempdir().unwrap();
        let mut watchdog = watchdog(WatchdogMode::Required, dir.path().into());
        for seconds in [2, 4, 8, 16, 20] {
            assert!(watchdog.is_usable(TIMES) && !watchdog.arm(TIMES) && !watchdog.is_usable(TIMES));
            let (at, pause) = watchdog.failed.as_mut().unwrap();
            assert_eq!(pause.as_secs(), seconds);
            *at -= *pause;
        }
    }

    #[test]
    fn a_disabled_watchdog_does_not_open_the_device() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let mut watchdog = watchdog(WatchdogMode::Off, file.path().into());
        assert!(watchdog.arm(TIMES) && !watchdog.is_armed() && watchdog.is_usable(TIMES));
        assert_eq!(std::fs::read_to_string(file.path()).unwrap(), "");
    }
}
