//! The guard and the supervisor as real processes, without servers.
//!
//! These tests wait for their own child processes. Therefore they cannot be part of the conformance suite, whose harness
//! reaps every child that it has not started itself.

mod guard;
mod supervise;
