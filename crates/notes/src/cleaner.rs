//! The three layers together.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::ops::Range;

use medveil_identifiers::kind::Kind;
use medveil_identifiers::kind_set::KindSet;
use medveil_identifiers::name::{self, is_han};
use medveil_identifiers::{Span, find_spans};
use serde::Serialize;

use crate::context::{Context, with_year};
use crate::known::{self, Known, Squeezed};
use crate::language::{EnglishModel, LanguageModel};
use crate::lexicon::{self, Sense};
use crate::markup;
use crate::model::{self, Guess, Model};
use crate::needles::Needles;
use crate::plain::Plain;
use crate::reason::Reason;
use crate::stand_in::StandIns;
use crate::token::{Sort, Token, tokens};

/// The method that found an identifier.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Layer {
    /// It stands in the patient's record, or in the list of the staff.
    Record,
    /// It has the form of an identifier, with its check digit or the words before it.
    Pattern,
    /// The model takes it for one, by what stands around it.
    Model,
}

impl Layer {
    /// Every layer, in their order.
    pub const ALL: [Layer; 3] = [Layer::Record, Layer::Pattern, Layer::Model];

    /// Its name in reports.
    pub fn name(self) -> &'static str {
        match self {
            Layer::Record => "record",
            Layer::Pattern => "pattern",
            Layer::Model => "model",
        }
    }
}

/// A piece of a text that identifies somebody.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Finding {
    /// The kind of identifier.
    pub kind: Kind,
    /// Its first byte.
    pub start: usize,
    /// The byte behind its last one. Both lie on character boundaries.
    pub end: usize,
    /// Why it was found.
    pub reason: Reason,
}

impl Finding {
    /// The layer that found it.
    pub fn layer(&self) -> Layer {
        self.reason.layer()
    }
}

/// Finds and replaces what identifies people in texts.
#[derive(Clone, Copy, Debug)]
pub struct Cleaner<'a> {
    model: &'a Model,
    language: Option<&'a LanguageModel>,
    english: Option<&'a EnglishModel>,
    caution: u8,
    kept: KindSet,
}

impl Default for Cleaner<'_> {
    fn default() -> Self {
        Cleaner::new(Model::built_in(), Cleaner::CAUTION)
    }
}

impl<'a> Cleaner<'a> {
    /// The caution that plans have unless they say otherwise.
    pub const CAUTION: u8 = 10;

    /// A cleaner that takes doubtful words out the more readily, the higher `caution` is: from 0 to
    /// 100.
    pub fn new(model: &'a Model, caution: u8) -> Self {
        Cleaner {
            model,
            language: None,
            english: None,
            caution: caution.min(100),
            kept: KindSet::EMPTY,
        }
    }

    /// Asks a language model too about Chinese lines, if one is given.
    pub fn with_language_model(self, language: Option<&'a LanguageModel>) -> Self {
        Cleaner { language, ..self }
    }

    /// Asks a token classifier too about all other lines, if one is given.
    pub fn with_english_model(self, english: Option<&'a EnglishModel>) -> Self {
        Cleaner { english, ..self }
    }

    /// Leaves what is of these kinds where it stands.
    pub fn except_kinds(self, kinds: &[Kind]) -> Self {
        Cleaner { kept: KindSet::of(kinds), ..self }
    }

    /// Finds the identifiers of people in a text, in order and without overlap.
    pub fn find(&self, text: &str, known: &[&Known]) -> Vec<Finding> {
        self.decide(text, known, &mut Vec::new())
    }

    /// As [`find`](Self::find). `terms` is empty, and gets the guesses that stay as medical terms.
    fn decide(&self, text: &str, known: &[&Known], terms: &mut Vec<Finding>) -> Vec<Finding> {
        let mut found = self.built_in(text, known, terms);
        let mut sites = known.iter().filter_map(|known| known.rules.as_deref()).peekable();
        if self.english.is_none() && sites.peek().is_none() {
            return found;
        }
        if let Some(model) = self.english {
            let context = Context::new(text);
            found.extend(model.find(text, self.caution).into_iter().filter(|finding| {
                let word = text[finding.start..finding.end].to_lowercase();
                match finding.kind {
                    // Telling Hope from hope is what the classifier is for.
                    Kind::PersonName if lexicon::is_common(&word) => !lexicon::is_medicine(&word),
                    Kind::PersonName | Kind::Geography | Kind::Institution => {
                        !context.is_vocabulary(finding)
                    }
                    _ => true,
                }
            }));
        }
        sites.for_each(|site| site.apply(text, known, &mut found, terms));
        // A word to keep never shields a known person.
        found.extend(find_known(text, known));
        found.retain(|finding| !self.kept.contains(finding.kind));
        merged(found)
    }

