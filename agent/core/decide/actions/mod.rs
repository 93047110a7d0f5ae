//! What the agent does. Each rule asks the verdicts, and returns a decision.

pub mod bootstrap;
pub mod decision;
pub mod early_takeover;
pub mod failsafe_mode;
pub mod follow;
pub mod guard;
pub mod handover;
pub mod lead;
pub mod old_primary;
pub mod pause;
pub mod policy;
pub mod publish;
pub mod race;
pub mod recover;
pub mod repair;
pub mod repair_election;
pub mod restart;
pub mod retry;
pub mod shutdown;
pub mod slot_upkeep;
pub mod stand_back;
pub mod standby;
pub mod switchover;
pub mod sync;
pub mod unhealthy;
