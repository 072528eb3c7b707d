//! Bindings for the checks of session guarantees, causal consistency and staleness of registers.
//!
//! The engine drops some accesses, such as indeterminate writes that no read saw, and renumbers the others.
//! Python knows an access only by its *input row*, its index in the columns that it has passed. So every
//! result is translated back through `input_index`.

use dscheck_history::sessions::{
    self, AccessColumns, Clock, Guarantee, KeyHistory, KnownOrders, Lists, PrefixVerdict, ReadStaleness,
    Requirements, StalenessBounds, StalenessWitness, ViewViolation,
};
use dscheck_util::budget::{Budget, StopReason};
use pyo3::buffer::{Element, PyBuffer};
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use pyo3::types::{PyBytes, PyDict};

use super::interrupts::{Signals, run_with_budget};

/// One session's violation of a guarantee:
///
/// 1. the session
/// 2. the offending access
/// 3. the earlier access that it conflicts with
/// 4. a cycle of accesses, each of which must precede the next; empty if those two suffice
/// 5. for each edge of the cycle, the two accesses of the session that force it, if any
/// 6. the number of violations in the session
type ViolationTuple = (u32, u32, u32, Vec<u32>, Vec<Option<(u32, u32)>>, u64);

/// A bad pattern of a causal level:
///
/// 1. its name, such as CyclicCO
/// 2. its accesses, each of which must precede the next
/// 3. for each edge between them, the read that forces this order of two writes, or -1 for another edge
/// 4. the session whose view of the history has the pattern, or -1 if it is not specific to one
/// 5. further accesses, which justify the edges that were derived from others
type PatternTuple = (&'static str, Vec<u32>, Vec<i64>, i64, Vec<u32>);

/// The staleness of a key, which is the least bound that all its reads satisfy under some order of its
/// writes: (key, lower bound, upper bound, kind of proof, versions in the proof).
///
/// A version is given by three accesses, with -1 for none or for the initial value. The first is its write.
/// The second is whichever of that write and its reads completed first, by when the version had taken effect.
/// The third is its read that was invoked last.
type RangeTuple = (u32, i64, i64, &'static str, Vec<[i64; 3]>);

type KeyTuple = (u32, bool);

/// Limits the search for the staleness of one key.
const MAX_WORK_PER_KEY: u64 = 2_000_000;

#[pyclass(frozen, module = "dscheck._engine")]
pub struct Accesses {
    inner: sessions::Accesses,
    orders: KnownOrders,
}

fn column<T: Element>(columns: &Bound<'_, PyDict>, name: &str) -> PyResult<Vec<T>> {
    let result =
        columns.get_item(name)?.ok_or_else(|| PyValueError::new_err(format!("missing column: {name}")))?;
    PyBuffer::<T>::get(&result)?.to_vec(columns.py())
}

/// Packs 64-bit integers for `numpy.frombuffer`.
fn bytes<'py>(py: Python<'py>, column: impl Iterator<Item = i64>) -> Bound<'py, PyBytes> {
    let flat: Vec<u8> = column.flat_map(i64::to_ne_bytes).collect();
    PyBytes::new(py, &flat)
}

/// Runs `run` under a budget with the GIL released. The inner error is the stop reason; an interrupt raises.
fn run_limited<T: Send>(
    py: Python<'_>,
    seconds: Option<f64>,
    memory: Option<u64>,
    run: impl FnOnce(&Budget) -> Result<T, StopReason> + Send,
) -> PyResult<Result<T, &'static str>> {
    let signals = Signals::default();
    match run_with_budget(py, &signals, (seconds, memory), run) {
        Err(StopReason::Interrupted) => Err(signals.error()),
        other => Ok(other.map_err(StopReason::name)),
    }
}