    /// The findings without the English model and the rules of the site.
    fn built_in(&self, text: &str, known: &[&Known], terms: &mut Vec<Finding>) -> Vec<Finding> {
        let Some(plain) = Plain::of(text) else { return self.in_plain(text, known, terms) };
        let mut found = self.in_plain(&plain.text, known, terms);
        for finding in found.iter_mut().chain(terms) {
            let Range { start, end } = plain.original(finding.start..finding.end);
            (finding.start, finding.end) = (start, end);
        }
        // A known value may itself have invisible characters, or be set apart only by them.
        found.extend(find_known(text, known).into_iter().filter(|it| !self.kept.contains(it.kind)));
        merged(found)
    }

    fn in_plain(&self, text: &str, known: &[&Known], terms: &mut Vec<Finding>) -> Vec<Finding> {
        let mut found = find_known(text, known);
        let context = self.has_rules().then(|| Context::new(text));
        let context = context.as_ref();
        let (names, others): (Vec<_>, Vec<_>) = find_spans(text)
            .filter(|span| span.kind != Kind::Geography)
            .filter(|span| context.is_none_or(|context| !context.is_false_telephone(span)))
            .partition(|span| span.kind == Kind::PersonName);
        let of = |span: &Span, start| Finding {
            kind: span.kind,
            start,
            end: span.end,
            reason: Reason::of_pattern(span.kind, &text[span.start..span.end]),
        };
        found.extend(others.iter().map(|span| match span.kind {
            Kind::Phone => of(span, with_country(text, span.start)),
            _ => of(span, span.start),
        }));
        if let Some(context) = context {
            // A pattern knows the kind better, and the time of day that belongs to a date.
            let is_new = |new: &Finding| {
                let at = others.partition_point(|span| span.end < new.end);
                others.get(at).is_none_or(|span| span.start > new.start)
            };
            found.extend(context.findings().into_iter().filter(is_new));
        }
        let meant = self.guess(text, context, &mut found, terms);
        found.extend(in_name_fields(text));
        if let Some(context) = context {
            context.complete_places(&mut found);
            context.complete_names(&mut found);
            found.extend(self.across_line_breaks(context, text));
        }
        let taken = context.map(|_| merged(found.clone())).unwrap_or_default();
        found.retain(|finding| !self.kept.contains(finding.kind));
        let mut found = merged(found);
        if !self.kept.contains(Kind::PersonName) {
            // The model knows better where a name ends, but does not find each. Where only the end
            // of a name is known, as of a relative, the rest of it belongs to it.
            let missed = names.iter().filter(|span| !touches(&found, span.start, span.start + 1));
            let missed = missed.filter(|span| !cuts_word(text, span.start));
            let mut missed: Vec<Finding> = missed.map(|span| of(span, span.start)).collect();
            if let Some(context) = context {
                missed.extend(
                    context.listed_names().filter(|name| !touches(&taken, name.start, name.end)),
                );
                missed.retain(|name| !context.is_vocabulary(name));
            }
            found.extend(missed);
        }
        found.extend(meant.into_iter().filter(|finding| !self.kept.contains(finding.kind)));
        merged(found)
    }

    /// Whether the rules of [`Context`] apply. Model 1 was released without them.
    fn has_rules(&self) -> bool {
        self.model.version() > 1
    }

