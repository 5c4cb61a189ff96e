//! Lessons from prose: Chinese sentences that make sense, with their names labelled.
//!
//! A language model wrote and labelled the files in `prose/`, a passage a line. `{who=张建国}` is a
//! Chinese name and `{foreign=史密斯}` a foreign one; lessons often have others in their place.
//! `{called=小李}` is any other way to name somebody, `{place=…}` a place and `{body=…}` an
//! organisation. Other gaps are those of [templates](super::template).

use std::collections::BTreeSet;
use std::io;
use std::path::Path;

use medveil_identifiers::kind::Kind;
use medveil_notes::corpus::{Example, Writer};

use super::Scene;
use super::chinese::Chinese;
use super::people::{foreigner, invented_name, likely_name};
use super::template::Templates;
use crate::dice::Dice;
use crate::hospital::Hospital;

/// The files of a folder of prose, in the order of their names. They are not in the program.
///
/// # Errors
/// The folder or a file cannot be read.
pub fn prose(folder: &Path) -> io::Result<String> {
    let files = std::fs::read_dir(folder)?.map(|file| Ok(file?.path()));
    let files = files.collect::<io::Result<BTreeSet<_>>>()?;
    files.iter().map(|file| Ok(std::fs::read_to_string(file)? + "\n")).collect()
}

/// Each line of some prose as a lesson. Each `round` has other names. Pure: a line has the same
/// lesson in a round, whatever the other lines are.
pub fn prose_lessons(prose: &str, round: u64) -> Vec<Example> {
    let hospital = Hospital::new(7_000);
    Templates::read(prose).each_line(round, |dice| Prose(Chinese::invented(&hospital, dice)))
}

struct Prose<'a>(Chinese<'a>);

impl Scene for Prose<'_> {
    fn fill(&mut self, gap: &str, dice: &mut Dice, out: &mut Writer) -> bool {
        let Some((label, words)) = gap.split_once('=') else { return self.0.fill(gap, dice, out) };
        match label {
            "who" if dice.chance(350) => out.labelled(Kind::PersonName, &likely_name(dice)),
            "who" if dice.chance(200) => out.labelled(Kind::PersonName, &invented_name(dice)),
            "foreign" if dice.chance(250) => out.labelled(Kind::PersonName, &foreigner(dice)),
            "who" | "foreign" | "called" => out.labelled(Kind::PersonName, words),
            "place" => out.labelled(Kind::Geography, words),
            "body" => out.labelled(Kind::Institution, words),
            _ => return false,
        }
        true
    }

    fn record(&self) -> Vec<(Kind, String)> {
        Vec::new()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_change_between_rounds_and_places_stay() {
        let prose = "# 题目\n{who=张建国}在{place=杭州}见了{called=小李}。";
        let lessons: Vec<Example> = (0..20).flat_map(|round| prose_lessons(prose, round)).collect();
        assert!(
            lessons.iter().all(|it| it.text.ends_with("在杭州见了小李。") && it.spans.len() == 3)
        );
        let kept = lessons.iter().filter(|it| it.text.starts_with("张建国")).count();
        assert!((3..18).contains(&kept), "{kept}");
    }

    #[test]
    fn every_label_of_the_prose_is_known_and_closed() {
        let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/notes/prose");
        let lessons = prose_lessons(&prose(&folder).unwrap(), 0);
        assert!(lessons.len() > 5_000);
        for lesson in lessons {
            assert!(!lesson.text.contains(['{', '}']), "{}", lesson.text);
            assert!(lesson.spans.iter().all(|span| span.start < span.end), "{}", lesson.text);
        }
    }
}
