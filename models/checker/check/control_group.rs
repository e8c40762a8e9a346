//! Reads the memory limit of this process from the control groups of Linux, versions 1 and 2.
//!
//! Groups form a tree, and the limit of each ancestor applies: systemd and Slurm set it above the
//! group of the process. A container may see only a subtree.

use std::fs;
use std::path::{Component, Path};

/// Returns the lowest memory limit in bytes of this process's groups and their ancestors. `root` is
/// the root of the file system.
pub fn memory_limit(root: &Path) -> Option<u64> {
    let read = |file| Some(String::from_utf8_lossy(&fs::read(root.join(file)).ok()?).into_owned());
    let (groups, mounts) = (read("proc/self/cgroup")?, read("proc/self/mountinfo")?);
    mounts.lines().filter_map(Mount::parse).filter_map(|mount| mount.limit(root, &groups)).min()
}

/// A mounted tree of groups that can limit memory.
struct Mount {
    /// The group at the top of the mount.
    top: String,
    directory: String,
    /// The controller of the tree in `/proc/self/cgroup`. It is empty in version 2.
    controller: &'static str,
    /// The file with the limit of a group.
    file: &'static str,
}

impl Mount {
    /// Parses a line of `mountinfo`: `ID PARENT DEVICE TOP DIRECTORY ... - TYPE SOURCE OPTIONS`.
    fn parse(line: &str) -> Option<Mount> {
        let (place, kind) = line.split_once(" - ")?;
        let (controller, file) = match kind.split(' ').collect::<Vec<_>>()[..] {
            ["cgroup2", ..] => ("", "memory.max"),
            ["cgroup", _, options] if options.split(',').any(|option| option == "memory") => {
                ("memory", "memory.limit_in_bytes")
            }
            _ => return None,
        };
        // Linux escapes spaces and backslashes. Names of systemd units contain the latter.
        let unescape = |path: &str| path.replace("\\040", " ").replace("\\134", "\\");
        let mut paths = place.split(' ').skip(3).map(unescape);
        Some(Mount { top: paths.next()?, directory: paths.next()?, controller, file })
    }

    /// Returns the lowest limit from the group of the process up to the top of the mount. `groups`
    /// has a line `ID:CONTROLLERS:GROUP` for each tree.
    fn limit(&self, root: &Path, groups: &str) -> Option<u64> {
        let group = groups.lines().find_map(|line| {
            let (controllers, group) = line.split_once(':')?.1.split_once(':')?;
            controllers.split(',').any(|name| name == self.controller).then_some(group)
        })?;
        let below = Path::new(group).strip_prefix(&self.top).ok()?;
        if below.components().any(|part| part == Component::ParentDir) {
            // The process is outside of the visible subtree.
            return None;
        }
        let directory = root.join(self.directory.trim_start_matches('/'));
        let limits = below.ancestors().filter_map(|group| {
            // A group without a limit says `max`.
            fs::read_to_string(directory.join(group).join(self.file)).ok()?.trim().parse().ok()
        });
        limits.min()
    }
}

#[cfg(test)]
mod tests {
    use super::memory_limit;
    use std::{env, fs, process};

    const V1: &str = "31 20 0:27 / /v1 rw shared:9 - cgroup cgroup rw,cpu,memory\n";
    const V2: &str = "30 20 0:26 / /v2 rw - cgroup2 cgroup2 rw\n";

    fn limit(groups: &str, mounts: &str, limits: &[(&str, &str)]) -> Option<u64> {
        let root = env::temp_dir().join(format!("quorate-control-groups-{}", process::id()));
        let process = [("proc/self/cgroup", groups), ("proc/self/mountinfo", mounts)];
        for (file, text) in process.iter().chain(limits) {
            let file = root.join(file);
            fs::create_dir_all(file.parent().expect("a directory")).expect("it is writable");
            fs::write(file, format!("{text}\n")).expect("it is writable");
        }
        let limit = memory_limit(&root);
        fs::remove_dir_all(root).expect("it exists");
        limit
    }

    #[test]
    fn the_lowest_limit_of_a_group_and_its_ancestors_applies() {
        assert_eq!(limit("0::/", V2, &[("v2/memory.max", "48")]), Some(48));
        assert_eq!(limit("0::/", V2, &[("v2/memory.max", "max")]), None);
        let nested = [
            ("v2/job/memory.max", "48"),
            ("v2/job/step/memory.max", "64"),
            ("v2/job/step/task/memory.max", "max"),
            ("v2/other/memory.max", "1"),
        ];
        assert_eq!(limit("0::/job/step/task", V2, &nested), Some(48));
        assert_eq!(limit("0::/../job", V2, &[("v2/memory.max", "48")]), None);
        assert_eq!(limit("0::/job", "", &nested), None);

        let old = [
            ("v1/memory.limit_in_bytes", "9223372036854771712"),
            ("v1/job/memory.limit_in_bytes", "32"),
        ];
        let both = format!("{V2}{V1}");
        assert_eq!(limit("5:pids:/a\n4:cpu,memory:/job/step\n0::/b", &both, &old), Some(32));

        // A container without a namespace for groups mounts its own group.
        let subtree = V1.replace(" / ", " /docker/a\\134x2db ");
        assert_eq!(limit("4:memory:/docker/a\\x2db/job", &subtree, &old), Some(32));
    }
}
