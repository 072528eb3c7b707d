//! Parses floats, decimals, ratios and non-decimal integers into value codes.
//!
//! Equal numbers of one type must get the same code, and different ones must not. Each is therefore stored in
//! a canonical form:
//!
//! ```text
//! 12.50e1 as a decimal      125
//! 6/4                       3/2
//! 4/2, 0x2                  the integer 2
//! ```
//!
//! A parameter `begin` is the literal's byte offset in the input, for error messages.

use super::Pool;
use super::error::ReadError;
use super::text::MAX_DIGITS;
use std::borrow::Cow;

/// The maximum absolute exponent of an exact decimal.
const MAX_EXPONENT: i64 = 9999;
/// The longest run of padding zeros written without an exponent.
const MAX_PLAIN_ZEROS: i64 = 30;

/// A normalised decimal, `digits * 10^power`, without leading or trailing zeros.
#[derive(PartialEq, Eq)]
struct Decimal {
    is_negative: bool,
    digits: Vec<u8>,
    power: i64,
}

impl Decimal {
    /// Parses a literal such as `-12.50e3`. Returns `None` if it is malformed or exceeds the digit or
    /// exponent limit.
    fn parse(text: &str) -> Option<Decimal> {
        let (is_negative, plain) = sign(text);
        let (mantissa, exponent) = plain.split_once(['e', 'E']).unwrap_or((plain, "0"));
        let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
        let all_digits = || whole.bytes().chain(fraction.bytes());
        if all_digits().next().is_none() || !all_digits().all(|digit| digit.is_ascii_digit()) {
            return None;
        }
        let mut digits: Vec<u8> = all_digits().skip_while(|&digit| digit == b'0').collect();
        let mut power = exponent.parse::<i64>().ok()?.checked_sub(fraction.len() as i64)?;
        while digits.last() == Some(&b'0') {
            digits.pop();
            power = power.saturating_add(1);
        }
        if digits.is_empty() {
            return Some(Decimal { is_negative: false, digits, power: 0 });
        }
        let fits = (-MAX_EXPONENT..=MAX_EXPONENT).contains(&power) && digits.len() <= MAX_DIGITS;
        fits.then_some(Decimal { is_negative, digits, power })
    }

    /// Returns the canonical text, in a form that Python's `Decimal` accepts.
    fn text(&self) -> String {
        let digits = std::str::from_utf8(&self.digits).unwrap_or_default();
        let sign = if self.is_negative { "-" } else { "" };
        let point = digits.len() as i64 + self.power; // the number of digits before the point
        // The arms give, in this order: 0, 1200, 1.2, 0.012 and 12E40.
        match (self.power, point) {
            _ if digits.is_empty() => "0".into(),
            (0..=MAX_PLAIN_ZEROS, _) => format!("{sign}{digits}{}", "0".repeat(self.power as usize)),
            (_, 1..) if self.power < 0 => {
                format!("{sign}{}.{}", &digits[..point as usize], &digits[point as usize..])
            }
            (..0, _) if point >= -MAX_PLAIN_ZEROS => {
                format!("{sign}0.{}{digits}", "0".repeat(-point as usize))
            }
            _ => format!("{sign}{digits}E{}", self.power),
        }
    }
}

fn sign(text: &str) -> (bool, &str) {
    let rest = text.strip_prefix(['-', '+']).unwrap_or(text);
    (text.starts_with('-'), rest)
}

/// Returns the code of an exact decimal, or `None` if it is malformed or exceeds the digit or exponent limit.
pub fn decimal(pool: &mut Pool, text: &str) -> Option<i64> {
    Decimal::parse(text).map(|decimal_value| pool.decimal(&decimal_value.text()))
}

/// Converts a time to nanoseconds, and also returns its unit, as a power of ten of nanoseconds.
///
/// A time is in seconds, unless it has as many digits as a Unix time in ms, µs or ns. Digits beyond
/// nanoseconds are dropped, which can make two times equal, but cannot reverse them.
pub fn nanoseconds(text: &str) -> Option<(i64, i64)> {
    let Decimal { is_negative, mut digits, power } = Decimal::parse(text.strip_suffix('M').unwrap_or(text))?;
    let whole_digits = digits.len() as i64 + power;
    let unit = if matches!(whole_digits, 13 | 16 | 19) { 19 - whole_digits } else { 9 };
    digits.resize((whole_digits + unit).max(0) as usize, b'0');
    let time = digits
        .iter()
        .try_fold(0i64, |time, digit| time.checked_mul(10)?.checked_add((digit - b'0').into()))?;
    Some((if is_negative { -time } else { time }, unit))
}

