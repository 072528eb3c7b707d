//! Infers the version order of registers from transactions that read a key and then write it (Adya 1999;
//! "mini-transactions", MTC, ICDE 2025).
//!
//! ```text
//! T1: r(x) = nil, w(x, 1)
//! T2: r(x) = 1, w(x, 2)
//! T3: r(x) = 1
//! ```
//!
//! Such a transaction installs a later version than the one that it read. So the versions of x form one
//! chain: nil, then T1's, then T2's. That gives all dependencies of x, such as T1 -ww-> T2 (T2 overwrote T1's
//! version) and T3 -rw-> T2 (T2 overwrote what T3 read).
//!
//! The order may be only partial: if a key is also written without being read, or if two transactions
//! overwrite the version that both read. The dependencies that are found are then still real, but some may be
//! missing. Had T3 gone on with w(x, 3), there would be T3 -rw-> T2 and T2 -rw-> T3: a lost update.
//!
//! Read uncommitted permits reads of aborted and intermediate writes. So it counts such a ww dependency only
//! if the value was written once, by a transaction known to have committed. The others are `INFERRED_WW`.

use dscheck_util::budget::{Budget, StopReason};
use dscheck_util::hashing::FastMap;

use super::anti_dependencies::add_anti_dependencies;
use super::facts::{Facts, VersionEdge, WrittenKeys};
use super::inference::{Anomaly, AnomalyKind, Coverage, Inference};

/// Infers the wr, ww and rw dependencies. They are complete for each key whose versions form one chain.
pub fn infer_dependencies(facts: &Facts, budget: &Budget) -> Result<Inference, StopReason> {
    let key_count = facts.writers.len();
    // Per key: the (earlier, later) pairs of writers.
    let mut ordered_pairs: Vec<Vec<(u32, u32)>> = vec![Vec::new(); key_count];
    let written_keys = WrittenKeys::new(facts);
    // Per key: the (writer, reader) of each read.
    let mut readers: Vec<Vec<(u32, u32)>> = vec![Vec::new(); key_count];
    for read in &facts.reads {
        readers[read.key as usize].push((read.writer, read.reader));
        // The reader also writes the key, so its version follows the one that it read.
        if written_keys.contains(read.reader, read.key) && read.writer != read.reader {
            ordered_pairs[read.key as usize].push((read.writer, read.reader));
        }
        budget.tick(1)?;
    }
    let mut inference = Inference::new(facts.clone(), Vec::new());
    inference.coverage = Coverage { keys: key_count as u32, ..Coverage::default() };
    for read in &facts.reads {
        inference.add_wr(read.key, read.writer, read.reader);
    }
    inference.is_partially_ordered = vec![false; key_count];
    for key in 0..key_count {
        let (pairs, readers) = (&mut ordered_pairs[key], &mut readers[key]);
        pairs.sort_unstable();
        pairs.dedup();
        readers.sort_unstable();
        readers.dedup();
        budget.tick((pairs.len() + readers.len()) as u64)?;
        infer_key_dependencies(key as u32, facts, pairs, readers, &mut inference);
    }
    Ok(inference)
}

/// Adds the version order and dependencies of one key. `pairs` has its (earlier, later) writers, and
/// `readers` the (writer, reader) of its reads; both are sorted.
fn infer_key_dependencies(
    key: u32,
    facts: &Facts,
    pairs: &[(u32, u32)],
    readers: &[(u32, u32)],
    inference: &mut Inference,
) {
    let writers = &facts.writers[key as usize];
    for &(earlier, later) in pairs {
        if facts.is_indeterminate(earlier) || facts.repeated_versions.contains(&(key, earlier)) {
            inference.add_inferred_ww(key, earlier, later);
        } else {
            inference.add_ww(key, earlier, later);
        }
    }
    match find_chain(writers, pairs) {
        Some(order) if order.len() == writers.len() => {
            // One chain has all versions.
            let mut next: FastMap<u32, u32> = FastMap::default();
            for (&later, earlier) in order.iter().zip(std::iter::once(0).chain(order.iter().copied())) {
                inference.facts.version_order.push(VersionEdge { key, earlier, later });
                next.insert(earlier, later);
            }
            for (source, reader) in readers {
                if let Some(&writer) = next.get(source) {
                    inference.add_rw(key, *reader, writer);
                }
            }
            return;
        }
        // The order is partial.
        Some(_) => inference.coverage.partially_ordered_keys += u32::from(writers.len() > 1),
        None => {
            // The anomaly names the history's rows of two writers of the key. They need not be on the cycle.
            let rows = [pairs[0], pairs[pairs.len() - 1]].map(|(_, later)| facts.row[later as usize]);
            inference.anomalies.push(Anomaly::new(AnomalyKind::CyclicVersions, key, 0, 0, rows));
        }
    }
    // There is no total order, so use only the pairs themselves. Other versions may lie between the two of a
    // pair. Its ww or rw edge then stands for a path of real dependencies, and so is still valid.
    inference.is_partially_ordered[key as usize] = true;
    inference.facts.version_order.extend(pairs.iter().map(|&(earlier, later)| VersionEdge {
        key,
        earlier,
        later,
    }));
    let successors = |version: u32| {
        let from = pairs.partition_point(|&(earlier, _)| earlier < version);
        pairs[from..].iter().take_while(move |&&(earlier, _)| earlier == version).map(|&(_, later)| later)
    };
    for reads in readers.chunk_by(|(version, _), (next_version, _)| version == next_version) {
        let (version, _) = reads[0];
        let version_readers: Vec<u32> = reads.iter().map(|&(_, reader)| reader).collect();
        let mut overwriters: Vec<u32> = successors(version).collect();
        if version == 0 {
            // Every write overwrites the initial version. Edges to those that follow no other write are
            // enough, since the ww edges lead on from there.
            let mut non_first: Vec<u32> =
                pairs.iter().filter(|&&(earlier, _)| earlier != 0).map(|&(_, later)| later).collect();
            non_first.sort_unstable();
            overwriters =
                writers.iter().copied().filter(|writer| non_first.binary_search(writer).is_err()).collect();
        }
        overwriters.sort_unstable();
        overwriters.dedup();
        add_anti_dependencies(key, &version_readers, &overwriters, inference);
    }
}

/// Returns the longest prefix of the version order that `pairs` determines uniquely, or `None` if `pairs` is
/// cyclic.
fn find_chain(writers: &[u32], pairs: &[(u32, u32)]) -> Option<Vec<u32>> {
    // A topological sort. The order is unique for as long as only one writer is ready at a time.
    let mut in_degrees: FastMap<u32, usize> = writers.iter().map(|&writer| (writer, 0)).collect();
    for (_, later) in pairs.iter().filter(|&&(earlier, _)| earlier != 0) {
        *in_degrees.entry(*later).or_default() += 1;
    }
    let mut ready: Vec<u32> =
        in_degrees.iter().filter(|&(_, &count)| count == 0).map(|(&writer, _)| writer).collect();
    let (mut order, mut visited_count, mut is_chain) = (Vec::new(), 0, true);
    while let Some(writer) = ready.pop() {
        is_chain &= ready.is_empty();
        visited_count += 1;
        if is_chain {
            order.push(writer);
        }
        let start = pairs.partition_point(|&(earlier, _)| earlier < writer);
        for (_, later) in pairs[start..].iter().take_while(|&&(earlier, _)| earlier == writer) {
            let count = in_degrees.entry(*later).or_default();
            *count = count.saturating_sub(1);
            if *count == 0 {
                ready.push(*later);
            }
        }
    }
    (visited_count == in_degrees.len()).then_some(order)
}
