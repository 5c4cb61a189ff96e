//! Turns the guesses of the models into findings.

use std::collections::BTreeSet;

use medveil_identifiers::kind::Kind;
use medveil_identifiers::name::{self, is_han};

use super::Cleaner;
use crate::chinese::{begins_with_title, title_at_end, whole_name, whole_organisation};
use crate::context::Context;
use crate::finding::{Finding, Layer, merged, touches};
use crate::model::{self, Guess};
use crate::needles::Needles;
use crate::token::{Sort, Token};
use crate::{Reason, lexicon};

impl Cleaner<'_> {
    /// The third layer. The findings of the language model are returned, and not added to `found`.
    pub(super) fn guess(
        &self,
        text: &str,
        context: &Context<'_>,
        found: &mut Vec<Finding>,
        terms: &mut Vec<Finding>,
    ) -> Vec<Finding> {
        let tokens = &context.tokens[..];
        let opinion = self.language.map(|model| model.read(text));
        let has_capitals = tokens.iter().any(|token| {
            token.sort == Sort::Word && token.end > token.start + 1 && token.first.is_uppercase()
        });
        let is_named =
            |kind| matches!(kind, Kind::PersonName | Kind::Geography | Kind::Institution);
        let patterns =
            found.iter().filter(|found| found.layer() == Layer::Pattern && !is_named(found.kind));
        let patterns = merged(patterns.copied().collect());
        let mut names = BTreeSet::new();
        let meant =
            opinion.as_ref().map_or_else(Vec::new, |opinion| opinion.findings(self.caution));
        let meant = meant.into_iter().filter(|finding| {
            let Finding { kind, start, end, reason } = *finding;
            let (first, name) =
                (tokens.partition_point(|token| token.end <= start), &text[start..end]);
            let is_somebody =
                kind == Kind::PersonName && matches!(reason, Reason::Meaning { percent: 98.. });
            // The model takes 桥本 for a man even in the name of his disease. Only a title tells.
            let is_titled = is_somebody && begins_with_title(&text[end..]);
            if !is_titled
                && (is_protected(text, tokens, first, name, end) || context.is_vocabulary(finding))
            {
                terms.push(Finding { reason: Reason::MedicalTerm, ..*finding });
                return false;
            }
            let is_new = !patterns.iter().any(|found| found.start <= start && end <= found.end);
            if is_new && is_somebody && name.chars().count() > 1 && !lexicon::is_medicine(name) {
                names.insert(name);
            }
            is_new
        });
        let meant: Vec<Finding> = meant.collect();
        let against_staying = (i16::from(self.caution) - NEUTRAL) * STEP;
        for guess in model::guesses(text, context, &patterns, self.model, against_staying) {
            for (first, mut behind) in apart(&guess, tokens, &patterns) {
                // `Ann felt` is no full name.
                while guess.kind == Kind::PersonName
                    && has_capitals
                    && behind > first + 1
                    && is_small_word(text, &tokens[behind - 1])
                {
                    behind -= 1;
                }
                if guess.kind == Kind::Address {
                    behind = context.end_of_place(first..behind);
                }
                let pieces = &tokens[first..behind];
                let (mut start, mut end) = (pieces[0].start, pieces[pieces.len() - 1].end);
                let (piece, piece_end) = (&text[start..end], end);
                let reason = Reason::Guess { lead: guess.lead };
                let term = Finding { kind: guess.kind, start, end, reason };
                // English words have the longer lists of the context.
                if piece.contains(is_han) && is_protected(text, tokens, first, piece, end)
                    || context.is_vocabulary(&term)
                {
                    terms.push(Finding { reason: Reason::MedicalTerm, ..term });
                    continue;
                }
                if !is_plausible(guess.kind, pieces, text, has_capitals) {
                    continue;
                }
                if guess.kind == Kind::Institution {
                    (start, end) = whole_organisation(text, start, end);
                }
                if guess.kind == Kind::PersonName {
                    let Some(whole) = whole_name(text, start, end) else { continue };
                    let title = title_at_end(text, start, whole);
                    end = title.as_ref().map_or(whole, |title| title.start);
                    if opinion
                        .as_ref()
                        .is_some_and(|opinion| opinion.rejects_name(start..end, self.caution))
                    {
                        continue;
                    }
                    if (pieces.len() > 1 || whole > piece_end) && guess.lead > 0 {
                        // A surname alone is a name elsewhere only with its title.
                        let alone = name::chinese_surname(&text[start..]) == Some(end - start);
                        names.insert(
                            &text[start..title.filter(|_| alone).map_or(end, |title| title.end)],
                        );
                    }
                }
                found.push(Finding { kind: guess.kind, start, end, reason });
            }
        }
        find_again(text, names, found);
        meant
    }
}

