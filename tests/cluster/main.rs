//! Tests of the command `quorate` with real processes, sockets and disks.

mod addresses;
mod attribution;
mod backup_streams;
mod backups;
mod balancer;
mod cluster_command;
mod commands;
mod copies;
mod faults;
mod full_disk;
mod full_restarts;
mod guide;
mod harness;
mod health_command;
mod latent_faults;
mod limits;
mod load;
mod log_lines;
mod machines;
mod membership;
mod memory;
mod observe;
mod open_metrics;
mod operators;
mod races;
mod readiness;
mod recordings;
mod redis_programs;
mod refusals;
mod relay;
mod remedies;
mod renewal;
mod repairs;
mod replacements;
mod restarts;
mod scripted_cluster;
mod scripts;
mod security;
mod service;
mod slow_links;
mod snapshots;
mod systemd;
mod torture;
#[path = "../../models/server_simulation/workload/history/mod.rs"]
#[allow(dead_code, reason = "only the simulation reads some fields")]
mod workload;
