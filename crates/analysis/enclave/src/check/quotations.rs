//! Finds a quoted row: the values of neighbouring columns, in their order, that one patient has.
//! Column names between them do not count, so a printed dictionary or series is found too.

use foldhash::{HashMap, HashSet};

use super::{Block, Checked, Holders, hash, words};
use crate::Table;

pub(super) struct Quotations<'a> {
    table: &'a Table,
    column_names: HashSet<u64>,
    phrases: HashMap<u64, Phrase>,
    row: Vec<Word>,
}

/// Some consecutive words of an output.
#[derive(Default)]
struct Phrase {
    holders: Holders,
    /// Whether it covers too much of a row to be a label or chance.
    is_telling: bool,
}

struct Word {
    fingerprint: u64,
    length: usize,
    /// The position of its cell among those with words.
    cell: usize,
}

impl<'a> Quotations<'a> {
    pub(super) fn new(table: &'a Table, outputs: &[Checked]) -> Self {
        let names = table.columns.iter().flat_map(|column| words::split(&column.name));
        let column_names = names.map(words::fingerprint).collect();
        let mut this = Self { table, column_names, phrases: HashMap::default(), row: Vec::new() };
        for output in outputs {
            let phrases = this.phrases_of(output);
            this.phrases.extend(phrases.into_iter().map(|phrase| (phrase, Phrase::default())));
        }
        this
    }

    pub(super) fn observe(&mut self, row: &[String], patient: u64) {
        self.row.clear();
        let mut cells = 0;
        for (column, cell) in self.table.columns.iter().zip(row) {
            if !column.values.is_pseudonym() {
                self.row.extend(words_of(cell, cells, &self.column_names));
                cells = self.row.last().map_or(0, |word| word.cell + 1);
            }
        }

        for start in 0..self.row.len() {
            for (words, fingerprint) in prefixes(&self.row[start..]) {
                let Some(phrase) = self.phrases.get_mut(&fingerprint) else { break };
                phrase.holders.add(patient);
                phrase.is_telling |= phrase.holders.is_one() && is_telling(words, cells);
            }
        }
    }

    pub(super) fn judge(&self, outputs: &mut [Checked]) {
        for output in outputs {
            let mut phrases = self.phrases_of(output).into_iter().map(|it| &self.phrases[&it]);
            if phrases.any(|phrase| phrase.is_telling && phrase.holders.is_one()) {
                output.content = Err(Block::CopiedRow);
            }
        }
    }

    fn phrases_of(&self, output: &Checked) -> HashSet<u64> {
        let words: Vec<Word> = words_of(output.text(), 0, &self.column_names).collect();
        let phrases = (0..words.len()).flat_map(|start| prefixes(&words[start..]));
        phrases.map(|(_, fingerprint)| fingerprint).collect()
    }
}

fn words_of(text: &str, cell: usize, skipped: &HashSet<u64>) -> impl Iterator<Item = Word> {
    words::split(text)
        .map(move |word| Word { fingerprint: words::fingerprint(word), length: word.len(), cell })
        .filter(|word| !skipped.contains(&word.fingerprint))
}

/// The phrases with which these words begin, shortest first, each with its fingerprint.
fn prefixes(words: &[Word]) -> impl Iterator<Item = (&[Word], u64)> {
    let phrases = PHRASE_LENGTHS.iter().map_while(|length| words.get(..*length));
    phrases.map(|phrase| (phrase, phrase.iter().fold(0, |sum, it| hash((sum, it.fingerprint)))))
}

/// A run of zeros and ones matches some row by chance, so each word counts once.
fn is_telling(words: &[Word], cells_in_row: usize) -> bool {
    let cells = words[words.len() - 1].cell - words[0].cell + 1;
    let distinct: HashMap<_, _> = words.iter().map(|it| (it.fingerprint, it.length)).collect();
    cells >= cells_in_row.clamp(3, 5) && distinct.values().sum::<usize>() >= MIN_LETTERS
}

const PHRASE_LENGTHS: [usize; 10] = [3, 4, 5, 6, 7, 8, 10, 12, 16, 24];
const MIN_LETTERS: usize = 12;
