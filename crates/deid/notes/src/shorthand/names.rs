//! People and hospitals that an English note names by a word or two, without a title or a type.

use medveil_identifiers::affix;

use crate::cues::{Outline, Phrase, cues, leading, splits_word};
use crate::facts::clause;
use crate::facts::quantities::last_word;
use crate::informal::english::{is_generic, names_thing};
use crate::terms::{self, ANY_NAME, DRUG, EVERYDAY, FUNCTION, GIVEN, MEDICAL, PLACE, SURNAME};
use crate::token::Token;
use crate::{Finding, Kind, spelling};

cues!(CONTACT_LEAD, CONTACT_TAIL, SITE_LEAD, SITE_TAIL, SITE_NAME, DOUBTFUL_SITE, NOT_SITE);
cues!(CLINICAL_TERM, DATED_EVENT, SITE_LINK, SITE_TOPIC);

/// The endings of names such as Lakeview.
const TOPONYMS: [&str; 10] =
    ["side", "view", "wood", "field", "dale", "brook", "crest", "mont", "haven", "gate"];

const PERSON: terms::Classes = terms::ROLE | terms::RELATIVE;

pub(super) fn find(outline: &Outline<'_>) -> impl Iterator<Item = Finding> {
    let text = outline.text;
    let words = outline
        .tokens
        .iter()
        .filter(|it| it.first.is_ascii_uppercase() | (it.hash == Token::MIXED));
    let capitals =
        words.flat_map(Token::starts).filter(|at| text.as_bytes()[*at].is_ascii_uppercase());
    capitals.filter(|at| !splits_word(text, *at)).filter_map(|at| {
        let letters = leading(&text[at..], 24, |c| c.is_ascii_alphabetic() || c == '\'');
        let word = Phrase::new(text, at..at + letters.len());
        let is_contraction =
            letters.split_once('\'').is_some_and(|(stem, _)| terms::english(stem) & FUNCTION != 0);
        if letters.len() < 3 || is_contraction || word.after().starts_with(char::is_alphanumeric) {
            return None;
        }
        let person = || is_person(word).then(|| word.finding(Kind::PersonName));
        hospital(word).map(|name| name.finding(Kind::Institution)).or_else(person)
    })
}

/// `per Stone`, `Lindqvist aware`, `Rose (daughter)`.
fn is_person(word: Phrase<'_>) -> bool {
    let classes = terms::english(word.as_str());
    let is_listed =
        classes & (GIVEN | SURNAME) != 0 || classes & ANY_NAME != 0 && classes & EVERYDAY == 0;
    if !is_listed && classes != 0 || !word.as_str().ends_with(char::is_lowercase) {
        return false;
    }
    let after = word.after().trim_start_matches(' ');
    let role = [" (", ", his ", ", her "].iter().find_map(|lead| word.after().strip_prefix(lead));
    let role = leading(role.unwrap_or_default(), 16, char::is_alphabetic);
    // The second of `met with Ann and Dawn`.
    let first = word.label().strip_suffix(" and");
    let label =
        first.map_or(word.label(), |it| it.trim_end_matches(char::is_alphabetic).trim_end());
    let has_cue = CONTACT_LEAD.ends(label)
        || word.before().ends_with('(') && terms::english(last_word(word.label())) & PERSON != 0
        || CONTACT_TAIL.begins(after)
        || terms::english(role) & PERSON != 0;
    has_cue && !is_ordinary(word) && (is_listed || !spelling::resembles_term(word.as_str()))
}

/// The hospital whose name begins with this word.
fn hospital(word: Phrase<'_>) -> Option<Phrase<'_>> {
    if let Some(rest) = SITE_NAME.strip_prefix(&word.text[word.start..]) {
        return Some(word.followed_by(rest)).filter(|name| !names_thing(*name));
    }
    let second = word.after().strip_prefix(' ').filter(|rest| !SITE_TAIL.begins(rest));
    let second = leading(second.unwrap_or_default(), 24, |c| c.is_ascii_alphabetic());
    let goes_on = second.starts_with(char::is_uppercase) && second.ends_with(char::is_lowercase);
    let name = if goes_on { Phrase { end: word.end + 1 + second.len(), ..word } } else { word };
    if !stands_for_site(name) || is_ordinary(word) || names_thing(name) {
        return None;
    }
    let letters = word.as_str();
    let classes = terms::english(letters);
    let is_name = if letters.contains(char::is_lowercase) {
        // Within a sentence, the capital itself makes a name of an everyday word.
        let is_marked =
            word.before().strip_suffix(' ').is_some_and(|it| it.ends_with(char::is_alphabetic))
                && !name.after().trim_start_matches(' ').starts_with(char::is_uppercase);
        letters.ends_with(char::is_lowercase)
            && !letters[1..].contains(char::is_uppercase)
            && (TOPONYMS.iter().any(|ending| letters.ends_with(ending))
                || classes & (ANY_NAME | PLACE) != 0 && classes & terms::FREQUENT == 0
                || classes == 0 && !spelling::resembles_term(letters)
                || is_marked && (classes & MEDICAL == 0 || classes & ANY_NAME != 0))
    } else {
        // University, hospital, medical centre.
        let has_initial =
            letters.starts_with('U') || letters.ends_with(['H', 'U']) || letters.ends_with("MC");
        letters.len() <= 5 && has_initial && classes & EVERYDAY == 0
    };
    (is_name || DOUBTFUL_SITE.contains(letters) && !word.label().ends_with("with")).then_some(name)
}

/// Whether a name stands where a place of care does: `took him to`, `MRI (`, or before `surgeon`.
fn stands_for_site(name: Phrase<'_>) -> bool {
    let label = affix::trim_end(name.label(), " the");
    SITE_LEAD.ends(label)
        || SITE_TAIL.begins(name.after().trim_start_matches(' '))
        || name.before().ends_with('(')
            && name.after().starts_with([')', ','])
            && DATED_EVENT.ends(label)
        || SITE_LINK.ends(label) && SITE_TOPIC.find(clause(name)[0]).is_some()
}

/// Whether a word names a role, a service, a drug or the like.
fn is_ordinary(word: Phrase<'_>) -> bool {
    const CLASSES: terms::Classes = FUNCTION | DRUG | PERSON | terms::TITLE | terms::DATED;
    let stem = affix::trim_end(word.as_str(), "'s");
    terms::english(stem) & CLASSES != 0
        || is_generic(stem)
        || stem.ends_with("ology")
        || NOT_SITE.contains(stem)
        || CLINICAL_TERM.contains(stem)
        || names_thing(word)
}
