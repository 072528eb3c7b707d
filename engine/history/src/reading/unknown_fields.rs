//! Detects unknown and misspelt fields, which would otherwise be silently ignored.
//!
//! If `"reslut": 5` were skipped, the read would seem to return nil, and the verdict could be wrong. So the
//! reader of the native format refuses an unknown field. Jepsen's formats allow further fields. Their reader
//! refuses one only if it resembles a known field, and the event lacks that field.

use super::error::ReadError;

/// Fields that are allowed only in the header of the native format.
const HEADER: [&str; 6] = ["datatype", "initial", "order", "hints", "exact", "ordered_in_time"];

/// Field names that are distinctive enough to suggest for a one-letter typo.
const KNOWN: [&str; 10] = [
    "type",
    "process",
    "function",
    "value",
    "argument",
    "result",
    "return",
    "time",
    "begin_stamp",
    "commit_stamp",
];

pub fn find_header_field(name: &str) -> Option<&'static str> {
    HEADER.into_iter().find(|known| *known == name)
}

/// `at` is the field's byte offset in the input.
pub fn unknown_field_error(name: &str, at: usize) -> ReadError {
    let names = "the names are in `dscheck guide history-format`; fields of your own begin with x-, \
                 or are listed in {ignore=}";
    let fix = suggest_field(name).map_or(names.into(), |known| format!("did you mean {known}? {names}"));
    ReadError::at(at, format!("an unknown field: {name:.40}")).fix(fix)
}

/// Returns the known field that differs from `name` by one insertion, deletion, substitution or
/// transposition.
pub fn suggest_field(name: &str) -> Option<&'static str> {
    KNOWN.into_iter().find(|known| *known != name && is_near(known.as_bytes(), name.as_bytes()))
}

/// Whether the names differ by at most one edit. The edit must be at the first letter that differs, so the
/// common prefix is removed first: `value` and `vlaue` become `alue` and `laue`. These must then be equal
/// after swapping the first two letters of one, or after dropping the first letter of one or both.
fn is_near(left: &[u8], right: &[u8]) -> bool {
    if left.len().abs_diff(right.len()) > 1 {
        return false;
    }
    let same = left.iter().zip(right).take_while(|(a, b)| a == b).count();
    let (left, right) = (&left[same..], &right[same..]);
    let swapped = left.len() > 1
        && right.len() > 1
        && left[0] == right[1]
        && left[1] == right[0]
        && left[2..] == right[2..];
    let rest = |part: &[u8]| part.get(1..).unwrap_or_default().to_vec();
    swapped || rest(left) == rest(right) || rest(left) == right || left == rest(right)
}

#[cfg(test)]
mod tests {
    use super::suggest_field;

    #[test]
    fn one_wrong_letter_is_a_misspelling() {
        for (name, known) in
            [("vlaue", "value"), ("retrun", "return"), ("proces", "process"), ("typee", "type")]
        {
            assert_eq!(suggest_field(name), Some(known));
        }
    }

    #[test]
    fn unrelated_names_get_no_suggestion() {
        for name in
            ["value", "node", "link", "error", "op-index", "clock-offsets", "final?", "index", "f", ""]
        {
            assert_eq!(suggest_field(name), None);
        }
    }
}
