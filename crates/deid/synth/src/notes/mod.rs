//! Clinical notes in Chinese and English, with labelled identifiers.
//!
//! A note is a template whose gaps a scene fills: `chinese` with a patient of the hospital,
//! `english` with somebody made up. The notes of `medveil synth` come from other templates, names,
//! streets and firms than those that the model of `medveil-notes` learns from, so the model is
//! measured on notes that it has not seen.

use std::fs::File;
use std::io::Write as _;
use std::path::Path;

use medveil_identifiers::kind::Kind;
use medveil_notes::corpus::{Example, Writer};

use crate::dice::Dice;
use crate::hospital::Hospital;
use crate::{Error, RUN, parallel};

mod chinese;
mod clinical;
mod english;
mod people;
mod prose;
mod template;
mod vocabulary;

use chinese::Chinese;
pub use clinical::clinical_lessons;
use english::English;
pub use prose::{prose, prose_lessons};
use template::Templates;

/// The people and details that fill the gaps of a note.
trait Scene {
    /// Writes what stands in a gap; `false` where there is nothing of that name.
    fn fill(&mut self, gap: &str, dice: &mut Dice, out: &mut Writer) -> bool;

    /// The values of the patient's record.
    fn record(&self) -> Vec<(Kind, String)>;
}

/// Writes `notes.jsonl`: for each patient a Chinese note, and for every third an English one about
/// somebody else. `progress` gets the number of patients written so far.
pub fn write_all(
    dir: &Path,
    patients: u64,
    seed: u64,
    progress: &mut dyn FnMut(u64),
) -> Result<(), Error> {
    std::fs::create_dir_all(dir).map_err(|source| Error::new(dir, source))?;
    let path = dir.join("notes.jsonl");
    let failed = |source| Error::new(&path, source);
    let mut file = File::create(&path).map_err(failed)?;
    let hospital = Hospital::new(seed);
    let notes = Notes::new(&hospital);
    parallel::in_order(
        patients.div_ceil(RUN),
        |job| {
            let last = patients.min((job + 1) * RUN);
            let mut lines = Vec::new();
            for index in job * RUN..last {
                for (language, example) in notes.of(index) {
                    let mut object = example.to_json();
                    object["language"] = language.into();
                    if language == "zh" {
                        object["patient_id"] = format!("P{:08}", index + 1).into();
                    }
                    lines.extend(object.to_string().into_bytes());
                    lines.push(b'\n');
                }
            }
            (last, lines)
        },
        |(done, lines)| {
            file.write_all(&lines).map_err(failed)?;
            progress(done);
            Ok(true)
        },
    )
}

/// The notes of a hospital's patients.
pub struct Notes<'a> {
    hospital: &'a Hospital,
    chinese: Templates,
    english: Templates,
}

impl<'a> Notes<'a> {
    /// Of the patients of this hospital.
    pub fn new(hospital: &'a Hospital) -> Self {
        Notes {
            hospital,
            chinese: Templates::read(include_str!("templates/write_zh.txt")),
            english: Templates::read(include_str!("templates/write_en.txt")),
        }
    }

    /// The notes that belong to the patient with this index, each with its language.
    pub fn of(&self, index: u64) -> Vec<(&'static str, Example)> {
        let mut dice = Dice::new(self.hospital.seed() ^ 0x6e6f_7465, index);
        let patient = self.hospital.patient(index);
        let mut notes =
            vec![("zh", self.chinese.note(&mut Chinese::of(&patient, self.hospital), &mut dice))];
        if index.is_multiple_of(3) {
            notes.push(("en", self.english.note(&mut English::met(&mut dice), &mut dice)));
        }
        notes
    }
}