    /// What a line break cuts in two, in Chinese text that is wrapped at a fixed width.
    fn across_line_breaks(&self, context: &Context<'_>, text: &str) -> Vec<Finding> {
        /// The tokens that are read on each side. A shorter line was not wrapped.
        const WIDTH: usize = 16;
        let (mut found, mut above) = (Vec::new(), &[][..]);
        for line in context.tokens.split(|token| token.sort == Sort::Line) {
            let tail = std::mem::replace(&mut above, line).last_chunk::<WIDTH>();
            let head = line.first().zip(line.iter().take(WIDTH).next_back());
            let Some(([first, .., left], (right, last))) = tail.zip(head) else { continue };
            let (before, after) = (&text[first.start..left.end], &text[right.start..last.end]);
            if left.sort != right.sort || left.sort == Sort::Mark || !before.contains(is_han) {
                continue;
            }
            let cleaner = self.with_language_model(None);
            for cut in cleaner.in_plain(&[before, after].concat(), &[], &mut Vec::new()) {
                if cut.start < before.len() && before.len() < cut.end && cut.kind != Kind::UniqueId
                {
                    let end = right.start + cut.end - before.len();
                    found.push(Finding { start: first.start + cut.start, end, ..cut });
                }
            }
        }
        found
    }

    /// Appends the text with a stand-in for each piece that identifies somebody, and gives what
    /// these were. The tags of XHTML, in which FHIR has its narratives, stay as they are.
    pub fn clean(
        &self,
        text: &str,
        known: &[&Known],
        stand_ins: &dyn StandIns,
        out: &mut String,
    ) -> Vec<Finding> {
        self.replace(&markup::with_letters(text), known, stand_ins, out).0
    }

    /// Cleans a text whose references to letters are resolved. Returns what was removed, and the
    /// guesses that stay as medical terms.
    pub(crate) fn replace(
        &self,
        text: &str,
        known: &[&Known],
        stand_ins: &dyn StandIns,
        out: &mut String,
    ) -> (Vec<Finding>, Vec<Finding>) {
        let mut terms = Vec::new();
        let found = match markup::hidden(text) {
            Some(plain) => markup::outside(text, self.decide(&plain, known, &mut terms)),
            None => self.decide(text, known, &mut terms),
        };
        terms.retain(|term| !touches(&found, term.start, term.end));
        let chinese = text.chars().any(is_han);
        let (mut at, mut previous) = (0, Cow::Borrowed(""));
        for finding in &found {
            let (between, piece) = (&text[at..finding.start], &text[finding.start..finding.end]);
            out.push_str(between);
            let is_date = self.has_rules() && finding.kind == Kind::EventDate;
            let dated = is_date.then(|| with_year(&previous, between, piece)).flatten();
            previous = dated.map_or(piece.into(), Cow::Owned);
            let start = out.len();
            stand_ins.write(finding.kind, &previous, chinese, out);
            if self.has_rules() && !out[start..].contains(LAYOUT) {
                out.extend(piece.matches(LAYOUT));
            }
            at = finding.end;
        }
        out.push_str(&text[at..]);
        (found, terms)
    }

