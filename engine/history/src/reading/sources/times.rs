//! Parses the times in the cells of a table exactly, if they are simple numbers or ISO 8601 dates.
//!
//! ```text
//! cell                             whole        billionths
//! 12.25                            12           250000000
//! 1970-01-01T01:00:05+01:00        5            0
//! 1e3, -1, 5 Jan 2026              not *plain*: Python parses such a column cell by cell
//! ```
//!
//! A float would lose the nanoseconds of a Unix time, and so could reorder operations. Python's `PlainTimes`
//! defines the plain forms, which are those of `parse_time` and `parse_date`.

#[derive(Debug, Default, PartialEq, Eq)]
pub struct Time {
    /// The part before the point. For a date, the seconds since 1970.
    pub whole: i64,
    /// The part after the point.
    pub billionths: i64,
    /// The number of digits before the point; 0 for a date.
    pub integer_digits: u8,
    /// The number of digits after the point.
    pub decimals: u8,
    pub has_zone: bool,
}

/// Parses an integer whose absolute value fits into 63 bits. It must be in canonical form: without a plus
/// sign or a leading zero, and not `-0`.
pub fn parse_integer(text: &str) -> Option<i64> {
    match text.as_bytes() {
        [b'-', digits @ ..] => parse_natural(digits).filter(|&value| value != 0).map(|value| -value),
        digits => parse_natural(digits),
    }
}

/// Parses a date, or a number without a sign, an exponent or a leading zero, and with at most nine decimals.
pub fn parse_time(text: &str) -> Option<Time> {
    let bytes = text.as_bytes();
    let (digits, rest) = split_digits(bytes);
    if rest.first() == Some(&b'-') {
        return parse_date(bytes);
    }
    let (whole, integer_digits) = (parse_natural(digits)?, digits.len() as u8);
    let (billionths, decimals, rest) = parse_fraction(rest, b".")?;
    rest.is_empty().then_some(Time { whole, billionths, integer_digits, decimals, has_zone: false })
}

/// Parses `YYYY-MM-DDThh:mm:ss`, with an optional fraction and zone.
fn parse_date(bytes: &[u8]) -> Option<Time> {
    let (date, rest) = bytes.split_first_chunk::<19>()?;
    if !matches!([date[4], date[7], date[10], date[13], date[16]], [b'-', b'-', b'T' | b' ', b':', b':']) {
        return None;
    }
    // Parses the two digits at `begin`, which must be below `limit`.
    let field = |begin: usize, limit| parse_digits(&date[begin..begin + 2]).filter(|&value| value < limit);
    let days = count_days(parse_digits(&date[..4])?, field(5, 13)?, field(8, 32)?)?;
    let seconds = ((days * 24 + field(11, 24)?) * 60 + field(14, 60)?) * 60 + field(17, 60)?;
    let (billionths, decimals, zone) = parse_fraction(rest, b".,")?;
    let whole = seconds - parse_offset(zone)?;
    Some(Time { whole, billionths, integer_digits: 0, decimals, has_zone: !zone.is_empty() })
}

/// Returns the seconds by which a zone is ahead of UTC.
fn parse_offset(zone: &[u8]) -> Option<i64> {
    let minutes = match zone {
        b"" | b"Z" | b" UTC" => return Some(0),
        [b'+' | b'-', _, _] => 0,
        [b'+' | b'-', _, _, _, _] | [b'+' | b'-', _, _, b':', _, _] => parse_digits(&zone[zone.len() - 2..])?,
        _ => return None,
    };
    let (hours, sign) = (parse_digits(&zone[1..3])?, if zone[0] == b'-' { -1 } else { 1 });
    (hours < 24 && minutes < 60).then_some(sign * (hours * 60 + minutes) * 60)
}

/// Returns the days from 1970 to a date of the Gregorian calendar, or `None` if it does not exist.
fn count_days(year: i64, month: i64, day: i64) -> Option<i64> {
    const DAYS_BEFORE_MONTH: [i64; 13] = [0, 31, 59, 90, 120, 151, 181, 212, 243, 273, 304, 334, 365];
    if year < 1 || month < 1 || day < 1 {
        return None;
    }
    // The days in the years 1 to `years`, with their leap days.
    let days_in_years = |years: i64| 365 * years + years / 4 - years / 100 + years / 400;
    let is_leap = days_in_years(year) - days_in_years(year - 1) == 366;
    let days_before = |month: i64| DAYS_BEFORE_MONTH[month as usize - 1] + i64::from(is_leap && month > 2);
    let day_of_year = days_before(month) + day - 1;
    (day_of_year < days_before(month + 1))
        .then(|| days_in_years(year - 1) - days_in_years(1969) + day_of_year)
}

/// Parses a point and up to nine digits, if there is a point. Returns billionths, decimals and the rest.
fn parse_fraction<'a>(bytes: &'a [u8], points: &[u8]) -> Option<(i64, u8, &'a [u8])> {
    if !bytes.first().is_some_and(|first| points.contains(first)) {
        return Some((0, 0, bytes));
    }
    let (digits, rest) = split_digits(&bytes[1..]);
    let scale = 10_i64.pow(9_usize.checked_sub(digits.len())? as u32);
    Some((parse_digits(digits)? * scale, digits.len() as u8, rest))
}

fn split_digits(bytes: &[u8]) -> (&[u8], &[u8]) {
    bytes.split_at(bytes.iter().take_while(|byte| byte.is_ascii_digit()).count())
}

/// Parses digits without a leading zero.
fn parse_natural(digits: &[u8]) -> Option<i64> {
    if matches!(digits, [b'0', _, ..]) { None } else { parse_digits(digits) }
}

/// Parses 1 to 19 digits, which cannot overflow a `u64`. Returns `None` if the number exceeds `i64::MAX`.
#[inline]
fn parse_digits(digits: &[u8]) -> Option<i64> {
    if !(1..=19).contains(&digits.len()) || !digits.iter().all(u8::is_ascii_digit) {
        return None;
    }
    digits.iter().fold(0_u64, |value, digit| value * 10 + u64::from(digit - b'0')).try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn integers_are_canonical() {
        assert_eq!(["0", "-7", "9223372036854775807"].map(parse_integer), [0, -7, i64::MAX].map(Some));
        assert_eq!(["", "-0", "07", "+7", "7 ", "9223372036854775808"].map(parse_integer), [None; 6]);
    }

    #[test]
    fn dates_count_from_1970_in_utc() {
        let time = parse_time("2024-02-29 01:00:00,25+01:00").unwrap();
        let expected = Time {
            whole: 1_709_164_800,
            billionths: 250_000_000,
            integer_digits: 0,
            decimals: 2,
            has_zone: true,
        };
        assert_eq!(time, expected);
        assert_eq!(parse_time("1969-12-31T23:59:59").unwrap().whole, -1);
    }

    #[test]
    fn other_forms_are_not_plain() {
        let dates =
            ["2023-02-29T00:00:00", "1900-02-29T00:00:00", "2023-01-01T24:00:00", "2023-01-01T00:00:00+1"];
        for text in dates.into_iter().chain(["1.", ".5", "-1", "1e3", "1,5", "0.1234567891"]) {
            assert_eq!(parse_time(text), None, "{text}");
        }
    }
}
