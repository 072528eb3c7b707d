//! The lines of /proc/PID/maps, each of which describes one mapping of a process.
//!
//! ```text
//! addresses          permissions  offset    device  inode  path
//! 00401000-00402000  r-xp         00001000  fe:01   5312   /usr/bin/node
//! ```

use std::fmt;
use std::ops::Range;

/// The kernel pads the fields before the path to this width.
const FIELDS_WIDTH: usize = 72;

pub struct Mapping<'a> {
    pub addresses: Range<u64>,
    /// The last letter is `s` for a shared mapping, and `p` for a private one.
    pub permissions: &'a str,
    pub offset: u64,
    pub device: u64,
    pub inode: u64,
    /// It is empty or in brackets, as in `[heap]`, if the mapping has no file.
    pub path: &'a str,
}

impl Mapping<'_> {
    /// Returns `None` for any other line, such as the figures in /proc/PID/smaps.
    pub fn parse(line: &str) -> Option<Mapping<'_>> {
        let parse_hex = |text| u64::from_str_radix(text, 16).ok();
        let mut fields = line.splitn(6, ' ');
        let (start, end) = fields.next()?.split_once('-')?;
        Some(Mapping {
            addresses: parse_hex(start)?..parse_hex(end)?,
            permissions: fields.next()?,
            offset: parse_hex(fields.next()?)?,
            device: parse_device(fields.next()?, 16)?,
            inode: fields.next()?.parse().ok()?,
            path: fields.next()?.trim_start(),
        })
    }
}

impl fmt::Display for Mapping<'_> {
    fn fmt(&self, formatter: &mut fmt::Formatter) -> fmt::Result {
        let Mapping { addresses: Range { start, end }, permissions, offset, device, inode, path } = self;
        let (major, minor) = (libc::major(*device), libc::minor(*device));
        let fields =
            format!("{start:08x}-{end:08x} {permissions} {offset:08x} {major:02x}:{minor:02x} {inode}");
        write!(formatter, "{fields:FIELDS_WIDTH$} {path}")
    }
}

/// Reads a device number of the form `MAJOR:MINOR`.
pub fn parse_device(text: &str, radix: u32) -> Option<u64> {
    let (major, minor) = text.split_once(':')?;
    Some(libc::makedev(u32::from_str_radix(major, radix).ok()?, u32::from_str_radix(minor, radix).ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_of_the_kernel_is_written_back_unchanged() {
        let text = std::fs::read_to_string("/proc/self/maps").unwrap();
        for line in text.lines() {
            assert_eq!(Mapping::parse(line).unwrap().to_string().trim_end(), line.trim_end());
        }
    }

    #[test]
    fn a_path_may_contain_spaces_and_the_figures_of_smaps_are_no_mappings() {
        let mapping = Mapping::parse("00401000-00402000 rw-s 00003000 fe:01 5312     /tmp/a b kB").unwrap();
        assert_eq!((mapping.addresses, mapping.offset), (0x401000..0x402000, 0x3000));
        assert_eq!(
            (mapping.device, mapping.inode, mapping.path),
            (libc::makedev(254, 1), 5312, "/tmp/a b kB")
        );
        assert!(Mapping::parse("Rss:                   4 kB").is_none());
        assert!(Mapping::parse("VmFlags: rd ex mr mw me ").is_none());
    }
}
