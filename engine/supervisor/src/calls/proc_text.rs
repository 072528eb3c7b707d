//! The texts that replace files of /proc and /sys. They describe the machine of `host`, in virtual time.
//!
//! Most are the kernel's text with other values, so that they have the format of the running kernel:
//!
//! ```text
//! VmRSS:      8812 kB    becomes    VmRSS:     65536 kB
//! pgfault 81736452       becomes    pgfault 0
//! ```

use std::fs;
use std::path::Path;

use super::host::{CORE_COUNT, MEMORY_BYTES};
use crate::Supervisor;
use crate::clock::{MILLISECOND, SECOND, Time};
use crate::maps::{Mapping, parse_device};
use crate::tracee::Tracee;

/// The unit of CPU times in /proc.
const CLOCK_TICK: Time = 10 * MILLISECOND;
/// The memory that every process seems to use, unless its address space is smaller.
const RESIDENT_KIB: i64 = 64 << 10;
const PAGE_KIB: i64 = 4;
/// The mounts that every isolated machine has: the folder, the type and the mode.
const FIXED_MOUNTS: [(&str, &str, &str); 5] = [
    ("/", "rootfs", "ro"),
    ("/proc", "proc", "rw"),
    ("/tmp", "tmpfs", "rw"),
    ("/var/tmp", "tmpfs", "rw"),
    ("/dev/shm", "tmpfs", "rw"),
];

/// Returns a `mountinfo` of the `FIXED_MOUNTS`, which takes only their devices from the real one.
fn select_fixed_mounts(real: &str) -> String {
    let describe = |(id, (folder, kind, mode))| {
        let line = real.lines().rfind(|line| line.split(' ').nth(4) == Some(folder))?;
        Some(format!("{id} 1 {} / {folder} {mode} - {kind} none {mode}\n", line.split(' ').nth(2)?))
    };
    (1..).zip(FIXED_MOUNTS).filter_map(describe).collect()
}

/// Converts the result of `select_fixed_mounts` to the format of /proc/mounts.
fn abridge_mounts(mounts: &str) -> String {
    map_lines(mounts, |line| {
        let fields: Vec<&str> = line.split(' ').collect();
        format!("none {} {} {} 0 0", fields[4], fields[7], fields[5])
    })
}

impl Supervisor {
    /// Returns what the thread `reader` finds in a file; `None` if that is the kernel's own text.
    pub(super) fn write_proc_text(&mut self, reader: Tracee, path: &Path) -> Option<String> {
        let read = || fs::read(path).ok().map(|bytes| String::from_utf8_lossy(&bytes).into_owned());
        let is_id = |name: &str| name.parse::<i32>().is_ok();
        let parts: Vec<&str> = path.to_str()?.split('/').skip(1).collect();
        let (uptime, cores) = (self.clock.read(libc::CLOCK_BOOTTIME), Time::from(CORE_COUNT));
        Some(match parts[..] {
            ["proc", id, name] | ["proc", _, "task", id, name] if is_id(id) => {
                let state = if id == reader.0.to_string() { "R (running)" } else { "S (sleeping)" };
                match name {
                    "stat" => self.rewrite_process_stat(&read()?, state)?,
                    "statm" => rewrite_statm(&read()?)?,
                    "status" => rewrite_status(&read()?, state),
                    "maps" | "smaps" | "smaps_rollup" => {
                        map_lines(&read()?, |line| self.rewrite_mapping(line))
                    }
                    "mountinfo" | "mounts" if self.is_isolated => {
                        let real = fs::read(path.with_file_name("mountinfo")).ok()?;
                        let own = select_fixed_mounts(&String::from_utf8_lossy(&real));
                        if name == "mounts" { abridge_mounts(&own) } else { self.rewrite_mounts(&own) }
                    }
                    "schedstat" => format!("{} 0 0\n", self.clock.now()),
                    "io" | "sched" | "oom_score" => zero_counters(&read()?),
                    "numa_maps" => String::new(),
                    _ => return None,
                }
            }
            ["proc", "stat"] => self.describe_cpu_times(),
            ["proc", "cpuinfo"] => rewrite_cpuinfo(&read()?),
            ["proc", "meminfo"] | ["sys", "devices", "system", "node", _, "meminfo"] => {
                rewrite_meminfo(&read()?)
            }
            ["proc", "loadavg"] => format!("0.00 0.00 0.00 1/{} {}\n", self.threads.iter().count(), reader.0),
            ["proc", "uptime"] => {
                let format_seconds =
                    |time: Time| format!("{}.{:02}", time / SECOND, time % SECOND / CLOCK_TICK);
                format!("{} {}\n", format_seconds(uptime), format_seconds(cores * uptime - self.clock.now()))
            }
            ["proc", "sys", "kernel", "random", "uuid"] => self.draw_uuid(),
            ["proc", "sys", "kernel", "random", "boot_id"] => {
                let id = self.host.boot_id.take().unwrap_or_else(|| self.draw_uuid());
                self.host.boot_id.insert(id).clone()
            }
            ["proc", "sys", "kernel", "random", "entropy_avail"] => "256\n".into(),
            ["proc", "sys", "fs", "file-nr"] => format!("1024\t0\t{}\n", read()?.split_whitespace().last()?),
            ["proc", "pressure", _] => map_lines(&read()?, |line| {
                format!("{} avg10=0.00 avg60=0.00 avg300=0.00 total=0", line.split(' ').next().unwrap_or(""))
            }),
            // The machine's disk is in memory, so it has no block device.
            ["proc", "diskstats" | "locks"] => String::new(),
            [
                "proc",
                "vmstat" | "interrupts" | "softirqs" | "schedstat" | "zoneinfo" | "buddyinfo" | "slabinfo",
            ]
            | ["proc", "sys", "fs", "aio-nr" | "dentry-state" | "inode-nr" | "inode-state"]
            | ["proc", _, "net", "sockstat" | "sockstat6" | "softnet_stat"]
            | ["sys", "devices", .., "stat" | "inflight" | "numastat" | "vmstat"]
            | ["sys", "devices", .., "statistics", _] => zero_counters(&read()?),
            ["sys", "devices", "system", "cpu", "online" | "possible" | "present"] => {
                format!("0-{}\n", cores - 1)
            }
            ["sys", "devices", "system", "cpu", .., "scaling_cur_freq" | "cpuinfo_cur_freq"] => {
                "1000000\n".into()
            }
            _ => return None,
        })
    }

