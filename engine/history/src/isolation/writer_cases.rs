//! Proves a violation for each choice of the writers of ambiguous reads.
//!
//! Suppose that a read R may be from T1 or T2, and a read S from T3 or T4. `prove` first gets the facts
//! without both. If it finds no proof, there are two cases, "R is from T1" and "R is from T2". A proof for
//! the first holds whichever writer S has. If the second has none, it is split again by the writer of S.

use dscheck_util::budget::StopReason;

use super::facts::{Facts, Read};

/// An assignment of writers to ambiguous reads, with a proof that it violates the level.
pub type WriterCase<T> = (Vec<Read>, T);

/// Returns cases that cover all choices of writers for the ambiguous reads, each with its proof.
/// Returns `None` if some choice satisfies the level or there are too many cases.
pub fn split_by_writer<T>(
    facts: &Facts,
    prove: &impl Fn(&Facts) -> Result<Option<T>, StopReason>,
) -> Result<Option<Vec<WriterCase<T>>>, StopReason> {
    const MAX_CASES: usize = 100;
    let mut cases = Vec::new();
    let mut worklist = vec![(facts.clone(), Vec::new())];
    while let Some((facts, assumptions)) = worklist.pop() {
        let resolved = Facts { ambiguous_reads: Vec::new(), ..facts.clone() };
        if let Some(proof) = prove(&resolved)? {
            cases.push((assumptions, proof));
            continue;
        }
        let Some(&read) = facts.ambiguous_reads.first() else { return Ok(None) };
        for &writer in
            facts.candidate_writers[read.value as usize].iter().filter(|&&writer| writer != read.reader)
        {
            let mut assumptions = assumptions.clone();
            assumptions.push(Read { reader: read.reader, key: read.key, writer, position: read.position });
            worklist.push((facts.with_writers(|index| (index == 0).then_some(writer)), assumptions));
        }
        if cases.len() + worklist.len() > MAX_CASES {
            return Ok(None);
        }
    }
    Ok(Some(cases))
}
