//! Templates of notes: a heading that begins with `#`, then its lines. `{name}` is a gap, `[a|b]` a
//! choice, `\n` a line break inside a line.

use medveil_notes::corpus::{Example, Writer};

use super::{Scene, capital};
use crate::dice::Dice;

/// Templates by heading.
pub(super) struct Templates {
    notes: Vec<Vec<String>>,
    /// Common words, for lessons.
    words: Vec<String>,
}

impl Templates {
    pub(super) fn read(text: &str) -> Templates {
        let mut notes: Vec<Vec<String>> = Vec::new();
        for line in text.lines().filter(|line| !line.trim().is_empty()) {
            match notes.last_mut() {
                Some(note) if !line.starts_with('#') => note.push(line.replace("\\n", "\n")),
                _ => notes.push(Vec::new()),
            }
        }
        notes.retain(|note| !note.is_empty());
        Templates { notes, words: Vec::new() }
    }

    /// With words that stand anywhere, so that they are not taken for names.
    pub(super) fn with_words(self, words: &str) -> Templates {
        Templates { words: words.split_whitespace().map(str::to_owned).collect(), ..self }
    }

    /// A few common words in a row, as no sentence has them.
    fn babble(&self, most: i32, dice: &mut Dice, out: &mut Writer) {
        // Headlines Have Capitals Everywhere.
        let headline = dice.chance(120);
        for at in 0..dice.between(1, most) {
            let word = self.words[dice.below(self.words.len() as u32) as usize].as_str();
            if !word.is_ascii() {
                out.plain(word);
                continue;
            }
            let blank = out.text().ends_with(|c: char| !c.is_whitespace());
            out.plain(if blank { " " } else { "" });
            match headline || at == 0 && dice.chance(400) || dice.chance(60) {
                true => out.plain(&capital(word)),
                false => out.plain(word),
            }
        }
    }

    /// A whole note: the lines of one heading in their order, a few of them left out.
    pub(super) fn note(&self, scene: &mut dyn Scene, dice: &mut Dice) -> Example {
        let mut out = Writer::default();
        let lines = &self.notes[dice.below(self.notes.len() as u32) as usize];
        for line in lines {
            if !out.text().is_empty() {
                if dice.chance(150) {
                    continue;
                }
                out.plain("\n");
            }
            self.fill(line, scene, dice, &mut out);
        }
        Example { record: scene.record(), ..out.finish() }
    }

    /// A few lines of any headings, as lessons: what stands next to what should not be learnt by
    /// heart.
    pub(super) fn lines(&self, scene: &mut dyn Scene, dice: &mut Dice) -> Example {
        let mut out = Writer::default();
        let count = self.notes.iter().map(Vec::len).sum::<usize>() as u32;
        for at in 0..dice.between(1, 4) {
            let chosen = dice.below(count.max(1)) as usize;
            let Some(line) = self.notes.iter().flatten().nth(chosen) else { continue };
            if at > 0 && !out.text().is_empty() {
                out.plain(["\n", "\n", " ", ""][dice.below(4) as usize]);
            }
            if !self.words.is_empty() && dice.chance(200) {
                self.babble(9, dice, &mut out);
                out.plain([".", "。", ",", ""][dice.below(4) as usize]);
            }
            self.fill(line, scene, dice, &mut out);
        }
        out.finish()
    }

    /// Each line by itself, with a scene and dice of its own.
    pub(super) fn each_line<S: Scene>(
        &self,
        round: u64,
        scene: impl Fn(&mut Dice) -> S,
    ) -> Vec<Example> {
        let filled = |line: &String| {
            let seed = line.bytes().fold(0_u64, |sum, it| sum.wrapping_mul(257) ^ u64::from(it));
            let (mut dice, mut out) = (Dice::new(seed, round), Writer::default());
            self.fill(line, &mut scene(&mut dice), &mut dice, &mut out);
            out.finish()
        };
        self.notes.iter().flatten().map(filled).collect()
    }

    fn fill(&self, line: &str, scene: &mut dyn Scene, dice: &mut Dice, out: &mut Writer) {
        let mut rest = line;
        while let Some(at) = rest.find(['{', '[']) {
            out.plain(&rest[..at]);
            let close = if rest[at..].starts_with('{') { '}' } else { ']' };
            let end = rest[at..].find(close).map_or(rest.len(), |end| at + end);
            let inside = &rest[at + 1..end];
            if close == '}' {
                assert!(
                    scene.fill(inside, dice, out),
                    "a template has a gap `{inside}` that nothing fills"
                );
                if !self.words.is_empty() && dice.chance(80) {
                    self.babble(2, dice, out);
                }
            } else {
                let choices: Vec<&str> = inside.split('|').collect();
                out.plain(dice.pick(&choices));
            }
            rest = rest.get(end + 1..).unwrap_or_default();
        }
        out.plain(rest);
    }
}
