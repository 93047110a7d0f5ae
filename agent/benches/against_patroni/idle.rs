//! The resources that an idle agent uses.

use std::collections::HashMap;
use std::fs::File;
use std::os::unix::fs::FileExt;
use std::time::{Duration, Instant};

use labrun_agent::supervise::pids_in;
use nix::unistd::{SysconfVar, sysconf};

use crate::harness::{Node, Stage};
use crate::lab::Lab;
use crate::machine;
use crate::results::figures::Values;

const MB: f64 = 1024.0 * 1024.0;

/// Observes the agents of the leader and of the standby for `span`.
pub async fn measure(stage: &Stage, lab: &Lab, span: Duration) -> Values {
    let leader = lab.leader().await;
    let agents = [("leader", leader), ("replica", 1 - leader)].map(|(role, index)| (role, pids(&lab.cluster[index])));
    let ticks = |pids: &[i32]| pids.iter().filter_map(machine::process).map(|found| found.ticks as f64).sum::<f64>();
    let before = agents.each_ref().map(|(_, pids)| ticks(pids));
    let start = Instant::now();
    tokio::time::sleep(span).await;
    let span = start.elapsed().as_secs_f64() * machine::ticks_per_second();

    // The kernel's PSS divides a page of a library among the processes of all clusters, which would flatter the agent
    // with more libraries. Therefore the pages of files are divided here, among the processes of this cluster.
    let mut users = HashMap::new();
    for page in pids_in(stage.path()).into_iter().flat_map(file_pages) {
        *users.entry(page).or_insert(0.0) += 1.0;
    }
    let share = |page| page_size() as f64 / MB / users.get(&page).unwrap_or(&1.0);
    let pss = |pid| memory_mb(pid, "Pss_Anon:") + file_pages(pid).into_iter().map(share).sum::<f64>();

    let mut values = Values::new();
    for ((role, pids), before) in agents.into_iter().zip(before) {
        let sum = |of: &dyn Fn(i32) -> f64| Some(pids.iter().copied().map(of).sum());
        values.insert(format!("cpu-{role}"), Some((ticks(&pids) - before) / span * 100.0));
        values.insert(format!("pss-{role}"), sum(&pss));
        values.insert(format!("rss-{role}"), sum(&|pid| memory_mb(pid, "Rss:")));
        values.insert(format!("threads-{role}"), sum(&threads));
    }
    values
}

/// The processes of the agent: those of the node that do not belong to PostgreSQL.
fn pids(node: &Node) -> Vec<i32> {
    let postgres = pids_in(&node.data());
    pids_in(&node.dir).into_iter().filter(|pid| !postgres.contains(pid)).collect()
}

fn page_size() -> u64 {
    sysconf(SysconfVar::PAGE_SIZE).ok().flatten().map_or(4096, |size| size as u64)
}

/// The pages of files that a process has in memory: the inode, and the number of the page in the file.
fn file_pages(pid: i32) -> Vec<(u64, u64)> {
    /// The bits "present" and "belongs to a file" of an entry; see proc_pid_pagemap(5).
    const OF_A_FILE: u64 = 1 << 63 | 1 << 61;
    let Ok(pagemap) = File::open(format!("/proc/{pid}/pagemap")) else { return Vec::new() };
    let pages = |line: &str| {
        let fields: Vec<_> = line.split_ascii_whitespace().collect();
        let inode = fields.get(4)?.parse::<u64>().ok().filter(|inode| *inode != 0)?;
        let page = |address| Some(u64::from_str_radix(address, 16).ok()? / page_size());
        let (from, to) = fields[0].split_once('-')?;
        let (from, to, first) = (page(from)?, page(to)?, page(fields[2])?);
        let mut entries = vec![0; (to - from) as usize * 8];
        pagemap.read_exact_at(&mut entries, from * 8).ok()?;
        let entries = entries.as_chunks().0.iter().map(|entry| u64::from_ne_bytes(*entry)).zip(first..);
        Some(entries.filter(|(entry, _)| entry & OF_A_FILE == OF_A_FILE).map(|(_, n)| (inode, n)).collect::<Vec<_>>())
    };
    let maps = std::fs::read_to_string(format!("/proc/{pid}/maps")).unwrap_or_default();
    maps.lines().filter_map(pages).flatten().collect()
}

fn memory_mb(pid: i32, field: &str) -> f64 {
    let text = std::fs::read_to_string(format!("/proc/{pid}/smaps_rollup")).expect("the agent is running");
    let line = text.lines().find_map(|line| line.strip_prefix(field));
    let kilobytes = line.and_then(|line| line.trim().trim_end_matches(" kB").parse::<f64>().ok());
    kilobytes.unwrap_or_else(|| panic!("smaps_rollup has no {field}")) / 1024.0
}

fn threads(pid: i32) -> f64 {
    std::fs::read_dir(format!("/proc/{pid}/task")).map_or(0.0, |tasks| tasks.count() as f64)
}
