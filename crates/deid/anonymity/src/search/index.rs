//! An open-addressing index from hashes to positions in the caller's arrays.
//!
//! Grouping is the inner loop of the search. Keys stay in plain arrays, and the index holds only
//! 32-bit places. To reuse it, one fill clears it. With the map of `std`, the same loop took twice
//! as long.

/// Places by hash.
#[derive(Clone, Debug, Default)]
pub struct Index {
    /// Place + 1, or 0 for an empty slot. The length is a power of two, and at least twice the
    /// number of places.
    slots: Vec<u32>,
}

impl Index {
    /// Clears the index, and makes room for this number of places.
    pub fn reset(&mut self, places: usize) {
        let slots = (places.max(8) * 2).next_power_of_two();
        self.slots.clear();
        self.slots.resize(slots, 0);
    }

    /// The place with this hash that `matches` accepts. If there is none, `next` is inserted and
    /// returned.
    #[inline]
    pub fn find_or_insert(
        &mut self,
        hash: u64,
        next: usize,
        matches: impl Fn(usize) -> bool,
    ) -> usize {
        if self.slots.is_empty() {
            self.reset(0);
        }
        let mask = self.slots.len() - 1;
        let mut slot = (hash as usize) & mask;
        loop {
            match self.slots[slot] {
                0 => {
                    self.slots[slot] = next as u32 + 1;
                    return next;
                }
                place if matches(place as usize - 1) => return place as usize - 1,
                _ => slot = (slot + 1) & mask,
            }
        }
    }

    /// Moves the distinct keys to the front, in the order of their first occurrence, and returns
    /// their number. `each` gets the old and the new place of every key.
    #[inline]
    pub(crate) fn group<K: Copy + Eq>(
        &mut self,
        keys: &mut [K],
        hash: impl Fn(K) -> u64,
        mut each: impl FnMut(usize, usize),
    ) -> usize {
        self.reset(keys.len());
        let (slots, mut distinct) = (&mut self.slots[..], 0);
        let mask = slots.len() - 1;
        for from in 0..keys.len() {
            // An empty slot leads to this copy. So only a collision takes another branch, and not
            // each new key, which could not be predicted.
            let key = keys[from];
            keys[distinct] = key;
            let mut slot = hash(key) as usize & mask;
            let place = loop {
                let place = (slots[slot].wrapping_sub(1) as usize).min(distinct);
                if keys[place] == key {
                    break place;
                }
                slot = (slot + 1) & mask;
            };
            slots[slot] = place as u32 + 1;
            distinct += usize::from(place == distinct);
            each(from, place);
        }
        distinct
    }

    /// Doubles the index when `places` fill half of it. `hash_of` gives the hash of each place.
    pub fn grow_if_full(&mut self, places: usize, hash_of: impl Fn(usize) -> u64) {
        if places * 2 < self.slots.len() {
            return;
        }
        self.reset(places * 2);
        let mask = self.slots.len() - 1;
        for place in 0..places {
            let mut slot = (hash_of(place) as usize) & mask;
            while self.slots[slot] != 0 {
                slot = (slot + 1) & mask;
            }
            self.slots[slot] = place as u32 + 1;
        }
    }
}
