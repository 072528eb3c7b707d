//! Bindings for the search for a cycle in a graph that Python has built.

use dscheck_util::digraph::Digraph;
use pyo3::prelude::*;

use super::column;

/// So many operations of a cycle are tried as the end of a shorter one.
const MAX_SHORTCUTS: usize = 16;

/// Returns the nodes of a cycle in order, or nothing. Only the nodes below `operations` count towards its
/// length; the others stand for points in time or for versions.
#[pyfunction]
pub fn find_short_cycle(
    operations: u32,
    sources: Bound<'_, PyAny>,
    targets: Bound<'_, PyAny>,
) -> PyResult<Vec<u32>> {
    let edges: Vec<(u32, u32)> = column(&sources)?.into_iter().zip(column(&targets)?).collect();
    let nodes = edges.iter().map(|&(source, target)| source.max(target) as usize + 1).max().unwrap_or(0);
    Ok(sources.py().detach(|| {
        let graph = Digraph::new(nodes, &edges);
        let cycle = graph.find_short_cycle().unwrap_or_default();
        let steps = cycle.iter().zip(cycle.iter().cycle().skip(1));
        let shortest = steps
            .filter(|&(&node, _)| node < operations)
            .take(MAX_SHORTCUTS)
            .filter_map(|(&node, &next)| graph.find_shortest_path(next, node, |_, to| to >= operations))
            .min_by_key(|path| path.iter().filter(|&&node| node < operations).count());
        shortest.unwrap_or(cycle)
    }))
}
