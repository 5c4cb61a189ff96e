//! Judges an unlisted word by its letters: `Keratoprosthesis` is spelt like a term, not a name.
//!
//! This is naive Bayes over runs of four letters, counted in the word lists. It uses only integers,
//! so every machine decides alike.

use std::sync::LazyLock;

use crate::terms::{self, ANY_NAME, PLACE};

/// The log odds that a term needs, in quarter bits. About 0.3 % of unlisted names exceed them.
const THRESHOLD: i32 = 44;
/// The letters, and the edge of a word.
const SYMBOLS: usize = 27;
const RUNS: usize = SYMBOLS.pow(4);

pub(crate) fn resembles_term(word: &str) -> bool {
    static COUNTS: LazyLock<Vec<[u16; 2]>> = LazyLock::new(|| {
        let mut counts = vec![[0_u16; 2]; RUNS];
        for (word, classes) in terms::english_words() {
            for run in runs(word) {
                let count = &mut counts[run][usize::from(classes & (ANY_NAME | PLACE) != 0)];
                *count = count.saturating_add(1);
            }
        }
        counts
    });
    let quarter_bits = |count: u128| count.pow(4).ilog2().cast_signed();
    let odds = |run: usize| {
        let [terms, names] = COUNTS[run].map(u128::from);
        // The lists have about three times as many runs in terms as in names.
        quarter_bits(terms + 2) - quarter_bits(3 * names + 3)
    };
    word.is_ascii() && word.len() <= 40 && runs(word.as_bytes()).map(odds).sum::<i32>() > THRESHOLD
}

fn runs(word: &[u8]) -> impl Iterator<Item = usize> {
    let symbols = word.iter().map(|byte| if byte.is_ascii_alphabetic() { byte & 31 } else { 0 });
    let runs = symbols.chain([0]).scan(0, |run, symbol| {
        *run = (*run * SYMBOLS + usize::from(symbol)) % RUNS;
        Some(*run)
    });
    runs.skip(2)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn coined_terms_are_told_from_rare_names() {
        assert!(["Keratoprosthesis", "HEMOGLOBLIN", "Intracran"].into_iter().all(resembles_term));
        assert!(
            !["Okonkwo", "Rzepecki", "Venkataraman", "Žofie", ""].into_iter().any(resembles_term)
        );
    }
}
