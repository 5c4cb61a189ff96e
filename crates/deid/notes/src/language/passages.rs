//! The parts of a text that the language model reads at once.

use std::ops::Range;

use medveil_encoder::{Classifier, Piece};
use medveil_identifiers::name::is_han;

/// The pieces of the longest passage. BERT has learnt mostly from passages of 128.
const LONGEST: usize = Classifier::MAX_PIECES;
/// The pieces that are read beyond a cut within a sentence, so that no name is cut.
const MARGIN: usize = 10;

/// Pieces that are read together.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Passage {
    pub(super) read: Range<usize>,
    /// Those of them that are not only read as context, counted from the first.
    pub(super) kept: Range<usize>,
}

/// The runs of lines that have more ideographs than words in other letters.
pub(super) fn chinese(text: &str) -> Vec<Range<usize>> {
    let (mut runs, mut start) = (Vec::<Range<usize>>::new(), 0);
    for line in text.split_inclusive(['\n', '\r']) {
        let words = line.split(|c: char| !c.is_alphabetic() || is_han(c));
        let words = words.filter(|word| !word.is_empty()).count();
        if line.chars().filter(|c| is_han(*c)).count() > words {
            match runs.last_mut().filter(|run| text[run.end..start].trim().is_empty()) {
                Some(run) => run.end = start + line.len(),
                None => runs.push(start..start + line.len()),
            }
        }
        start += line.len();
    }
    runs
}

/// Cuts the pieces of a text into passages: behind a sentence or a line, or else behind a clause.
/// Each piece is kept once.
pub(super) fn of(text: &str, pieces: &[Piece]) -> Vec<Passage> {
    let (mut passages, mut first, mut margin) = (Vec::new(), 0, 0);
    while pieces.len() - first > LONGEST {
        let cut = |marks: &[char]| {
            let is_end = |at: &usize| text[pieces[at - 1].start..pieces[*at].start].contains(marks);
            (first + LONGEST / 4..=first + LONGEST).rev().find(is_end)
        };
        match cut(&['。', '！', '？', '\n', '\r']).or_else(|| cut(&['，', '；', '、', ',', ';']))
        {
            Some(end) => {
                passages.push(Passage { read: first..end, kept: margin..end - first });
                (first, margin) = (end, 0);
            }
            None => {
                let read = first..first + LONGEST;
                passages.push(Passage { read, kept: margin..LONGEST - MARGIN });
                (first, margin) = (first + LONGEST - 2 * MARGIN, MARGIN);
            }
        }
    }
    passages.push(Passage { read: first..pieces.len(), kept: margin..pieces.len() - first });
    passages
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_in_other_languages_are_left_to_the_small_model() {
        let text = "张伟 CT\r\n\r\n复查\nSeen by Dr. Li (李)\n出院";
        let runs: Vec<&str> = chinese(text).into_iter().map(|run| &text[run]).collect();
        assert_eq!(runs, ["张伟 CT\r\n\r\n复查\n", "出院"]);
    }

    #[test]
    fn each_piece_is_kept_once_and_cuts_within_sentences_have_context() {
        let text = ["好".repeat(99), "好".repeat(60), "好".repeat(400)].join("。");
        let pieces = text.char_indices().map(|(at, c)| (at, at + c.len_utf8()));
        let pieces: Vec<Piece> = pieces.map(|(start, end)| Piece { start, end, id: 0 }).collect();
        let passages = of(&text, &pieces);
        assert_eq!([&passages[0].read, &passages[1].read], [&(0..100), &(100..161)]);
        assert_eq!(passages[3].kept, MARGIN..LONGEST - MARGIN);
        let kept = passages.iter().flat_map(|it| it.kept.clone().map(|at| it.read.start + at));
        assert!(kept.eq(0..pieces.len()));
        assert!(passages.iter().all(|passage| passage.read.len() <= LONGEST));
    }
}
