//! Finds where the instructions of x86-64 code begin. `48 89 e5 c3` has two, of three bytes and one byte.
//!
//! An instruction has prefixes, an opcode, an optional *ModRM* operand, and an optional immediate value.

const PREFIXES: [u8; 11] = [0x26, 0x2e, 0x36, 0x3e, 0x64, 0x65, 0x66, 0x67, 0xf0, 0xf2, 0xf3];
const REX_PREFIXES: std::ops::Range<u8> = 0x40..0x50;

/// Returns the length of the first instruction; `None` if it is invalid, unknown or cut off.
pub fn measure(code: &[u8]) -> Option<usize> {
    let is_prefix = |byte: &&u8| PREFIXES.contains(byte) || REX_PREFIXES.contains(*byte);
    let (prefixes, rest) = code.split_at(code.iter().take_while(is_prefix).count());
    // The longer opcodes are in numbered maps. 0xc5 and 0xc4 begin a VEX prefix, and 0x62 an EVEX prefix.
    let (opcode_size, (has_modrm, immediate_size)) = match *rest {
        [0x0f, 0x38, ..] => (3, describe_mapped(2, 0)?),
        [0x0f, 0x3a, ..] => (3, describe_mapped(3, 0)?),
        [0x0f, opcode, ..] => (2, describe_mapped(1, opcode)?),
        [0xc5, _, opcode, ..] => (3, describe_mapped(1, opcode)?),
        [0xc4, map, _, opcode, ..] => (4, describe_mapped(map & 0x1f, opcode)?),
        [0x62, map, _, _, opcode, ..] => (5, describe_mapped(map & 7, opcode)?),
        [opcode, ..] => (1, describe_short(prefixes, opcode, rest.get(1).map_or(0, |modrm| modrm >> 3 & 7))?),
        [] => return None,
    };
    let operand_size = if has_modrm { measure_modrm(rest.get(opcode_size..)?)? } else { 0 };
    Some(prefixes.len() + opcode_size + operand_size + immediate_size).filter(|&size| size <= code.len())
}

/// Returns whether an opcode of one byte has a ModRM operand, and the size of its immediate value.
///
/// `extension` is the middle field of the next byte, which selects the operation for some opcodes.
fn describe_short(prefixes: &[u8], opcode: u8, extension: u8) -> Option<(bool, usize)> {
    let is_64_bit = matches!(prefixes.last(), Some(0x48..=0x4f));
    let word = if prefixes.contains(&0x66) && !is_64_bit { 2 } else { 4 };
    Some(match opcode {
        0x00..=0x3f => match opcode & 7 {
            0..=3 => (true, 0),
            4 => (false, 1),
            5 => (false, word),
            _ => return None,
        },
        0x50..=0x5f | 0x6c..=0x6f | 0x90..=0x99 | 0x9b..=0x9f | 0xa4..=0xa7 | 0xaa..=0xaf => (false, 0),
        0xc3 | 0xc9 | 0xcb | 0xcc | 0xcf | 0xd7 | 0xec..=0xef | 0xf1 | 0xf4 | 0xf5 | 0xf8..=0xfd => {
            (false, 0)
        }
        0x6a | 0x70..=0x7f | 0xa8 | 0xb0..=0xb7 | 0xcd | 0xe0..=0xe7 | 0xeb => (false, 1),
        0xc2 | 0xca => (false, 2),
        0xc8 => (false, 3),
        0xe8 | 0xe9 => (false, 4),
        0xa0..=0xa3 => (false, if prefixes.contains(&0x67) { 4 } else { 8 }),
        0xb8..=0xbf if is_64_bit => (false, 8),
        0x68 | 0xa9 | 0xb8..=0xbf => (false, word),
        0x6b | 0x80 | 0x83 | 0xc0 | 0xc1 | 0xc6 => (true, 1),
        0x69 | 0x81 | 0xc7 => (true, word),
        0xf6 if extension < 2 => (true, 1),
        0xf7 if extension < 2 => (true, word),
        0x8f if extension != 0 => return None, // AMD's XOP prefix
        0x63 | 0x84..=0x8f | 0xd0..=0xd3 | 0xd8..=0xdf | 0xf6 | 0xf7 | 0xfe | 0xff => (true, 0),
        _ => return None,
    })
}

/// Returns the same as `describe_short`, for an opcode in a map.
fn describe_mapped(map: u8, opcode: u8) -> Option<(bool, usize)> {
    Some(match (map, opcode) {
        (1, 0x05..=0x09 | 0x0b | 0x0e | 0x30..=0x37 | 0x77 | 0xa0..=0xa2 | 0xa8..=0xaa | 0xc8..=0xcf) => {
            (false, 0)
        }
        (1, 0x80..=0x8f) => (false, 4),
        (1, 0x0f | 0x70..=0x73 | 0xa4 | 0xac | 0xba | 0xc2 | 0xc4..=0xc6) | (3, _) => (true, 1),
        (1 | 2 | 5 | 6, _) => (true, 0),
        _ => return None,
    })
}

/// Returns the size of a ModRM byte together with the index byte and the displacement that it announces.
fn measure_modrm(code: &[u8]) -> Option<usize> {
    let (mode, register) = (code.first()? >> 6, code.first()? & 7);
    let has_index = mode != 3 && register == 4;
    let base = if has_index { code.get(1)? & 7 } else { register };
    let displacement = match (mode, base) {
        (0, 5) | (2, _) => 4,
        (1, _) => 1,
        _ => 0,
    };
    Some(1 + usize::from(has_index) + displacement)
}
