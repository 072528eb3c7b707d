//! Adds the rw dependencies (anti-dependencies) from the readers of one version to its later writers.
//!
//! Every reader precedes every writer other than itself. For 10 readers and 10 writers, that is 100 edges, or
//! 20 through a hub.
//!
//! A transaction on both sides of a hub would get a false cycle with itself. So those that both read and
//! wrote are handled apart.

use super::graph::{Dependency, HUB, RW};
use super::inference::{Anomaly, AnomalyKind, Inference};

/// Both slices are sorted. Reports a lost update if two transactions are in both.
pub fn add_anti_dependencies(key: u32, readers: &[u32], writers: &[u32], inference: &mut Inference) {
    // An updater read the version and overwrote it; a blind writer only overwrote it.
    let (updaters, blind_writers): (Vec<u32>, Vec<u32>) =
        writers.iter().partition(|&writer| readers.binary_search(writer).is_ok());
    let pure_readers: Vec<u32> =
        readers.iter().copied().filter(|reader| updaters.binary_search(reader).is_err()).collect();
    add_all_pairs(key, readers, &blind_writers, inference);
    add_all_pairs(key, &pure_readers, &updaters, inference);
    // Each updater has an rw edge to every other. Edges in both directions between neighbours connect
    // them all too, and their number is only linear.
    for pair in updaters.windows(2) {
        inference.add_rw(key, pair[0], pair[1]);
        inference.add_rw(key, pair[1], pair[0]);
    }
    if let [first, second, ..] = updaters[..] {
        let rows = [inference.facts.row[first as usize], inference.facts.row[second as usize]];
        inference.anomalies.push(Anomaly::new(AnomalyKind::LostUpdate, key, 0, 0, rows));
    }
}

fn add_all_pairs(key: u32, readers: &[u32], writers: &[u32], inference: &mut Inference) {
    if readers.len().saturating_mul(writers.len()) <= 2 * (readers.len() + writers.len()) {
        for &reader in readers {
            writers.iter().for_each(|&writer| inference.add_rw(key, reader, writer));
        }
        return;
    }
    let hub = inference.new_hub();
    let incoming = readers.iter().map(|&source| Dependency { source, target: hub, kind: RW, key });
    inference.dependencies.extend(incoming);
    let outgoing = writers.iter().map(|&target| Dependency { source: hub, target, kind: HUB, key });
    inference.dependencies.extend(outgoing);
}