/// Returns the proof of the lower bound in `range` for one key, `object`: its kind and its versions.
///
/// The first version is the one that was read late. The kinds are:
///
/// ```text
/// future   a read completed before its write was invoked, which no staleness explains
/// orders   the bound is trivial, or comes from a search of all orders; no versions are given
/// later    the second version is newer by real time
/// known    the second version is newer by the known version order
/// either   the two may be in either order, but in both the older one was read late
/// many     the other versions were all written after the first took effect, and before its last read
/// ```
fn proof(
    inner: &sessions::Accesses,
    object: &KeyHistory,
    range: &StalenessBounds,
) -> (&'static str, Vec<[i64; 3]>) {
    let input_row = |access: u32| {
        if access < sessions::INITIAL { i64::from(inner.input_index[access as usize]) } else { -1 }
    };
    let describe_version = |number: u32| {
        let version = &object.versions[number as usize];
        [version.write, version.finisher, version.reader].map(input_row)
    };
    if let Some(read) = object.future_read {
        return ("future", vec![[input_row(inner.source[read as usize]), -1, input_row(read)]]);
    }
    match range.witness {
        StalenessWitness::None => ("orders", Vec::new()),
        StalenessWitness::RealTimeOrder(late, newer) => {
            ("later", vec![describe_version(late), describe_version(newer)])
        }
        StalenessWitness::EitherOrder(late, newer) => {
            ("either", vec![describe_version(late), describe_version(newer)])
        }
        StalenessWitness::VersionOrder(late, newer) => {
            ("known", vec![describe_version(late), describe_version(newer)])
        }
        StalenessWitness::ManyNewer(late) => {
            let finish = object.versions[late as usize].finish;
            let read = object.versions[late as usize].last_read;
            let between = (0u32..).zip(&object.versions);
            let between = between.filter(|(_, version)| version.start > finish && version.finish < read);
            (
                "many",
                std::iter::once(late)
                    .chain(between.map(|(number, _)| number))
                    .map(describe_version)
                    .collect(),
            )
        }
    }
}

#[pymethods]
impl Accesses {
    /// The columns `earlier` and `later` list pairs of writes with a known order. The others have an entry
    /// for each access. The list with the index i, which a read may have returned, is
    /// `items[offsets[i]..offsets[i + 1]]`. Time units finer than a nanosecond (`tick`) order events with
    /// equal timestamps.
    #[new]
    #[pyo3(signature = (columns, offsets, items, *, initial, guess, tick=1))]
    fn new(
        columns: &Bound<'_, PyDict>,
        offsets: PyBuffer<i64>,
        items: PyBuffer<i64>,
        initial: i64,
        guess: bool,
        tick: i64,
    ) -> PyResult<Accesses> {
        let py = columns.py();
        let (earlier, later) = (column::<u32>(columns, "earlier")?, column::<u32>(columns, "later")?);
        let access_columns = AccessColumns {
            session: column(columns, "session")?,
            predecessor: column(columns, "before")?,
            is_write: column(columns, "write")?,
            flags: column(columns, "flags")?,
            key: column(columns, "key")?,
            value: column(columns, "value")?,
            list: column(columns, "list")?,
            row: column(columns, "row")?,
            begin: column(columns, "begin")?,
            end: column(columns, "end")?,
            start_time: column(columns, "started")?,
            end_time: column(columns, "ended")?,
            write_order: earlier.into_iter().zip(later).collect(),
            ticks_per_nanosecond: tick,
            initial,
            guess_sources: guess,
        };
        let lists = Lists { offsets: offsets.to_vec(py)?, items: items.to_vec(py)? };
        access_columns.validate(&lists).map_err(PyValueError::new_err)?;
        Ok(py.detach(|| {
            let inner = sessions::Accesses::new(&access_columns, &lists);
            let orders = KnownOrders::new(&inner);
            Accesses { inner, orders }
        }))
    }

    fn counts(&self) -> Vec<(&'static str, usize)> {
        let count_keys = |wanted| self.orders.kinds.iter().filter(|&&kind| kind == wanted).count();
        let (inner, reads) = (&self.inner, self.inner.is_write.iter().filter(|&&write| !write).count());
        vec![
            ("reads", reads),
            ("writes", inner.len() - reads),
            ("sessions", inner.session_count),
            ("keys", inner.key_count),
            ("evidence", inner.write_order.len()),
            ("contradictory", count_keys(sessions::OrderKind::Contradictory)),
        ]
    }

