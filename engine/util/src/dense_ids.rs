//! Consecutive ids for value codes, in order of first use: the codes 70, 5, 70 get the ids 0, 1, 0.

use super::hashing::FastMap;

#[derive(Default)]
pub struct DenseIds {
    ids: FastMap<i64, u32>,
    /// The code of each id.
    pub codes: Vec<i64>,
}

impl DenseIds {
    pub fn with_capacity(count: usize) -> DenseIds {
        let ids = FastMap::with_capacity_and_hasher(count, Default::default());
        DenseIds { ids, codes: Vec::with_capacity(count) }
    }

    #[inline]
    pub fn intern(&mut self, code: i64) -> u32 {
        *self.ids.entry(code).or_insert_with(|| {
            self.codes.push(code);
            self.codes.len() as u32 - 1
        })
    }

    #[inline]
    pub fn index_of(&self, code: i64) -> Option<usize> {
        self.ids.get(&code).map(|&id| id as usize)
    }
}