pub fn float(pool: &mut Pool, text: &str, begin: usize) -> Result<i64, ReadError> {
    finite(text, begin).map(|value| pool.float(value))
}

/// Returns one spelling for all JSON fractions that are the same float: `1.5` for `1.50` and `15e-1`. Returns
/// `None` if a float would lose digits.
pub fn spell_float(text: &str) -> Result<Option<Cow<'_, str>>, ReadError> {
    let is_short = always_fits_float(text);
    // Without an exponent or a needless trailing zero, the text is already that spelling.
    if is_short && (!text.ends_with('0') || text.ends_with(".0")) {
        return Ok(Some(text.into()));
    }
    let mut shortest = finite(text, 0)?.to_string();
    if !shortest.contains('.') {
        shortest += ".0";
    }
    let is_exact = is_short || shortest == text || Decimal::parse(text) == Decimal::parse(&shortest);
    Ok(is_exact.then_some(shortest.into()))
}

/// Returns the code of a JSON number, whose precision is unspecified: a float, or an exact decimal if a float
/// would lose digits.
pub fn float_or_decimal(pool: &mut Pool, text: &str, begin: usize) -> Result<i64, ReadError> {
    let value = finite(text, begin)?;
    let is_short = always_fits_float(text);
    if is_short || Decimal::parse(text) == Decimal::parse(&format!("{value:e}")) {
        return Ok(pool.float(value));
    }
    decimal(pool, text).ok_or_else(|| ReadError::at(begin, format!("{text:.40} has too many digits")))
}

/// Whether a fraction has at most 15 digits besides its point, and no exponent. A 64-bit float keeps any 15
/// decimal digits.
fn always_fits_float(text: &str) -> bool {
    text.len() <= 16 && !text.contains(['e', 'E'])
}

fn finite(text: &str, begin: usize) -> Result<f64, ReadError> {
    match text.parse::<f64>() {
        Ok(value) if value.is_finite() => Ok(value),
        _ => Err(ReadError::at(begin, format!("{text:.40} does not fit into a 64-bit float"))),
    }
}

/// Returns the code of an integer in the given base, such as `7f` in `0x7f`, or `None` if it is malformed or
/// exceeds 128 bits.
pub fn parse_radix(pool: &mut Pool, is_negative: bool, digits: &str, base: u32) -> Option<i64> {
    if digits.is_empty() {
        return None;
    }
    let value = digits.chars().try_fold(0u128, |value, digit| {
        value.checked_mul(base.into())?.checked_add(digit.to_digit(base)?.into())
    })?;
    Some(pool.digits(&format!("{}{value}", if is_negative && value != 0 { "-" } else { "" })))
}

/// Returns the code of a ratio in lowest terms, or of an integer if the division is exact. Returns `None` if
/// the text is malformed, the denominator is zero or a term exceeds 128 bits.
pub fn ratio(pool: &mut Pool, text: &str) -> Option<i64> {
    let (numerator, denominator) = text.split_once('/')?;
    let (is_negative, numerator) = sign(numerator);
    let number = |digits: &str| digits.parse::<u128>().ok().filter(|_| !digits.starts_with('+'));
    let (numerator, denominator) =
        (number(numerator)?, number(denominator).filter(|&denominator| denominator != 0)?);
    // Euclid's algorithm
    let (mut divisor, mut rest) = (numerator, denominator);
    while rest != 0 {
        (divisor, rest) = (rest, divisor % rest);
    }
    let (numerator, denominator) = (numerator / divisor, denominator / divisor);
    let sign = if is_negative && numerator != 0 { "-" } else { "" };
    Some(match denominator {
        1 => pool.digits(&format!("{sign}{numerator}")),
        _ => pool.ratio(&format!("{sign}{numerator}/{denominator}")),
    })
}
