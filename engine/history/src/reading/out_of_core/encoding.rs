//! Encodes values as bytes that need no `Pool`, so that they can go to disk and into another pool.
//!
//! An encoded value begins with a varint whose two low bits are a tag. An atom's bytes, or a compound's
//! items, follow it. A map's items are its keys and values in turn. Here the kinds `TEXT` and `List` are 0:
//!
//! ```text
//! value       first varint                                    then
//! 5           zigzag(5) << 2 | INTEGER           = 40
//! nil         NOTHING                            = 1
//! "ab"        2 << 5 | TEXT << 2 | ATOM          = 66         the bytes a, b
//! [5 nil]     2 << 5 | List << 2 | COMPOUND      = 67         40, 1
//! ```
//!
//! The encoding is canonical: two values are equal exactly if their encodings are. So a key can be hashed and
//! compared without decoding it.

use dscheck_util::varint::{try_read_varint, write_varint};

use crate::reading::pool::{ATOM_BASE, COMPOUND_BASE, Kind, NIL, Pool};

/// Tags in the two low bits of a value's first varint. After `INTEGER`, the other bits hold the integer.
/// After `ATOM` and `COMPOUND`, three bits hold the kind, and the rest the number of bytes or items.
const INTEGER: u64 = 0;
pub const NOTHING: u64 = 1;
const ATOM: u64 = 2;
const COMPOUND: u64 = 3;
/// The first varint of a two-element list.
pub const PAIR: u64 = 2 << 5 | COMPOUND;
const KINDS: [Kind; 3] = [Kind::List, Kind::Set, Kind::Map];

/// Writes a length-prefixed byte string.
pub fn write_bytes(into: &mut Vec<u8>, bytes: &[u8]) {
    write_varint(into, bytes.len() as u64);
    into.extend_from_slice(bytes);
}

/// Writes an interval as its start and its duration, which usually takes fewer bytes than its end.
pub fn write_interval(into: &mut Vec<u8>, (begin, end): (i64, i64)) {
    write_varint(into, begin as u64);
    write_varint(into, end.wrapping_sub(begin) as u64);
}

pub fn write_value(into: &mut Vec<u8>, pool: &Pool, code: i64) {
    match code {
        NIL => write_varint(into, NOTHING),
        _ if code < COMPOUND_BASE => {
            // The code is the integer itself. Zigzag encoding maps 0, -1, 1, -2 to 0, 1, 2, 3, which keeps
            // small negative numbers short.
            let zigzag = ((code << 1) ^ (code >> 63)) as u64;
            write_varint(into, zigzag << 2 | INTEGER);
        }
        COMPOUND_BASE..ATOM_BASE => write_compound(into, pool, code),
        _ => {
            let (kind, bytes) = pool.atom_of(code).expect("the code is of this pool");
            write_varint(into, (bytes.len() as u64) << 5 | u64::from(kind) << 2 | ATOM);
            into.extend_from_slice(bytes);
        }
    }
}

fn write_compound(into: &mut Vec<u8>, pool: &Pool, code: i64) {
    let kind = KINDS[pool.kinds[(code - COMPOUND_BASE) as usize] as usize];
    let items = pool.items_of(code, kind).unwrap_or_default();
    write_varint(into, (items.len() as u64) << 5 | (kind as u64) << 2 | COMPOUND);
    if kind == Kind::List {
        for &item in items {
            write_value(into, pool, item);
        }
        return;
    }
    // Sort by encoding, because the order of codes differs between pools.
    let entries = items.chunks(if kind == Kind::Map { 2 } else { 1 });
    let mut entries: Vec<_> = entries.map(|entry| encoded(pool, entry)).collect();
    entries.sort();
    into.extend(entries.concat());
}

pub fn encoded(pool: &Pool, codes: &[i64]) -> Vec<u8> {
    let mut bytes = Vec::new();
    codes.iter().for_each(|&code| write_value(&mut bytes, pool, code));
    bytes
}

#[derive(Clone, Copy)]
pub struct Cursor<'a> {
    pub unread: &'a [u8],
}

impl<'a> Cursor<'a> {
    pub fn number(&mut self) -> u64 {
        self.try_number().expect("a record is complete")
    }

    fn try_number(&mut self) -> Option<u64> {
        let mut length = 0;
        let number = try_read_varint(self.unread, &mut length)?;
        self.unread = &self.unread[length..];
        Some(number)
    }

    /// Reads a length-prefixed byte string. If it is incomplete, returns `None` and consumes nothing.
    pub fn bytes(&mut self) -> Option<&'a [u8]> {
        let mut ahead = *self;
        let length = ahead.try_number()?;
        let bytes;
        (bytes, self.unread) = ahead.unread.split_at_checked(length as usize)?;
        Some(bytes)
    }

    pub fn text(&mut self) -> String {
        String::from_utf8_lossy(self.bytes().unwrap_or_default()).into_owned()
    }

    pub fn interval(&mut self) -> (i64, i64) {
        let begin = self.number() as i64;
        (begin, begin.wrapping_add(self.number() as i64))
    }

    /// Decodes the next value and returns its code in `pool`.
    pub fn value(&mut self, pool: &mut Pool) -> i64 {
        let first = self.number();
        let (kind, length) = ((first >> 2 & 7) as u8, (first >> 5) as usize);
        match first & 3 {
            // An integer has no kind or length: `first >> 2` is its zigzag encoding. The lowest bit of that,
            // here `kind & 1`, is the sign. The other bits, `first >> 3`, are inverted if it is negative.
            INTEGER => (first >> 3) as i64 ^ -i64::from(kind & 1),
            NOTHING => NIL,
            ATOM => {
                let bytes;
                (bytes, self.unread) = self.unread.split_at(length);
                pool.intern(kind, bytes)
            }
            _ => {
                let mut items: Vec<i64> = (0..length).map(|_| self.value(pool)).collect();
                match KINDS[kind as usize] {
                    Kind::List => pool.compound(Kind::List, &items),
                    Kind::Set => pool.set(&mut items),
                    Kind::Map => {
                        let mut pairs: Vec<_> = items.chunks(2).map(|pair| (pair[0], pair[1])).collect();
                        pool.map(&mut pairs).expect("an encoded map has distinct keys")
                    }
                }
            }
        }
    }

    /// Skips the next value and returns its encoding.
    pub fn skip(&mut self) -> &'a [u8] {
        let all = self.unread;
        let first = self.number();
        match first & 3 {
            ATOM => self.unread = &self.unread[(first >> 5) as usize..],
            COMPOUND => (0..first >> 5).for_each(|_| _ = self.skip()),
            _ => {}
        }
        &all[..all.len() - self.unread.len()]
    }
}
