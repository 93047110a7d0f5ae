//! Starts work in the background.

use std::pin::Pin;

use tokio::task::JoinHandle;

/// Like `tokio::spawn`. That function is compiled anew for each type of future, with about 50 kB of code each
/// time. Here all tasks have one type.
pub fn spawn(work: impl Future<Output = ()> + Send + 'static) -> JoinHandle<()> {
    let work: Pin<Box<dyn Future<Output = ()> + Send>> = Box::pin(work);
    tokio::spawn(work)
}