/// The material for lessons: templates, and common words.
#[derive(Clone, Copy, Debug)]
pub struct Textbook<'a> {
    /// Templates of notes in Chinese and English, and of Chinese texts about anything else: news,
    /// careers, talk. Names stand there between other words than in notes.
    pub templates: [&'a str; 3],
    /// Words that name nobody, for each of them.
    pub words: [&'a str; 3],
}

/// Labelled texts to learn from: `count` of each Chinese sort, and twice as many in English. Pure:
/// the same count gives the same texts.
pub fn lessons(book: Textbook<'_>, count: u64) -> Vec<Example> {
    let hospitals: Vec<Hospital> = (0..40).map(|seed| Hospital::new(7_000 + seed)).collect();
    let read = |at: usize| Templates::read(book.templates[at]).with_words(book.words[at]);
    let (chinese, english, general) = (read(0), read(1), read(2));
    let mut lessons = Vec::new();
    for index in 0..count {
        let mut dice = Dice::new(0x6c65_7373_6f6e, index);
        let hospital = &hospitals[index as usize % hospitals.len()];
        lessons.push(chinese.lines(&mut Chinese::invented(hospital, &mut dice), &mut dice));
        // English is one of three sorts, and should not be a third of what is learnt.
        for _ in 0..2 {
            lessons.push(english.lines(&mut English::invented(&mut dice), &mut dice));
        }
        lessons.push(general.lines(&mut Chinese::invented(hospital, &mut dice), &mut dice));
    }
    lessons
}

/// Each line of the templates of Chinese notes as a lesson, with other patients in each `round`.
pub fn note_lessons(templates: &str, round: u64) -> Vec<Example> {
    let hospital = Hospital::new(7_000);
    Templates::read(templates).each_line(round, |dice| Chinese::invented(&hospital, dice))
}

fn capital(word: &str) -> String {
    let mut chars = word.chars();
    chars.next().map_or_else(String::new, |first| first.to_uppercase().chain(chars).collect())
}

/// One of the words of a list that are apart by spaces.
fn word(list: &'static str, dice: &mut Dice) -> &'static str {
    let count = list.split_ascii_whitespace().count() as u32;
    let at = dice.below(count.max(1)) as usize;
    list.split_ascii_whitespace().nth(at).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use medveil_notes::Cleaner;
    use medveil_notes::score::Score;

    use super::*;

    #[test]
    fn every_gap_of_every_template_is_filled() {
        let hospital = Hospital::new(1);
        let notes = Notes::new(&hospital);
        let templates = [
            include_str!("templates/learn_zh.txt"),
            include_str!("templates/learn_en.txt"),
            include_str!("templates/learn_general_zh.txt"),
        ];
        let [chinese, english] = medveil_notes::COMMON_WORDS;
        let words = [chinese, english, chinese];
        let learnt = lessons(Textbook { templates, words }, 800);
        let written = (0..300).flat_map(|index| notes.of(index)).map(|(_, example)| example);
        let clinical = clinical_lessons(
            include_str!("templates/learn_clinical_zh.txt"),
            include_str!("templates/learn_clinical_en.txt"),
            100,
        );
        for example in written.chain(learnt).chain(clinical) {
            assert!(!example.text.contains(['{', '}']), "{}", example.text);
            assert!(example.spans.iter().all(|span| span.start < span.end), "{}", example.text);
        }
    }

    #[test]
    fn a_patients_note_has_what_the_record_says() {
        let hospital = Hospital::new(2);
        let notes = Notes::new(&hospital);
        let mut phones = 0;
        for index in 0..200 {
            let patient = hospital.patient(index);
            let (_, note) = &notes.of(index)[0];
            let said = |kind, value: &str| {
                note.spans
                    .iter()
                    .any(|span| span.kind == kind && &note.text[span.start..span.end] == value)
            };
            phones += u32::from(said(Kind::Phone, &patient.phone.to_string()));
        }
        assert!(phones > 20, "{phones}");
    }

    #[test]
    fn what_the_record_says_is_found_in_every_note() {
        let hospital = Hospital::new(3);
        let notes = Notes::new(&hospital);
        let notes: Vec<Example> =
            (0..400).flat_map(|index| notes.of(index)).map(|(_, note)| note).collect();
        let own = Score::of(&Cleaner::default(), &notes).own;
        assert!(own.labelled > 700, "{own:?}");
        assert_eq!(own.with_record, own.labelled);
    }
}
