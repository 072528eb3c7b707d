//! Derives the order of the appends to a key from the lists that reads returned.
//!
//! Suppose that a, b, c and d are appended to one key, and that reads return `[a]` and `[a, b]`. The longest
//! list gives the pair (a, b). A list only grows, so an append before b would be in that list. Hence c and d
//! follow b, which gives (b, c) and (b, d). Their own order is unknown, so both are `is_unordered`.
//!
//! If another read returns `[b]`, which is no prefix of `[a, b]`, the key `has_incompatible_lists`. Each such
//! list then gives the pairs of its own neighbours, and nothing is concluded about c and d.

use std::collections::HashSet;

use dscheck_util::hashing::FastMap;

use super::NONE;
use super::columns::{AccessColumns, Lists};
use super::reads_from::ReadsFrom;

/// What the lists show. The fields are those of `Accesses`, but with indices into `AccessColumns`.
pub struct ListOrder {
    pub write_order: Vec<(u32, u32)>,
    pub list_reads: Vec<(u32, u32)>,
    pub is_ordered_by_lists: Vec<bool>,
    pub is_unordered: Vec<bool>,
    pub has_incompatible_lists: Vec<bool>,
}

/// A list that was read from a key, as its index in `Lists`.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct KeyList {
    key: usize,
    list: i64,
}

impl ListOrder {
    pub fn new(columns: &AccessColumns, lists: &Lists, sources: &ReadsFrom) -> ListOrder {
        let is_list_read = |&access: &usize| columns.list[access] >= 0 && sources.source[access] != NONE;
        let reads = (0..columns.list.len()).filter(is_list_read);
        let mut order = ListOrder {
            write_order: Vec::new(),
            list_reads: find_first_reads(columns, lists, sources, reads.clone()),
            is_ordered_by_lists: vec![false; sources.key_count],
            is_unordered: vec![false; columns.key.len()],
            has_incompatible_lists: vec![false; sources.key_count],
        };
        let read_lists =
            reads.map(|read| KeyList { key: sources.key[read] as usize, list: columns.list[read] });
        let maximal_lists = order.find_maximal_lists(lists, sources.key_count, read_lists);
        order.order_appends(columns, lists, sources, &maximal_lists);
        order
    }

    /// Returns the longest list of each key, and then each list that is not a prefix of that.
    fn find_maximal_lists(
        &mut self,
        lists: &Lists,
        key_count: usize,
        read_lists: impl Iterator<Item = KeyList> + Clone,
    ) -> Vec<KeyList> {
        let mut longest_lists: Vec<Option<KeyList>> = vec![None; key_count];
        for read in read_lists.clone() {
            let longest = &mut longest_lists[read.key];
            if longest.is_none_or(|longest| lists.items(read.list).len() > lists.items(longest.list).len()) {
                *longest = Some(read);
            }
        }
        let mut maximal_lists: Vec<KeyList> = longest_lists.iter().flatten().copied().collect();
        let mut compared = HashSet::new();
        for read in read_lists {
            let Some(longest) = longest_lists[read.key].filter(|&longest| longest != read) else { continue };
            if compared.insert(read) && !lists.items(longest.list).starts_with(lists.items(read.list)) {
                self.has_incompatible_lists[read.key] = true;
                maximal_lists.push(read);
            }
        }
        maximal_lists
    }

    /// Orders the neighbours in each list, and puts the appends that are in no list after them.
    fn order_appends(
        &mut self,
        columns: &AccessColumns,
        lists: &Lists,
        sources: &ReadsFrom,
        maximal_lists: &[KeyList],
    ) {
        // Per key: the append of the last element of its list. It is used only if the lists agree.
        let mut last = vec![NONE; sources.key_count];
        let mut is_in_list = vec![false; columns.key.len()];
        for &KeyList { key, list } in maximal_lists {
            let writers = &sources.writers;
            let writes =
                lists.items(list).iter().filter_map(|&item| writers.get(&(key as u32, item)).copied());
            let chain: Vec<u32> = writes.collect();
            self.write_order
                .extend(chain.windows(2).filter(|pair| pair[0] != pair[1]).map(|pair| (pair[0], pair[1])));
            chain.iter().for_each(|&write| is_in_list[write as usize] = true);
            last[key] = chain.last().copied().unwrap_or(NONE);
            self.is_ordered_by_lists[key] = !self.has_incompatible_lists[key];
        }
        for access in
            (0..is_in_list.len()).filter(|&access| columns.is_write[access] != 0 && !is_in_list[access])
        {
            let key = sources.key[access] as usize;
            self.is_unordered[access] = self.is_ordered_by_lists[key];
            if self.is_ordered_by_lists[key] && last[key] != NONE {
                self.write_order.push((last[key], access as u32));
            }
        }
    }
}

/// Pairs each append with the first read of each session whose list contains it.
fn find_first_reads(
    columns: &AccessColumns,
    lists: &Lists,
    sources: &ReadsFrom,
    reads: impl Iterator<Item = usize>,
) -> Vec<(u32, u32)> {
    let mut pairs = Vec::new();
    // Per (session, key): the length of the longest list that the session has read so far.
    let mut seen_lengths = FastMap::<(u32, u32), usize>::default();
    for read in reads {
        let (key, items) = (sources.key[read], lists.items(columns.list[read]));
        let seen_length = seen_lengths.entry((columns.session[read], key)).or_insert(0);
        for &item in items.iter().skip(*seen_length) {
            if let Some(&append) = sources.writers.get(&(key, item)) {
                pairs.push((append, read as u32));
            }
        }
        *seen_length = items.len().max(*seen_length);
    }
    pairs
}
