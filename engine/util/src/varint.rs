//! Variable-length integers (unsigned LEB128): seven bits per byte, lowest first, with the high bit set if
//! more bytes follow. So 127 is the byte 0x7f, and 300 is 0xac 0x02.

#[inline]
pub fn write_varint(bytes: &mut Vec<u8>, mut number: u64) {
    while number >= 0x80 {
        bytes.push(number as u8 | 0x80);
        number >>= 7;
    }
    bytes.push(number as u8);
}

/// Reads the varint at `position` and advances past it. Returns `None` if the bytes end before it does.
#[inline]
pub fn try_read_varint(bytes: &[u8], position: &mut usize) -> Option<u64> {
    let (mut number, mut shift) = (0, 0);
    loop {
        let byte = *bytes.get(*position)?;
        *position += 1;
        number |= u64::from(byte & 0x7f) << shift;
        if byte & 0x80 == 0 {
            return Some(number);
        }
        shift += 7;
    }
}

/// Like `try_read_varint`, for bytes that are known to be complete.
#[inline]
pub fn read_varint(bytes: &[u8], position: &mut usize) -> u64 {
    try_read_varint(bytes, position).expect("the varint is complete")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_round_trip_as_leb128() {
        let numbers = [0, 127, 128, 300, u64::MAX];
        let mut bytes = Vec::new();
        for number in numbers {
            write_varint(&mut bytes, number);
        }
        assert_eq!(bytes[..6], [0, 0x7f, 0x80, 0x01, 0xac, 0x02]);
        let mut position = 0;
        for number in numbers {
            assert_eq!(read_varint(&bytes, &mut position), number);
        }
        assert_eq!(position, bytes.len());
    }

    #[test]
    fn a_truncated_varint_is_not_read() {
        assert_eq!(try_read_varint(&[], &mut 0), None);
        assert_eq!(try_read_varint(&[0x80], &mut 0), None);
    }
}
