//! The three layers together.

mod guesses;
mod harmless;

use std::borrow::Cow;
use std::ops::Range;

use medveil_identifiers::kind::Kind;
use medveil_identifiers::kind_set::KindSet;
use medveil_identifiers::name::is_han;
use medveil_identifiers::{Span, find_spans};

use crate::chinese::{cuts_word, in_name_fields};
use crate::context::{Context, with_year};
use crate::cues::Outline;
use crate::facts::ages::{Ages, is_bare_onset};
use crate::finding::{Finding, merged, touches};
use crate::known::Known;
use crate::language::{EnglishModel, LanguageModel};
use crate::plain::Plain;
use crate::replacement::{Cleaned, Replacement, keep_layout, write_replaced};
use crate::squeezed::Squeezed;
use crate::stamps::ReplacedDates;
use crate::token::Sort;
use crate::{Model, Reason, StandIns, demographics, facts, informal, lexicon, markup, shorthand};

/// Finds and replaces what identifies people in texts.
#[derive(Clone, Copy, Debug)]
pub struct Cleaner<'a> {
    model: &'a Model,
    language: Option<&'a LanguageModel>,
    english: Option<&'a EnglishModel>,
    caution: u8,
    kept: KindSet,
    scope: Scope,
    demographics: KindSet,
}

/// What a [`Cleaner`] reads. Each scope adds rules to the one before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Scope {
    /// A value without surroundings, such as a cell, a file name or the description of an image.
    Value,
    /// Running text and its layout: cells with their headings, signatures, beds, file paths and
    /// wrapped lines. Measurements and the stock phrases of medicine are recognised, and stay.
    Passage,
    /// A note for release. Adds ward shorthand, short and lunar dates, festivals, villages,
    /// coordinates and garbled lines, and reads through traditional characters and the spaces of
    /// OCR. Doses, scores, thresholds and exposures stay, and past ages become bands.
    Note,
}

/// A text with all that is known of its people.
#[derive(Clone, Copy)]
pub struct Note<'a> {
    pub text: &'a str,
    pub known: &'a [&'a Known],
    /// [Finds](crate::find_mentions) the patient's record in the text, once its markup is hidden.
    pub mentions: &'a dyn Fn(&str) -> Vec<Finding>,
}

impl<'a> Note<'a> {
    pub(crate) fn without_record(text: &'a str, known: &'a [&'a Known]) -> Self {
        Note { text, known, mentions: &|_| Vec::new() }
    }
}

impl Default for Cleaner<'_> {
    fn default() -> Self {
        Cleaner::new(Model::built_in(), Cleaner::CAUTION)
    }
}

impl Cleaner<'static> {
    /// The default cleaner for another scope than whole notes.
    pub fn of(scope: Scope) -> Self {
        Cleaner { scope, ..Cleaner::default() }
    }
}

impl<'a> Cleaner<'a> {
    /// The caution that plans have unless they say otherwise.
    pub const CAUTION: u8 = 10;