    fn draw_uuid(&mut self) -> String {
        let random = u128::from(self.entropy.bits()) << 64 | u128::from(self.entropy.bits());
        let digits = format!("{:032x}", random & !(0xf << 76 | 3 << 62) | 4 << 76 | 2 << 62); // version 4
        [&digits[..8], &digits[8..12], &digits[12..16], &digits[16..20], &digits[20..]].join("-") + "\n"
    }

    /// Returns /proc/stat. As in `getrusage`, the program has used one core for all of the virtual time.
    fn describe_cpu_times(&self) -> String {
        let uptime = self.clock.read(libc::CLOCK_BOOTTIME);
        let (total, busy) = (uptime / CLOCK_TICK, self.clock.now() / CLOCK_TICK);
        let describe =
            |name: &str, user: Time, all: Time| format!("{name} {user} 0 0 {} 0 0 0 0 0 0\n", all - user);
        let mut text = describe("cpu ", busy, total * Time::from(CORE_COUNT));
        for core in 0..CORE_COUNT {
            text += &describe(&format!("cpu{core}"), if core == 0 { busy } else { 0 }, total);
        }
        let boot = (self.clock.read(libc::CLOCK_REALTIME) - uptime) / SECOND;
        text + &format!("intr 0\nctxt 0\nbtime {boot}\nprocesses 1\nprocs_running 1\nprocs_blocked 0\n")
            + "softirq 0 0 0 0 0 0 0 0 0 0 0\n"
    }

    /// Rewrites /proc/PID/stat. The fields have the numbers of proc_pid_stat(5).
    fn rewrite_process_stat(&self, text: &str, state: &str) -> Option<String> {
        let (head, rest) = text.rsplit_once(") ")?; // the name may contain anything
        let size_kib = rest.split(' ').nth(23 - 3)?.parse::<i64>().ok()? >> 10;
        let fields = rest.split_whitespace().zip(3..).map(|(value, number)| match number {
            3 if value != "Z" => state[..1].to_owned(),
            14 => (self.clock.now() / CLOCK_TICK).to_string(),
            22 => (self.host.start_uptime / CLOCK_TICK).to_string(),
            24 => (size_kib.min(RESIDENT_KIB) / PAGE_KIB).to_string(),
            // page faults, other CPU times, the place of a wait, the core, and delays
            10..=13 | 15..=17 | 35 | 39 | 42..=44 => "0".to_owned(),
            _ => value.to_owned(),
        });
        Some(format!("{head}) {}\n", fields.collect::<Vec<_>>().join(" ")))
    }

    /// Rewrites a line of /proc/PID/maps or smaps. It begins a mapping, or has one of its figures.
    fn rewrite_mapping(&mut self, line: &str) -> String {
        if let Some(mapping) = Mapping::parse(line) {
            let (device, inode) = self.inodes.renumber(mapping.device, mapping.inode);
            if device != mapping.device {
                return Mapping { device, inode, ..mapping }.to_string();
            }
        } else if let Some((name, _)) = line.split_once(' ')
            && line.ends_with(" kB")
            && !name.ends_with("Size:")
        {
            return format!("{name:16}{:8} kB", 0);
        }
        line.to_owned()
    }