    fn unknown<'py>(&self, py: Python<'py>) -> (Bound<'py, PyBytes>, Bound<'py, PyBytes>) {
        let pack = |rows: &[u32]| bytes(py, rows.iter().map(|&row| i64::from(row)));
        (pack(&self.inner.thin_air_reads), pack(&self.inner.ambiguous_reads))
    }

    fn sources<'py>(&self, py: Python<'py>) -> (Bound<'py, PyBytes>, Bound<'py, PyBytes>) {
        let inner = &self.inner;
        let source = inner.source.iter().map(|&source| match source {
            sessions::INITIAL => -1,
            sessions::NONE => -2,
            write => i64::from(inner.input_index[write as usize]),
        });
        (bytes(py, inner.input_index.iter().map(|&row| i64::from(row))), bytes(py, source))
    }

    #[pyo3(signature = (guarantee, *, seconds=None, memory=None))]
    fn find_violations(
        &self,
        py: Python<'_>,
        guarantee: &str,
        seconds: Option<f64>,
        memory: Option<u64>,
    ) -> PyResult<(Vec<ViolationTuple>, Option<&'static str>)> {
        let guarantee_kind = match guarantee {
            "read-your-writes" => Guarantee::ReadYourWrites,
            "monotonic-reads" => Guarantee::MonotonicReads,
            "monotonic-writes" => Guarantee::MonotonicWrites,
            "writes-follow-reads" => Guarantee::WritesFollowReads,
            other => return Err(PyValueError::new_err(format!("unknown guarantee: {other}"))),
        };
        let run =
            |budget: &Budget| sessions::find_violations(&self.inner, &self.orders, guarantee_kind, budget);
        let input_row = |access: &u32| self.inner.input_index[*access as usize];
        Ok(match run_limited(py, seconds, memory, run)? {
            Err(stop) => (Vec::new(), Some(stop)),
            Ok(result) => {
                let tuples = result.iter().map(|violation| {
                    let cycle = violation.cycle.iter().map(input_row).collect();
                    let pair = |&(a, b): &(u32, u32)| (input_row(&a), input_row(&b));
                    let reasons =
                        violation.cycle_reasons.iter().map(|reasons| reasons.as_ref().map(pair)).collect();
                    (
                        violation.session,
                        input_row(&violation.access),
                        input_row(&violation.prior),
                        cycle,
                        reasons,
                        violation.count,
                    )
                });
                (tuples.collect(), None)
            }
        })
    }

    #[pyo3(signature = (level, *, seconds=None, memory=None))]
    fn pattern(
        &self,
        py: Python<'_>,
        level: &str,
        seconds: Option<f64>,
        memory: Option<u64>,
    ) -> PyResult<(Option<PatternTuple>, Option<&'static str>)> {
        let inner = &self.inner;
        let input_row = |access: u32| inner.input_index[access as usize];
        let without_support = |pattern| ViewViolation { pattern, supporting_accesses: Vec::new() };
        // The flag of `check_causal` also requires convergence. That of `check_views` selects causal memory
        // instead of PRAM.
        let run = |budget: &Budget| match level {
            "causal-consistency" => Ok(sessions::check_causal(inner, false, budget)?.map(without_support)),
            "causal-convergence" => Ok(sessions::check_causal(inner, true, budget)?.map(without_support)),
            "causal-memory" => sessions::check_views(inner, true, budget),
            _ => sessions::check_views(inner, false, budget),
        };
        if !["causal-consistency", "causal-convergence", "causal-memory", "pram"].contains(&level) {
            return Err(PyValueError::new_err(format!("there are no bad patterns for {level}")));
        }
        Ok(match run_limited(py, seconds, memory, run)? {
            Err(stop) => (None, Some(stop)),
            Ok(result) => {
                let tuples = result.map(|ViewViolation { pattern, supporting_accesses }| {
                    let row_or_none = |&access: &u32| {
                        if access == sessions::NONE { -1 } else { i64::from(input_row(access)) }
                    };
                    let conflict_reads = pattern.conflict_reads.iter().map(row_or_none).collect();
                    let session =
                        if pattern.session == sessions::NONE { -1 } else { i64::from(pattern.session) };
                    let rows = |accesses: Vec<u32>| accesses.into_iter().map(input_row).collect();
                    (pattern.name, rows(pattern.accesses), conflict_reads, session, rows(supporting_accesses))
                });
                (tuples, None)
            }
        })
    }

    /// `measure` is `versions` or `time`. A bound of `i64::MAX` means that no finite staleness is sufficient,
    /// or is known to be.
    #[pyo3(signature = (measure, *, seconds=None, memory=None))]
    fn staleness(
        &self,
        py: Python<'_>,
        measure: &str,
        seconds: Option<f64>,
        memory: Option<u64>,
    ) -> PyResult<(Vec<RangeTuple>, Option<&'static str>)> {
        let by_time = measure == "time";
        let (inner, orders) = (&self.inner, &self.orders);
        let mut result = Vec::new();
        let run = |resources: &Budget| {
            // Counting versions needs only the order of events, which their positions (ranks) give.
            let clock = if by_time { Clock::Time } else { Clock::Position };
            for (key, object) in sessions::build_key_histories(inner, orders, clock).iter().enumerate() {
                resources.poll()?;
                if object.reads.is_empty() {
                    continue;
                }
                let measure_key = if by_time { sessions::refine_delta } else { sessions::compute_k };
                let range = measure_key(object, MAX_WORK_PER_KEY, resources)?;
                let (kind, shown) = proof(inner, object, &range);
                result.push((key as u32, range.lower, range.upper, kind, shown));
            }
            Ok(())
        };
        let stop = run_limited(py, seconds, memory, run)?.err();
        Ok((result, stop))
    }

    #[pyo3(signature = (versions, time, *, seconds=None, memory=None))]
    fn check_both_bounds(
        &self,
        py: Python<'_>,
        versions: i64,
        time: i64,
        seconds: Option<f64>,
        memory: Option<u64>,
    ) -> PyResult<(Vec<KeyTuple>, Option<&'static str>)> {
        let mut result = Vec::new();
        let run = |resources: &Budget| {
            for (key, object) in
                (0..).zip(&sessions::build_key_histories(&self.inner, &self.orders, Clock::Time))
            {
                resources.poll()?;
                if !object.reads.is_empty() {
                    let holds =
                        sessions::check_both_bounds(object, (versions, time), MAX_WORK_PER_KEY, resources)?;
                    if holds != Some(true) {
                        result.push((key, holds.is_some()));
                    }
                }
            }
            Ok(())
        };
        let stop = run_limited(py, seconds, memory, run)?.err();
        Ok((result, stop))
    }

    fn lags<'py>(
        &self,
        py: Python<'py>,
        measure: &str,
    ) -> (Bound<'py, PyBytes>, Bound<'py, PyBytes>, Bound<'py, PyBytes>) {
        let by_time = measure == "time";
        let (inner, orders) = (&self.inner, &self.orders);
        let mut all: Vec<ReadStaleness> = py.detach(|| {
            let clock = if by_time { Clock::Time } else { Clock::Position };
            let (begin, end) =
                if by_time { (&inner.start_time, &inner.end_time) } else { (&inner.begin, &inner.end) };
            let span = |access: u32| (begin[access as usize], end[access as usize]);
            let items = sessions::build_key_histories(inner, orders, clock);
            let measure_key = if by_time { sessions::time_behind } else { sessions::versions_behind };
            items.iter().flat_map(|object: &KeyHistory| measure_key(object, &span)).collect()
        });
        all.sort_by_key(|lag| lag.access);
        let access = bytes(py, all.iter().map(|lag| i64::from(inner.input_index[lag.access as usize])));
        (access, bytes(py, all.iter().map(|lag| lag.lower)), bytes(py, all.iter().map(|lag| lag.upper)))
    }

    #[pyo3(signature = (*, sessions=false, versions=None, time=None, seconds=None, memory=None))]
    fn prefix(
        &self,
        py: Python<'_>,
        sessions: bool,
        versions: Option<i64>,
        time: Option<i64>,
        seconds: Option<f64>,
        memory: Option<u64>,
    ) -> PyResult<(Option<bool>, Vec<u32>, Option<&'static str>)> {
        let required = Requirements { session_guarantees: sessions, max_versions: versions, max_delay: time };
        let run =
            |budget: &Budget| sessions::check_consistent_prefix(&self.inner, &self.orders, &required, budget);
        Ok(match run_limited(py, seconds, memory, run)? {
            Err(stop) => (None, Vec::new(), Some(stop)),
            Ok(PrefixVerdict::Holds) => (Some(true), Vec::new(), None),
            Ok(PrefixVerdict::Undecided) => (None, Vec::new(), None),
            Ok(PrefixVerdict::NoValidOrder) => (Some(false), Vec::new(), None),
            Ok(PrefixVerdict::Violated(cycle)) => (
                Some(false),
                cycle.iter().map(|&access| self.inner.input_index[access as usize]).collect(),
                None,
            ),
        })
    }

    /// The list for a key is empty if its contradiction is not a cycle.
    fn cycles(&self) -> Vec<Vec<u32>> {
        let row = |access: u32| self.inner.input_index[access as usize];
        let items = self.orders.find_cycles(&self.inner);
        items.into_iter().map(|cycle| cycle.into_iter().map(row).collect()).collect()
    }

    /// A write is known to be overwritten by session order or by the recorded version order.
    fn find_later_writes(&self, writes: Vec<u32>) -> Vec<(u32, u32)> {
        let inner = &self.inner;
        // The retained accesses keep their order, so `input_index` is sorted.
        let find_access = |row: u32| inner.input_index.binary_search(&row).ok();
        let result = writes.into_iter().filter_map(|row| {
            let access = find_access(row).filter(|&access| inner.is_write[access])? as u32;
            let later = self.orders.find_later_write(inner, access)?;
            Some((row, inner.input_index[later as usize]))
        });
        result.collect()
    }
}
