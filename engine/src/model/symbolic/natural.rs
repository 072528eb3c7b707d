//! Arbitrary-precision natural numbers, with addition only.

/// A natural number as 64-bit digits, least significant first. Zero has no digits.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub struct Natural(pub Vec<u64>);

impl Natural {
    pub fn one() -> Natural {
        Natural(vec![1])
    }

    pub fn add(&mut self, other: &Natural) {
        if self.0.len() < other.0.len() {
            self.0.resize(other.0.len(), 0);
        }
        let mut carry = false;
        for (index, digit) in self.0.iter_mut().enumerate() {
            let addend = other.0.get(index).copied().unwrap_or(0);
            if addend == 0 && !carry && index >= other.0.len() {
                return;
            }
            let (sum, overflow) = digit.overflowing_add(addend);
            let (sum, carry_overflow) = sum.overflowing_add(u64::from(carry));
            (*digit, carry) = (sum, overflow || carry_overflow);
        }
        if carry {
            self.0.push(1);
        }
    }

    pub fn to_le_bytes(&self) -> Vec<u8> {
        self.0.iter().flat_map(|digit| digit.to_le_bytes()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_carry_goes_through_all_digits() {
        let mut sum = Natural(vec![u64::MAX, u64::MAX]);
        sum.add(&Natural::one());
        assert_eq!(sum, Natural(vec![0, 0, 1]));
        let mut small = Natural::one();
        small.add(&sum);
        assert_eq!(small, Natural(vec![1, 0, 1]));
        small.add(&Natural::default());
        assert_eq!(small, Natural(vec![1, 0, 1]));
    }
}