    /// A cleaner of [notes](Scope::Note). It takes doubtful words out the more readily, the higher
    /// `caution` is: from 0 to 100.
    pub fn new(model: &'a Model, caution: u8) -> Self {
        Cleaner {
            model,
            language: None,
            english: None,
            caution: caution.min(100),
            kept: KindSet::EMPTY,
            scope: Scope::Note,
            demographics: KindSet::EMPTY,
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

    /// Finds these [demographics](crate::DEMOGRAPHICS) in a note too.
    #[must_use]
    pub fn with_demographics(self, demographics: KindSet) -> Self {
        Cleaner { demographics, ..self }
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
        if self.scope == Scope::Note {
            found.extend(crate::garbled::find(text));
            found = merged(found);
        }
        let mut sites = known.iter().filter_map(|known| known.rules.as_deref()).peekable();
        if self.english.is_none() && sites.peek().is_none() {
            return found;
        }
        if let Some(model) = self.english {
            let context = Context::new(text, self.scope);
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
        let plain =
            if self.scope == Scope::Note { Plain::normalised(text) } else { Plain::of(text) };
        let Some(plain) = plain else { return self.in_plain(text, known, terms) };
        let mut found = self.in_plain(&plain.text, known, terms);
        for finding in found.iter_mut().chain(terms) {
            let Range { start, end } = plain.original(finding.start..finding.end);
            (finding.start, finding.end) = (start, end);
        }
        // A known value may itself have invisible characters, or be set apart only by them.
        found.extend(
            find_known(text, known).into_iter().filter(|found| !self.kept.contains(found.kind)),
        );
        merged(found)
    }

    fn in_plain(&self, text: &str, known: &[&Known], terms: &mut Vec<Finding>) -> Vec<Finding> {
        let known = find_known(text, known);
        let is_repeatable = known.is_empty()
            && text.len() <= harmless::MAX_BYTES
            && self.language.is_none()
            && std::ptr::eq(self.model, Model::built_in());
        let setting = harmless::Setting {
            caution: self.caution,
            kept: self.kept,
            demographics: self.demographics,
            scope: self.scope,
        };
        let earlier_terms = terms.len();
        if is_repeatable && harmless::contains(text, setting) {
            return Vec::new();
        }
        let found = self.beside_known(text, known, terms);
        if is_repeatable && found.is_empty() && terms.len() == earlier_terms {
            harmless::insert(text, setting);
        }
        found
    }

    /// Adds the findings of patterns, rules and models to those of the `known` values.
    fn beside_known(
        &self,
        text: &str,
        known: Vec<Finding>,
        terms: &mut Vec<Finding>,
    ) -> Vec<Finding> {
        let mut found = Vec::with_capacity(16);
        found.extend(&known);
        let context = Context::new(text, self.scope);
        let (names, others): (Vec<_>, Vec<_>) = find_spans(text)
            .filter(|span| span.kind != Kind::Geography)
            .filter(|span| !context.is_false_telephone(span))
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
        // A pattern knows the kind better, and the time of day that belongs to a date.
        let is_new = |new: &Finding| {
            let at = others.partition_point(|span| span.end < new.end);
            others.get(at).is_none_or(|span| span.start > new.start)
        };
        found.extend(context.findings().into_iter().filter(is_new));
        found.retain(|finding| !context.is_clinical_number(finding));

        let meant = self.guess(text, &context, &mut found, terms);
        found.extend(in_name_fields(text));
        context.complete_places(&mut found);
        context.complete_names(&mut found);
        found.extend(self.across_line_breaks(&context, text));
        context.keep_cells_apart(&mut found);
        let rests = found.iter().filter_map(|number| context.rest_of_telephone(number));
        found.extend(rests.collect::<Vec<_>>());

        let mut listed: Vec<Finding> = context.listed_names().collect();
        if !listed.is_empty() {
            let taken = merged(found.clone());
            listed.retain(|name| !touches(&taken, name.start, name.end));
        }
        found.retain(|finding| !self.kept.contains(finding.kind));
        let mut found = merged(found);
        if !self.kept.contains(Kind::PersonName) {
            // The model knows better where a name ends, but does not find each. Where only the end
            // of a name is known, as of a relative, the rest of it belongs to it.
            let missed = names.iter().filter(|span| !touches(&found, span.start, span.start + 1));
            let missed = missed.filter(|span| !cuts_word(text, span.start));
            let mut missed: Vec<Finding> = missed.map(|span| of(span, span.start)).collect();
            missed.extend(listed);
            missed.retain(|name| !context.is_vocabulary(name));
            found.extend(missed);
        }
        found.extend(meant);

        if self.scope == Scope::Note {
            found = self.complete_note(text, &Outline::new(text, &context.tokens), found);
            // A restored term may have covered a known name.
            found.extend(known);
        }
        found.retain(|finding| !self.kept.contains(finding.kind));
        merged(found)
    }

    /// Applies the rules that only a [note](Scope::Note) gets.
    fn complete_note(
        &self,
        text: &str,
        outline: &Outline<'_>,
        mut found: Vec<Finding>,
    ) -> Vec<Finding> {
        informal::revise(outline, &mut found);
        found.extend(crate::coordinates::find(outline.digit_runs()));
        if !self.demographics.is_empty() {
            demographics::add(outline, self.demographics, &mut found);
        }
        shorthand::add(outline, &mut found);
        if self.demographics.contains(Kind::Age) {
            let onsets = outline.numbers.iter().filter(|number| is_bare_onset(**number));
            found.extend(onsets.map(|age| age.finding(Kind::Age)));
        }
        found.retain(|finding| !self.kept.contains(finding.kind));
        found = merged(found);
        facts::restore(text, &mut found);
        found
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
            if left.sort != right.sort
                || left.sort == Sort::Mark
                || before.is_ascii()
                || !before.contains(is_han)
            {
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
        let text = markup::with_letters(text);
        self.clean_note(Note::without_record(&text, known), stand_ins, out, None).found
    }

    /// Cleans a text whose references to letters are resolved. Returns what was replaced, and the
    /// guesses that stay as medical terms.
    pub(crate) fn replace(
        &self,
        Note { text, known, mentions }: Note<'_>,
        stand_ins: &dyn StandIns,
        out: &mut String,
    ) -> (Cleaned, Vec<Finding>) {
        let mut terms = Vec::new();
        let mut decide = |text: &str| {
            let (mut found, mut own) = (self.decide(text, known, &mut terms), mentions(text));
            own.retain(|finding| !self.kept.contains(finding.kind));
            if self.scope == Scope::Note {
                facts::restore(text, &mut own);
            }
            if own.is_empty() {
                return found;
            }
            found.extend(own);
            merged(found)
        };
        let mut found = match markup::hidden(text) {
            Some(plain) => markup::outside(text, decide(&plain)),
            None => decide(text),
        };
        found.retain(|finding| finding.start < finding.end);
        terms.retain(|term| !touches(&found, term.start, term.end));
        (self.write(text, found, stand_ins, out), terms)
    }

    /// Appends a text with stand-ins for its findings, and with weekdays that agree with them.
    fn write(
        &self,
        text: &str,
        found: Vec<Finding>,
        stand_ins: &dyn StandIns,
        out: &mut String,
    ) -> Cleaned {
        let chinese = !text.is_ascii() && text.chars().any(is_han);
        let bands_ages = self.scope == Scope::Note && self.demographics.contains(Kind::Age);
        let ages = Ages::new(text, if bands_ages { &found } else { &[] });
        // Beside a true date, a weekday that moves with the birth date would tell the shift.
        let moves_weekdays = !self.kept.contains(Kind::EventDate);

        let (mut at, mut previous) = (0, Cow::Borrowed(""));
        let first = out.len();
        let mut dates = ReplacedDates::default();
        let mut replacements = Vec::with_capacity(found.len());
        for finding in &found {
            let Finding { kind, start, end, .. } = *finding;
            let (between, piece) = (&text[at..start], &text[start..end]);
            let is_date = kind == Kind::EventDate;
            let dated = is_date.then(|| with_year(&previous, between, piece)).flatten();
            previous = dated.map_or(piece.into(), Cow::Owned);

            let band = (bands_ages && kind == Kind::Age).then(|| ages.band(finding)).flatten();
            let mut stand_in = band.unwrap_or_default();
            if stand_in.is_empty() {
                stand_ins.write(kind, &previous, chinese, &mut stand_in);
            }
            out.extend([between, &stand_in]);
            let written = stand_in.len();
            if is_date || kind == Kind::BirthDate {
                dates.add(&previous, &out[first..], out.len() - written - first, moves_weekdays);
            }
            keep_layout(piece, &mut stand_in);
            out.push_str(&stand_in[written..]);

            replacements.push(Replacement { piece: start..end, kind: Some(kind), stand_in });
            at = end;
        }
        out.push_str(&text[at..]);

        let stamps = dates.complete(&out[first..], stand_ins, chinese);
        if !stamps.is_empty() {
            let unstamped = out.split_off(first);
            write_replaced(&unstamped, &stamps, out);
        }
        Cleaned { found, replacements, stamps }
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

/// Where a telephone number begins with the code of its country: `+1 555 234 5678`.
fn with_country(text: &str, start: usize) -> usize {
    let before = text[..start].trim_end_matches([' ', '-']);
    let rest = before.trim_end_matches(|c: char| c.is_ascii_digit());
    let is_code = (1..=3).contains(&(before.len() - rest.len())) && rest.ends_with('+');
    if is_code { rest.len() - 1 } else { start }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Tags;
    use crate::chinese::title_at_end;

    #[test]
    fn names_are_found_in_narratives_whose_letters_are_references() {
        let known = Known::new([(Kind::PersonName, "张建国")]);
        let text = "<div>&#24352;&#x5efa;&#22269; &lt; 5&nbsp;mmol/L</div>";
        let mut out = String::new();
        Cleaner::default().clean(text, &[&known], &Tags, &mut out);
        assert_eq!(out, "<div>[姓名] &lt; 5\u{a0}mmol/L</div>");
    }

    #[test]
    fn a_text_that_was_harmless_before_is_searched_for_other_people_and_kinds() {
        let (text, dated) = ("Walks with hope.", "Seen on 2024-03-05.");
        assert!(Cleaner::default().find(text, &[]).is_empty());
        let known = Known::new([(Kind::PersonName, "Walks With Hope")]);
        assert!(!Cleaner::default().find(text, &[&known]).is_empty());
        assert!(Cleaner::default().except_kinds(&[Kind::EventDate]).find(dated, &[]).is_empty());
        assert!(!Cleaner::default().find(dated, &[]).is_empty());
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
            ["李", "王", "沈", "欧阳"].iter().flat_map(|title| titles.map(|t| (title, t)))
        {
            let text = format!("患者{surname}{title}，56岁。\n{surname}{title}说头痛");
            assert_eq!(pieces(&text), [*surname; 2], "{text}");

            // Only in a passage does the label of a name claim its whole field.
            let field = format!("姓名：{surname}{title}");
            let found = Cleaner::of(Scope::Value).find(&field, &[]);
            assert_eq!(&field[found[0].start..found[0].end], *surname, "{field}");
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
    fn words_with_small_letters_are_no_names_where_others_have_capitals() {
        assert!(pieces("The wound was closed with an omental patch.").is_empty());
        assert!(!pieces("Novak, Ann felt well.").iter().any(|piece| piece.contains("felt")));
        assert!(pieces("Parkinson disease; Foley catheter; 霍奇金淋巴瘤，墨菲征阴性。").is_empty());
    }

    #[test]
    fn a_telephone_number_includes_its_country_code() {
        assert_eq!(with_country("Call +1 555 234 5678.", 8), 5);
    }
}
