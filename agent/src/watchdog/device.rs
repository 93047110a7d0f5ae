//! An open watchdog: a Linux device, or a file or FIFO for the testing driver, to which the ioctls are written as text
//! (`Ctimeout=15\n`).

use std::fs::{File, OpenOptions};
use std::io::Write;
use std::os::fd::AsFd;
use std::os::unix::fs::OpenOptionsExt;
use std::time::Duration;

use super::ioctl;
use crate::clock::{self, Moment};
use crate::config::{WatchdogConfig, WatchdogDriver};
use crate::decide::Countdown;

/// The kernel's default timeout, in force until another one is set.
const DEFAULT_TIMEOUT: i64 = 60;
/// A device that is closed without this remains armed.
const DISARM: &[u8] = b"V";

pub struct Device {
    file: File,
    name: String,
    settable: bool,
    can_be_disabled: bool,
    /// The testing driver cannot store the timeout, so it is kept here.
    testing: Option<i64>,
    /// When it was opened, or last got a keepalive.
    kept_alive: Moment,
}

impl Device {
    /// Opens the device, which arms it.
    pub fn open(config: &WatchdogConfig) -> Result<Device, String> {
        // Opening a FIFO without a reader must not block the agent.
        let nonblocking = rustix::fs::OFlags::NONBLOCK.bits() as i32;
        let file = OpenOptions::new().write(true).custom_flags(nonblocking).open(&config.device);
        let file = file.map_err(|error| format!("Can't open watchdog device: {error}"))?;
        let kept_alive = clock::now();
        let place = match config.device.to_str() {
            Some("/dev/watchdog") => String::new(),
            _ => format!(" at {}", config.device.display()),
        };
        if config.driver == WatchdogDriver::Testing {
            let name = format!("Watchdog test harness{place}");
            let testing = Some(DEFAULT_TIMEOUT);
            return Ok(Device { file, name, settable: true, can_be_disabled: true, testing, kept_alive });
        }
        let info = match ioctl::support(file.as_fd()) {
            Ok(info) => info,
            Err(error) => {
                // Opening has armed it, and it will get no keepalives.
                let _ = (&file).write_all(DISARM);
                return Err(format!("Could not get information about watchdog device: {error}"));
            }
        };
        let firmware = if info.firmware == 0 { String::new() } else { format!(" (firmware {})", info.firmware) };
        Ok(Device {
            name: format!("{}{firmware}{place}", info.identity()),
            settable: info.options & ioctl::SETTIMEOUT != 0,
            can_be_disabled: info.options & ioctl::MAGICCLOSE != 0,
            file,
            testing: None,
            kept_alive,
        })
    }

    pub fn name(&self) -> &str {
        &self.name
    }

    pub fn can_be_disabled(&self) -> bool {
        self.can_be_disabled
    }

    /// Sets the timeout in seconds, if the device supports that.
    pub fn set_timeout(&mut self, seconds: i64) -> Result<(), String> {
        if !self.settable {
            return Ok(());
        }
        let usable = u16::try_from(seconds).ok().filter(|seconds| *seconds > 0 && *seconds < u16::MAX);
        let usable =
            usable.ok_or_else(|| format!("Invalid timeout {seconds}. Supported values are between 1 and 65535"))?;
        let failed = |error: std::io::Error| format!("Could not set timeout on watchdog device: {error}");
        match &mut self.testing {
            Some(timeout) => {
                self.file.write_all(format!("Ctimeout={usable}\n").as_bytes()).map_err(failed)?;
                *timeout = i64::from(usable);
                Ok(())
            }
            None => ioctl::set_timeout(self.file.as_fd(), i32::from(usable)).map_err(|error| failed(error.into())),
        }
    }

    /// The current timeout in seconds.
    pub fn timeout(&self) -> Result<i64, String> {
        match self.testing {
            Some(timeout) => Ok(timeout),
            None => ioctl::timeout(self.file.as_fd())
                .map(i64::from)
                .map_err(|error| format!("Could not get timeout on watchdog device: {error}")),
        }
    }

    /// `None` if the device does not tell its timeout.
    pub fn countdown(&self) -> Option<Countdown> {
        let seconds = u64::try_from(self.timeout().ok()?).ok()?;
        Some(Countdown { since: self.kept_alive, timeout: Duration::from_secs(seconds) })
    }

    /// Sends a keepalive.
    pub fn keepalive(&mut self) -> Result<(), String> {
        self.file.write_all(b"1").map_err(|error| format!("Could not send watchdog keepalive: {error}"))?;
        self.kept_alive = clock::now();
        Ok(())
    }

    /// Disarms the device, if possible, and closes it.
    pub fn close(mut self) -> Result<(), String> {
        self.file.write_all(DISARM).map_err(|error| format!("Error while closing {}: {error}", self.name))
    }
}