    /// The third layer. The findings of the language model are returned, and not added to `found`.
    fn guess(
        &self,
        text: &str,
        context: Option<&Context<'_>>,
        found: &mut Vec<Finding>,
        terms: &mut Vec<Finding>,
    ) -> Vec<Finding> {
        let opinion = self.language.map(|model| model.read(text));
        let tokens =
            context.map_or_else(|| tokens(text).into(), |context| Cow::from(&context.tokens));
        let is_vocabulary =
            |guess: &Finding| context.is_some_and(|context| context.is_vocabulary(guess));
        let has_capitals = tokens.iter().any(|token| {
            token.sort == Sort::Word
                && token.end > token.start + 1
                && text[token.start..].starts_with(char::is_uppercase)
        });
        let is_named =
            |kind| matches!(kind, Kind::PersonName | Kind::Geography | Kind::Institution);
        let patterns =
            found.iter().filter(|found| found.layer() == Layer::Pattern && !is_named(found.kind));
        let mut patterns: Vec<Finding> = patterns.copied().collect();
        if context.is_some() {
            patterns = merged(patterns);
        }
        let mut names = BTreeSet::new();
        let meant = opinion.as_ref().map_or_else(Vec::new, |it| it.findings(self.caution));
        let meant = meant.into_iter().filter(|finding| {
            let Finding { kind, start, end, reason } = *finding;
            let (first, name) = (tokens.partition_point(|it| it.end <= start), &text[start..end]);
            let is_somebody =
                kind == Kind::PersonName && matches!(reason, Reason::Meaning { percent: 98.. });
            // The model takes 桥本 for a man even in the name of his disease. Only a title tells.
            let is_titled = is_somebody && begins_with_title(&text[end..]);
            if !is_titled
                && (is_protected(text, &tokens, first, name, end) || is_vocabulary(finding))
            {
                terms.push(Finding { reason: Reason::MedicalTerm, ..*finding });
                return false;
            }
            let is_new = !patterns.iter().any(|it| it.start <= start && end <= it.end);
            if is_new && is_somebody && name.chars().count() > 1 && !lexicon::is_medicine(name) {
                names.insert(name);
            }
            is_new
        });
        let meant: Vec<Finding> = meant.collect();
        let against_staying = (i16::from(self.caution) - NEUTRAL) * STEP;
        let guesses = match context {
            Some(context) => model::guesses_near_candidates(
                text,
                context,
                &patterns,
                self.model,
                against_staying,
            ),
            None => model::guesses(text, &tokens, self.model, against_staying),
        };
        for guess in guesses {
            for (first, mut behind) in apart(&guess, &tokens, &patterns) {
                // `Ann felt` is no full name.
                while guess.kind == Kind::PersonName
                    && has_capitals
                    && behind > first + 1
                    && is_small_word(text, &tokens[behind - 1])
                {
                    behind -= 1;
                }
                let pieces = &tokens[first..behind];
                let (mut start, mut end) = (pieces[0].start, pieces[pieces.len() - 1].end);
                let (piece, piece_end) = (&text[start..end], end);
                let reason = Reason::Guess { lead: guess.lead };
                let term = Finding { kind: guess.kind, start, end, reason };
                let uses_short_list = context.is_none() || piece.contains(is_han);
                if uses_short_list && is_protected(text, &tokens, first, piece, end)
                    || is_vocabulary(&term)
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
                    if opinion.as_ref().is_some_and(|it| it.rejects_name(start..end, self.caution))
                    {
                        continue;
                    }
                    if (pieces.len() > 1 || whole > piece_end) && guess.lead > 0 {
                        // A surname alone is a name elsewhere only with its title.
                        let alone = name::chinese_surname(&text[start..]) == Some(end - start);
                        names
                            .insert(&text[start..title.filter(|_| alone).map_or(end, |it| it.end)]);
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

/// The first layer.
fn find_known(text: &str, known: &[&Known]) -> Vec<Finding> {
    if known.iter().all(|known| known.is_empty()) {
        return Vec::new();
    }
    let squeezed = Squeezed::of(text);
    known.iter().flat_map(|known| known.find(&squeezed, text)).collect()
}

/// The names in the fields of a form: `姓名：安静`. There even a common word is a name.
fn in_name_fields(text: &str) -> impl Iterator<Item = Finding> + '_ {
    const FIELD: &str = "姓名";
    memchr::memmem::find_iter(text.as_bytes(), FIELD).filter_map(|at| {
        let value = text[at + FIELD.len()..].strip_prefix([':', '：'])?.trim_start_matches(' ');
        let name = value.split(|c| !is_han(c)).next()?;
        let start = text.len() - value.len();
        let end = start + name.len();
        // An empty field is followed by the next one: `姓名： 年龄：`.
        let is_name = (2..=3).contains(&name.chars().count())
            && name::chinese_surname(name).is_some()
            && !text[end..].starts_with([':', '：'])
            && title_at_end(text, start, end).is_none();
        is_name.then_some(Finding { kind: Kind::PersonName, start, end, reason: Reason::Context })
    })
}

/// Lines and cells stay apart, even if an identifier spans several.
const LAYOUT: [char; 3] = ['\r', '\n', '\t'];

/// The caution with which a model decides as it has learnt to.
const NEUTRAL: i16 = 8;
/// The weight of each further step of caution against a word that would stay.
const STEP: i16 = 4;

/// Whether a guess is a word of medicine: 霍奇金, Foley. A title before it makes a person of it.
/// So is a part of one: 贝赫 in 贝赫切特征.
fn is_protected(text: &str, tokens: &[Token], first: usize, piece: &str, end: usize) -> bool {
    let before =
        |by: usize| first.checked_sub(by).map(|at| &text[tokens[at].start..tokens[at].end]);
    let titled = before(1).is_some_and(name::is_title)
        || before(1) == Some(".") && before(2).is_some_and(name::is_title);
    let from = text[..end - piece.len()].char_indices().rev().take(3).map(|(at, _)| at);
    let part = || {
        piece.starts_with(is_han)
            && from
                .take_while(|at| text[*at..].starts_with(is_han))
                .chain([end - piece.len()])
                .any(|at| lexicon::medicine_at(&text[at..]) > end - at)
    };
    !titled && (lexicon::is_medicine(piece) || part())
}

/// Whether one of some findings, which are in order and apart, has to do with a range of bytes.
fn touches(found: &[Finding], start: usize, end: usize) -> bool {
    let at = found.partition_point(|found| found.end <= start);
    found.get(at).is_some_and(|found| found.start < end)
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

/// Where a Chinese name ends of which a guess has found the beginning: nobody is called by a
/// surname alone, unless a title follows. `None` where it stands for nobody: 周 in 上周也有.
fn whole_name(text: &str, start: usize, end: usize) -> Option<usize> {
    let Some(surname) = name::chinese_surname(&text[start..]).map(|length| start + length) else {
        let alone = text[start..end].chars().count() == 1 && text[start..].starts_with(is_han);
        return (!alone).then_some(end);
    };
    let end = end.max(surname);
    let mut given = text[surname..end].chars().count();
    if given == 0 {
        let (before, after) = (text[..start].chars().next_back(), &text[end..]);
        if after.starts_with('某') {
            return Some(end + masked(after));
        }
        let titled = begins_with_title(after);
        let apart = |c: Option<char>| c.is_none_or(|c| !c.is_alphanumeric());
        let familiar = matches!(before, Some('老' | '小' | '阿'));
        if titled || familiar || apart(before) && apart(after.chars().next()) {
            return Some(end);
        }
        if before.is_some_and(|c| lexicon::is_word(&text[start - c.len_utf8()..end])) {
            return None;
        }
    }
    let mut at = end;
    while given < 2 {
        let rest = &text[at..];
        let rare = |c: &char| given > 0 && is_han(*c) && !lexicon::is_short_word(*c);
        let next = rest.chars().next().filter(|c| name::is_given_character(*c) || rare(c));
        let goes_on = |c: &char| given == 0 || !LINKS.contains(*c) && !lexicon::begins_word(rest);
        let Some(next) = next.filter(goes_on) else { break };
        at += next.len_utf8();
        given += 1;
    }
    (given > 0).then_some(at)
}

/// Whether a text begins with a Chinese title or office.
pub(crate) fn begins_with_title(text: &str) -> bool {
    known::TITLES.iter().chain(&name::TITLES).chain(&OFFICES).any(|title| text.starts_with(title))
}

/// The title in which the guess of a Chinese name ends: 女士 in 李女士, and 小姐 if only 王小 of
/// 王小姐 was guessed. A title identifies nobody, and stays.
pub(crate) fn title_at_end(text: &str, start: usize, end: usize) -> Option<Range<usize>> {
    let surname = start + name::chinese_surname(&text[start..])?;
    // 某 is no title, but stands for the given name.
    let titles = || known::TITLES.iter().chain(&name::TITLES).filter(|title| **title != "某");
    text.get(surname..end)?.char_indices().find_map(|(at, _)| {
        let at = surname + at;
        let there = titles().filter(|title| text[at..].starts_with(**title));
        there.map(|title| at + title.len()).max().filter(|last| *last >= end).map(|last| at..last)
    })
}

/// The length of what stands for a given name that is not told: 某 in 李某, 某某, 某明.
fn masked(after: &str) -> usize {
    let mut chars = after.chars();
    let first = chars.next().map_or(0, char::len_utf8);
    let rest = chars.as_str();
    let more = rest.chars().next().filter(|c| {
        *c == '某'
            || name::is_given_character(*c)
                && !lexicon::is_short_word(*c)
                && !lexicon::begins_word(rest)
    });
    first + more.map_or(0, char::len_utf8)
}

/// Offices by which people are called after their surname.
const OFFICES: [&str; 24] = [
    "主席", "总理", "总统", "书记", "部长", "局长", "处长", "所长", "市长", "省长", "县长", "校长",
    "律师", "法官", "经理", "总", "导演", "教练", "队长", "厂长", "科长", "老板", "老", "大使",
];

/// Whether what looks like a name begins within a word that anybody uses: 计学 in 会计学教授.
fn cuts_word(text: &str, start: usize) -> bool {
    let first = text[start..].chars().next().map_or(start, |c| start + c.len_utf8());
    let before = text[..start].chars().next_back().map_or(start, |c| start - c.len_utf8());
    before < start && lexicon::is_general_word(&text[before..first])
}

/// Characters that link words, and stand behind a name more often than in it.
const LINKS: &str = "于在因由与和为来自有之诉及并曾今从至到向对将已未经以";

/// Where a Chinese organisation begins and ends of which a guess has found the middle: from the
/// place before it to the word that says what it is.
fn whole_organisation(text: &str, start: usize, end: usize) -> (usize, usize) {
    const ENDS: [&str; 13] = [
        "医院",
        "卫生院",
        "服务中心",
        "诊所",
        "公司",
        "集团",
        "大学",
        "学院",
        "中学",
        "小学",
        "学校",
        "幼儿园",
        "银行",
    ];
    if !text[start..end].contains(is_han) {
        return (start, end);
    }
    let han = |text: &str| text.find(|c| !is_han(c)).unwrap_or(text.len());
    let after = &text[end..];
    let near = after.char_indices().nth(8).map_or(after.len(), |(at, _)| at).min(han(after));
    let whole = ENDS.iter().any(|word| text[start..end].ends_with(word));
    let rest = ENDS.iter().filter_map(|word| Some(after[..near].find(word)? + word.len())).min();
    let end = end + rest.filter(|_| !whole).unwrap_or(0);
    let from = text[..start].char_indices().rev().take(8).take_while(|(_, c)| is_han(*c)).last();
    let Some((from, _)) = from else { return (start, end) };
    let places = lexicon::listed(&text[from..start]).filter(|word| word.sense == Sense::Place);
    let beside = |at: usize| !text[at..start].contains(|c: char| LINKS.contains(c) || c == '的');
    let place = places.filter(|word| beside(from + word.end)).last();
    (place.map_or(start, |word| from + word.start), end)
}

/// Where a telephone number begins with the code of its country: `+1 555 234 5678`.
fn with_country(text: &str, start: usize) -> usize {
    let before = text[..start].trim_end_matches([' ', '-']);
    let rest = before.trim_end_matches(|c: char| c.is_ascii_digit());
    let is_code = (1..=3).contains(&(before.len() - rest.len())) && rest.ends_with('+');
    if is_code { rest.len() - 1 } else { start }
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

/// The findings in order, each place in one of them: what overlaps is removed as a whole, as what
/// the longer one is.
fn merged(mut found: Vec<Finding>) -> Vec<Finding> {
    found.sort_by_key(|finding| (finding.start, std::cmp::Reverse(finding.end), finding.layer()));
    let mut out: Vec<Finding> = Vec::with_capacity(found.len());
    for finding in found {
        match out.last_mut().filter(|last| finding.start < last.end) {
            Some(last) => {
                let longer = finding.end - finding.start > last.end - last.start;
                let same = (finding.start, finding.end) == (last.start, last.end)
                    && finding.layer() < last.layer();
                let end = finding.end.max(last.end);
                if longer || same {
                    (last.kind, last.reason) = (finding.kind, finding.reason);
                }
                last.end = end;
            }
            None => out.push(finding),
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Tags;

    #[test]
    fn names_are_found_in_narratives_whose_letters_are_references() {
        let known = Known::new([(Kind::PersonName, "张建国")]);
        let text = "<div>&#24352;&#x5efa;&#22269; &lt; 5&nbsp;mmol/L</div>";
        let mut out = String::new();
        Cleaner::default().clean(text, &[&known], &Tags, &mut out);
        assert_eq!(out, "<div>[姓名] &lt; 5\u{a0}mmol/L</div>");
    }

    #[test]
    fn a_shorter_name_is_found_where_a_longer_one_only_seems_to_stand() {
        let known = Known::new([(Kind::PersonName, "Chan"), (Kind::PersonName, "Chang")]);
        let mut out = String::new();
        Cleaner::default().clean("Chan gave consent.", &[&known], &Tags, &mut out);
        assert_eq!(out, "[person-name] gave consent.");
    }

    fn pieces(text: &str) -> Vec<&str> {
        Cleaner::default()
            .find(text, &[])
            .iter()
            .map(|found| &text[found.start..found.end])
            .collect()
    }

    #[test]
    fn a_title_stays_behind_its_surname() {
        let titles =
            ["女士", "先生", "小姐", "阿姨", "大爷", "医生", "主任", "护士", "教授", "师傅"];
        for (surname, title) in
            ["李", "王", "沈", "欧阳"].iter().flat_map(|it| titles.map(|t| (it, t)))
        {
            let text = format!(
                "患者{surname}{title}，56岁。\n姓名：{surname}{title}\n{surname}{title}说头痛"
            );
            assert_eq!(pieces(&text), [*surname; 3], "{text}");
        }
        assert_eq!(pieces("患者李女士，56岁，行李已带走。"), ["李"]);
        assert_eq!(title_at_end("张建国先生", 0, 15), Some(9..15));
        for name in ["王小明", "李大伟", "李某"] {
            assert_eq!(title_at_end(name, 0, name.len()), None, "{name}");
        }
    }

    #[test]
    fn a_common_word_is_a_name_in_the_field_for_names() {
        assert_eq!(pieces("姓名：安静 性别：女，入睡后安静。"), ["安静"]);
        assert_eq!(in_name_fields("姓名：不详；姓名： 年龄：3").count(), 0);
    }

    #[test]
    fn parts_of_words_of_medicine_are_no_names() {
        let text = "贝赫切特征阴性";
        assert!(is_protected(text, &tokens(text), 0, "贝赫", 6));
        assert!(!is_protected("贝赫来了", &tokens("贝赫来了"), 0, "贝赫", 6));
    }

    #[test]
    fn names_and_organisations_are_removed_as_a_whole() {
        assert_eq!(whole_name("陈和平，夜班", 0, 3), Some(9));
        assert_eq!(whole_name("张伟明显好转", 0, 6), Some(6));
        assert_eq!(whole_name("张主任", 0, 3), Some(3));
        assert_eq!(whole_name("同桌上周也有", 9, 12), None);
        assert_eq!(whole_name("江主席", 0, 3), Some(3));
        assert_eq!(whole_name("李某某说", 0, 3), Some(9));
        assert_eq!(whole_name("李某说", 0, 3), Some(6));
        assert!(cuts_word("会计学教授", 3) && !cuts_word("由李明教授", 3));
        let text = "转到杭州万通汽车零部件公司";
        let (start, end) = whole_organisation(text, 24, 33);
        assert_eq!(&text[start..end], "杭州万通汽车零部件公司");
        assert_eq!(with_country("Call +1 555 234 5678.", 8), 5);
    }

    #[test]
    fn words_with_small_letters_are_no_names_where_others_have_capitals() {
        assert!(pieces("The wound was closed with an omental patch.").is_empty());
        assert!(!pieces("Novak, Ann felt well.").iter().any(|piece| piece.contains("felt")));
        assert!(pieces("Parkinson disease; Foley catheter; 霍奇金淋巴瘤，墨菲征阴性。").is_empty());
    }

    #[test]
    fn what_overlaps_is_removed_as_one_piece() {
        let finding = |start, end, kind, reason| Finding { start, end, kind, reason };
        let merged = merged(vec![
            finding(4, 9, Kind::Phone, Reason::Form),
            finding(0, 6, Kind::Address, Reason::Repeated),
            finding(9, 12, Kind::PersonName, Reason::Repeated),
            finding(9, 12, Kind::PersonName, Reason::Known),
        ]);
        assert_eq!(
            merged,
            [
                finding(0, 9, Kind::Address, Reason::Repeated),
                finding(9, 12, Kind::PersonName, Reason::Known)
            ]
        );
    }
}
