//! Students copy the start of their Dockerfiles from the same assignment. If such images are built at the same time, each
//! installs the same packages. So the others wait for the first one, and then find its layers in the cache.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};

use labrun_lab::dockerfile::instructions;
use tokio::sync::OnceCell;

/// The first build for each start of a Dockerfile.
#[derive(Debug, Default)]
pub struct FirstBuilds(Mutex<HashMap<Vec<String>, Arc<OnceCell<()>>>>);

impl FirstBuilds {
    /// Runs `build`: at once if it is the first with this start of `dockerfile`, otherwise after that one has ended.
    pub async fn run<T>(&self, dockerfile: &str, build: impl Future<Output = T>) -> T {
        let first = self.0.lock().unwrap_or_else(PoisonError::into_inner).entry(start(dockerfile)).or_default().clone();
        let (mut build, mut result) = (std::pin::pin!(build), None);
        first.get_or_init(|| async { result = Some(build.as_mut().await) }).await;
        match result {
            Some(result) => result,
            None => build.await,
        }
    }
}

/// The instructions up to the first `RUN`.
fn start(dockerfile: &str) -> Vec<String> {
    let all = instructions(dockerfile);
    let first_run = all.iter().position(|it| it.keyword == "RUN").unwrap_or(all.len());
    all.iter().take(first_run + 1).map(|it| format!("{} {}", it.keyword, it.arguments)).collect()
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use futures_util::future::join_all;
    use tokio::time::{Instant, sleep};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn only_builds_with_the_same_start_wait_and_only_for_the_first() {
        let (builds, begun) = (FirstBuilds::default(), Instant::now());
        let dockerfiles = [
            "FROM a\nRUN x \\\n y\nCOPY 1 /",
            "# mine\r\nFROM a\r\nRUN x \\\r\n y\r\nCOPY 2 /",
            "from a\nrun x y\n",
            "FROM a\nRUN x \\\n z\n",
        ];
        let build = || async {
            sleep(Duration::from_secs(60)).await;
            begun.elapsed().as_secs()
        };
        assert_eq!(join_all(dockerfiles.map(|text| builds.run(text, build()))).await, [60, 120, 120, 60]);
    }
}
