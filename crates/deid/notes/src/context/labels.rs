//! Short labels, such as code descriptions and answer options.

use medveil_identifiers::kind::Kind;

use super::{At, Context};
use crate::Scope;
use crate::lexicon::{self, Sense};
use crate::terms::{
    ANY_NAME, DEGREE, EVERYDAY, FREQUENT, FUNCTION, GIVEN, MEDICAL, PLACE, SURNAME, TITLE,
};
use crate::token::Sort;

/// Whether a label clearly names a person or, failing that, a hospital.
///
/// A label that many patients share is usually vocabulary, so the model's guesses do not count. But
/// patients also share their doctors.
pub fn named_in_label(label: &str) -> Option<Kind> {
    if let Some((before, _)) = label.split_once("医院")
        && lexicon::listed(before).any(|word| word.sense == Sense::Place)
    {
        return Some(Kind::Institution);
    }
    if !label
        .as_bytes()
        .windows(2)
        .any(|pair| pair[0].is_ascii_uppercase() && pair[1].is_ascii_alphabetic())
    {
        return None;
    }
    let context = Context::new(label, Scope::Value);
    if context.words().any(|at| context.names_person(at)) {
        return Some(Kind::PersonName);
    }
    context.words().any(|at| context.names_hospital(at)).then_some(Kind::Institution)
}

/// Whether a label has only everyday English words, and no listed name or title: `Not available`.
pub fn is_everyday_label(label: &str) -> bool {
    let context = Context::new(label, Scope::Value);
    let is_everyday = |at| {
        context.has(at, FUNCTION)
            || context.has(at, FREQUENT) && !context.has(at, ANY_NAME | TITLE | DEGREE)
            || context.word(at) == "s"
    };
    label.is_ascii() && context.words().all(is_everyday)
}

impl Context<'_> {
    fn words(&self) -> impl Iterator<Item = At> {
        (0..self.tokens.len().cast_signed()).filter(|at| self.sort(*at) == Sort::Word)
    }

    fn names_person(&self, at: At) -> bool {
        let is_only_name =
            |at| self.is_proper(at) && !self.has(at, EVERYDAY | MEDICAL) && self.word(at).len() > 3;
        if !self.is_capitalised(at) {
            return false;
        }
        // `per Nguyen`, `Patel team`
        if self.has(at, GIVEN | SURNAME)
            && !self.has(at, FREQUENT | PLACE)
            && self.word(at).len() > 3
            && (self.is(at - 1, &["per", "by"]) && self.sort(at + 1) != Sort::Word
                || self.is(at + 1, &["clinic", "team", "service"]))
        {
            return true;
        }
        let Some(mut name) = self.western_name(at).map(|name| self.span(&name)) else {
            return false;
        };
        // `Candida` and the `Jackson` of a drain are given names too.
        let is_given = |at: At| {
            self.has(at, GIVEN)
                && self.word(at).len() > 2
                && !self.has(at, FREQUENT)
                && (!self.has(at, MEDICAL | PLACE) || self.word(at - 1) == ",")
        };
        // In labels, `MR` is a scan and `PA` a view.
        let has_cue = self.is_name_field(at)
            || self.is_titled(at) && !self.is_upper(at - 1)
            || name.len() > 1 && self.is(self.skip(name.end, &[","]), &["md", "rn", "np"]);
        has_cue && name.clone().any(|at| self.is_proper(at))
            || name.clone().any(is_given) && name.any(|at| is_only_name(at) && !self.has(at, GIVEN))
    }

    /// `Long Term Care Hospital` is a kind of place, and names none.
    fn names_hospital(&self, at: At) -> bool {
        const PATRONS: [&str; 6] = ["st", "saint", "mount", "mercy", "memorial", "methodist"];
        const BUILDINGS: [&str; 5] = ["hospital", "clinic", "center", "centre", "infirmary"];
        let is_own =
            self.is(at, &PATRONS) || self.has(at, ANY_NAME | PLACE) && !self.has(at, FREQUENT);
        is_own
            && self.organisation(at).is_some_and(|found| {
                let last = self.span(&found).end - 1;
                self.is(last, &BUILDINGS)
                    || self.word(last) == "s" && self.sort(last + 1) == Sort::Line
            })
    }
}