/// A name that was found once is a name wherever the same words occur.
fn find_again(text: &str, mut names: BTreeSet<&str>, found: &mut Vec<Finding>) {
    names.retain(|name| !name.contains('\n'));
    if names.is_empty() {
        return;
    }
    let mut hits = Needles::new(names.into_iter().collect()).matches(text);
    // The longest match wins: 张伟明 is not 张伟.
    hits.sort_unstable_by_key(|(_, hit)| (hit.start, std::cmp::Reverse(hit.end)));
    let mut covered = 0;
    for (_, hit) in hits {
        if hit.start < covered {
            continue;
        }
        covered = hit.end;
        let title = title_at_end(text, hit.start, hit.end);
        let (start, end) = (hit.start, title.map_or(hit.end, |title| title.start));
        let letter = |c: Option<char>| c.is_some_and(|c| c.is_alphanumeric() && !is_han(c));
        let cut = !text[start..].starts_with(is_han)
            && (letter(text[..start].chars().next_back()) || letter(text[end..].chars().next()));
        if !cut {
            found.push(Finding { kind: Kind::PersonName, start, end, reason: Reason::Repeated });
        }
    }
}

/// The caution with which a model decides as it has learnt to.
const NEUTRAL: i16 = 8;
/// The weight of each further step of caution against a word that would stay.
const STEP: i16 = 4;

/// Whether a guess is a word of medicine: 霍奇金, Foley. A title before it makes a person of it.
/// So is a part of one: 贝赫 in 贝赫切特征.
fn is_protected(text: &str, tokens: &[Token], first: usize, piece: &str, end: usize) -> bool {
    let before =
        |by: usize| first.checked_sub(by).map(|at| &text[tokens[at].start..tokens[at].end]);
    let titled = || {
        before(1).is_some_and(name::is_title)
            || before(1) == Some(".") && before(2).is_some_and(name::is_title)
    };
    let from = text[..end - piece.len()].char_indices().rev().take(3).map(|(at, _)| at);
    let part = || {
        piece.starts_with(is_han)
            && from
                .take_while(|at| text[*at..].starts_with(is_han))
                .chain([end - piece.len()])
                .any(|at| lexicon::medicine_at(&text[at..]) > end - at)
    };
    (lexicon::is_medicine(piece) || part()) && !titled()
}

/// The parts of a guess, as ranges of tokens: a name ends where a number or an address on the net
/// begins, and marks at its ends are none of it.
fn apart(guess: &Guess, tokens: &[Token], patterns: &[Finding]) -> Vec<(usize, usize)> {
    let named = matches!(guess.kind, Kind::PersonName | Kind::Geography | Kind::Institution);
    let inside = |token: &Token| named && touches(patterns, token.start, token.end);
    let is_mark = |token: &Token| matches!(token.sort, Sort::Mark | Sort::Line);
    let (mut parts, mut at) = (Vec::new(), guess.tokens.0);
    for part in tokens[guess.tokens.0..guess.tokens.1].split(inside) {
        let first = part.iter().position(|token| !is_mark(token));
        let last = part.iter().rposition(|token| !is_mark(token));
        parts.extend(first.zip(last).map(|(first, last)| (at + first, at + last + 1)));
        at += part.len() + 1;
    }
    parts
}

/// Whether a token is a word without a capital letter, and no name that is well known.
fn is_small_word(text: &str, token: &Token) -> bool {
    let word = &text[token.start..token.end];
    let is_known = name::is_given_name(word) || name::is_western_surname(word);
    token.sort == Sort::Word && word.starts_with(char::is_lowercase) && !is_known
}

/// Whether a guess can be what it is taken for.
fn is_plausible(kind: Kind, pieces: &[Token], text: &str, has_capitals: bool) -> bool {
    let of = |token: &Token| &text[token.start..token.end];
    let letters = || pieces.iter().filter(|token| !matches!(token.sort, Sort::Mark | Sort::Line));
    match kind {
        _ if letters().next().is_none() => false,
        // A number has digits, and is longer than a dose.
        Kind::UniqueId => {
            letters().any(|token| token.sort == Sort::Digits)
                && letters().map(|token| token.end - token.start).sum::<usize>() >= 4
        }
        // 28 章 is nobody.
        Kind::PersonName
            if pieces.iter().any(|token| token.sort == Sort::Digits)
                && (text[pieces[0].start..].starts_with(|c: char| c.is_numeric())
                    || pieces.iter().any(|token| token.sort == Sort::Han)) =>
        {
            false
        }
        // In a text with capitals, names have them too, except for some well-known names.
        Kind::PersonName | Kind::Geography | Kind::Institution if has_capitals => {
            letters().any(|token| {
                let word = of(token);
                token.sort != Sort::Word
                    || !word.starts_with(char::is_lowercase)
                    || !lexicon::is_common(word)
                        && (name::is_given_name(word) || name::is_western_surname(word))
            })
        }
        _ => true,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::token::tokens;

    #[test]
    fn parts_of_words_of_medicine_are_no_names() {
        let text = "贝赫切特征阴性";
        assert!(is_protected(text, &tokens(text), 0, "贝赫", 6));
        assert!(!is_protected("贝赫来了", &tokens("贝赫来了"), 0, "贝赫", 6));
    }
}