    /// Rewrites /proc/PID/mountinfo, in which each line begins with two ids of mounts and a device.
    fn rewrite_mounts(&self, text: &str) -> String {
        let ids: Vec<&str> = text.lines().filter_map(|line| line.split(' ').next()).collect();
        let renumber = |id: &str| ids.iter().position(|&known| known == id).map_or(1, |index| index + 2);
        map_lines(text, |line| match line.splitn(4, ' ').collect::<Vec<_>>()[..] {
            [id, parent, device, rest] => {
                let device = self.inodes.renumber_device(parse_device(device, 10).unwrap_or(0));
                let (major, minor) = (libc::major(device), libc::minor(device));
                format!("{} {} {major}:{minor} {rest}", renumber(id), renumber(parent))
            }
            _ => line.to_owned(),
        })
    }
}

fn map_lines(text: &str, mut rewrite: impl FnMut(&str) -> String) -> String {
    text.lines().map(|line| rewrite(line) + "\n").collect()
}

/// Replaces each number that is a word of its own by 0. The widths of columns would still show the numbers.
fn zero_counters(text: &str) -> String {
    let is_number = |word: &str| word.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.');
    map_lines(text, |line| {
        let words = line.split_whitespace().map(|word| if is_number(word) { "0" } else { word });
        words.collect::<Vec<_>>().join(" ")
    })
}

/// Rewrites each line `NAME: VALUE` for whose name `replace` returns a text, which follows the colon.
fn replace_values(text: &str, replace: impl Fn(&str, &str) -> Option<String>) -> String {
    map_lines(text, |line| {
        let (name, value) = line.split_once(':').unwrap_or((line, ""));
        replace(name.trim_end(), value).map_or(line.to_owned(), |value| format!("{name}:{value}"))
    })
}

fn rewrite_statm(text: &str) -> Option<String> {
    let [size, _, _, code, _, data, _] = text.split_whitespace().collect::<Vec<_>>()[..] else { return None };
    let resident = size.parse::<i64>().ok()?.min(RESIDENT_KIB / PAGE_KIB);
    Some(format!("{size} {resident} 0 {code} 0 {data} 0\n"))
}

fn rewrite_status(text: &str, state: &str) -> String {
    let size =
        text.lines().find_map(|line| line.strip_prefix("VmSize:")?.split_whitespace().next()?.parse().ok());
    replace_values(text, |name, value| {
        let value = match name {
            "State" if !value.contains("zombie") => state.to_owned(),
            "VmHWM" | "VmRSS" | "RssAnon" => format!("{:8} kB", RESIDENT_KIB.min(size?)),
            "RssFile" | "RssShmem" | "VmPTE" | "VmSwap" => format!("{:8} kB", 0),
            "TracerPid" | "voluntary_ctxt_switches" | "nonvoluntary_ctxt_switches" => "0".to_owned(),
            "SigQ" => format!("0/{}", value.split_once('/')?.1), // it counts for all of a user's processes
            "Cpus_allowed" => format!("{:x}", (1 << CORE_COUNT) - 1),
            "Cpus_allowed_list" => format!("0-{}", CORE_COUNT - 1),
            _ => return None,
        };
        Some(format!("\t{value}"))
    })
}

fn rewrite_meminfo(text: &str) -> String {
    let total = MEMORY_BYTES >> 10;
    replace_values(text, |name, value| {
        let kib = match name.rsplit(' ').next()? {
            "Hugepagesize" | "VmallocTotal" => return None,
            "MemTotal" | "CommitLimit" => total,
            "MemFree" | "MemAvailable" | "MemUsed" | "Active" | "Active(anon)" | "AnonPages" => total / 2,
            _ => 0,
        };
        Some(format!(" {kib:14}{}", if value.ends_with("kB") { " kB" } else { "" }))
    })
}

/// Describes each core like the host's first one. The virtual processor has one cycle per nanosecond.
fn rewrite_cpuinfo(text: &str) -> String {
    let first = text.split("\n\n").next().unwrap_or(text);
    let describe = |core: u32| {
        replace_values(first, |name, _| match name {
            "processor" | "core id" | "apicid" | "initial apicid" => Some(format!(" {core}")),
            "siblings" | "cpu cores" => Some(format!(" {CORE_COUNT}")),
            "cpu MHz" => Some(" 1000.000".to_owned()),
            "bogomips" => Some(" 2000.00".to_owned()),
            _ => None,
        })
    };
    (0..CORE_COUNT).map(|core| describe(core) + "\n").collect()
}
