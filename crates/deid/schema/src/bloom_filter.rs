//! A Bloom filter of 64-bit hashes. Both bits of a hash lie in one word, so a lookup reads memory
//! only once.

/// A filter without words lets every hash through.
#[derive(Default)]
pub(crate) struct BloomFilter {
    /// None, or a power of two.
    words: Vec<u64>,
}

impl BloomFilter {
    /// A filter that lets every hash through, whatever is inserted later.
    pub(crate) fn full() -> Self {
        BloomFilter { words: vec![u64::MAX] }
    }

    /// Gives the filter so many words, a power of two, unless it has words already.
    #[inline]
    pub(crate) fn allocate(&mut self, words: usize) {
        if self.words.is_empty() {
            self.words = vec![0; words];
        }
    }

    /// The filter must be [allocated](Self::allocate).
    #[inline]
    pub(crate) fn insert(&mut self, hash: u64) {
        let place = self.place(hash);
        self.words[place] |= bits(hash);
    }

    #[inline]
    pub(crate) fn may_contain(&self, hash: u64) -> bool {
        self.words.get(self.place(hash)).is_none_or(|word| bits(hash) & !word == 0)
    }

    /// The words with bits, each with its place in a filter of `length` words. That length must not
    /// exceed this filter's.
    pub(crate) fn fold(&self, length: usize) -> impl Iterator<Item = (usize, u64)> {
        (0..length).cycle().zip(self.words.iter().copied()).filter(|(_, word)| *word != 0)
    }

    /// Adds a word of a filter that was [folded](Self::fold) to `length` words.
    pub(crate) fn merge_word(&mut self, length: usize, place: usize, word: u64) {
        self.words[place..].iter_mut().step_by(length).for_each(|own| *own |= word);
    }

    #[cfg(test)]
    pub(crate) fn len(&self) -> usize {
        self.words.len()
    }

    #[inline]
    fn place(&self, hash: u64) -> usize {
        (hash >> 32) as usize & self.words.len().wrapping_sub(1)
    }
}

#[inline]
fn bits(hash: u64) -> u64 {
    1 << (hash % 64) | 1 << (hash / 64 % 64)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample::hash;

    fn hashes(numbers: std::ops::Range<u32>) -> impl Iterator<Item = u64> {
        numbers.map(|number| hash(&number.to_string()))
    }

    fn filter_of_a_hundred(words: usize) -> BloomFilter {
        let mut filter = BloomFilter::default();
        filter.allocate(words);
        hashes(0..100).for_each(|hash| filter.insert(hash));
        filter
    }

    #[test]
    fn inserted_hashes_pass_and_few_others_do() {
        let filter = filter_of_a_hundred(64);
        assert!(hashes(0..100).all(|hash| filter.may_contain(hash)));
        assert!(hashes(100..1100).filter(|hash| filter.may_contain(*hash)).count() < 20);
    }

    #[test]
    fn a_filter_of_another_length_takes_over_the_hashes() {
        for (from, to) in [(64, 256), (256, 64)] {
            let mut merged = BloomFilter::default();
            merged.allocate(to);
            for (place, word) in filter_of_a_hundred(from).fold(64) {
                merged.merge_word(64, place, word);
            }
            assert!(hashes(0..100).all(|hash| merged.may_contain(hash)));
        }
    }
}
