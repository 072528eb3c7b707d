//! A fast test for files in which every line begins an object.
//!
//! A line such as `12:00 INFO {"f": "read"}` must lose its prefix before it is parsed, which Python does line
//! by line. Most files have no such line, and this test lets their chunks skip that step. The inner loop has
//! no branches, so that the compiler vectorises it.

/// Returns the number of line feeds in `bytes`, or `None` if one of them is followed by a byte other than
/// `{`, `opener` or another line feed.
pub fn count_object_lines(bytes: &[u8], opener: u8) -> Option<usize> {
    // The count of a block fits into a byte.
    const BLOCK: usize = 224;
    let Some((&last, before)) = bytes.split_last() else { return Some(0) };
    let mut total = usize::from(last == b'\n');
    for (block, successors) in before.chunks(BLOCK).zip(bytes[1..].chunks(BLOCK)) {
        let (mut count, mut has_other) = (0_u8, 0_u8);
        for (&byte, &next) in block.iter().zip(successors) {
            let is_end = u8::from(byte == b'\n');
            count = count.wrapping_add(is_end);
            has_other |= is_end & u8::from(next != b'{') & u8::from(next != opener) & u8::from(next != b'\n');
        }
        if has_other != 0 {
            return None;
        }
        total += usize::from(count);
    }
    Some(total)
}
