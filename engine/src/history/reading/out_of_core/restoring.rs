//! Decodes records into columns.

use super::encoding::Cursor;
use super::record::sort_by_invocation;
use crate::history::reading::columns::{Columns, Note};
use crate::history::reading::recorder::{Order, Recorder};

/// Returns the history formed by the records, with their original lines and times, and each row's
/// back-to-back flag.
pub fn restore(metadata: &[u8], records: &[u8]) -> (Columns, Vec<u8>) {
    let (mut recorder, mut metadata) = (Recorder::new(Order::Times), Cursor(metadata));
    let (columns, by_time) = (&mut recorder.columns, metadata.number() == 1);
    columns.functions = (0..metadata.number()).map(|_| metadata.text()).collect();
    while !metadata.0.is_empty() {
        let (line, phase, name) = (metadata.number(), metadata.text(), metadata.text());
        let (detail, time) = (metadata.value(&mut columns.pool), metadata.number() as i64);
        columns.notes.push(Note { line, phase, name, detail, position: 0, time });
    }
    let (mut times, mut back_to_back) = ((Vec::new(), Vec::new()), Vec::new());
    for mut record in sort_by_invocation(records) {
        columns.function.push(record.function);
        columns.outcome.push(record.outcome);
        columns.line.push(record.line);
        columns.invoke_time.push(record.begin);
        columns.return_time.push(record.end);
        back_to_back.push(record.back_to_back.into());
        for column in [&mut columns.key, &mut columns.argument, &mut columns.result, &mut columns.process] {
            column.push(record.values.value(&mut columns.pool));
        }
        times.extend((!record.values.0.is_empty()).then(|| record.values.interval()));
    }
    // Positions in the full history serve as times when computing positions within the partition.
    recorder.sort();
    if !by_time {
        (recorder.columns.invoke_time, recorder.columns.return_time) = times;
    }
    (recorder.columns, back_to_back)
}
