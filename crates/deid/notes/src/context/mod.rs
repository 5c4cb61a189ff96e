//! The rules that read a token together with its neighbours.
//!
//! The trained model guesses names and places in running text. These rules find what has a fixed
//! form or a label, and reject guesses that are medical or everyday language.

mod cells;
mod dates;
mod labels;
mod medicine;
mod names;
mod numbers;
mod paths;
mod places;
mod signatures;
#[cfg(test)]
mod tests;
mod vetting;
mod wraps;

use std::ops::Range;

use medveil_identifiers::affix::Affixes;
use medveil_identifiers::kind::Kind;
use medveil_identifiers::name;

use crate::terms::{self, Classes};
use crate::token::{Sort, Token, tokens};
use crate::{Finding, Reason, Scope};
pub use cells::heading_kind;
pub use dates::with_year;
pub use labels::{is_everyday_label, named_in_label};
pub(crate) use vetting::MEDICAL_CHARACTERS;

/// The index of a token. Beyond the ends of the text, tokens are empty.
type At = isize;

/// A text with its tokens and their classes.
pub(crate) struct Context<'a> {
    text: &'a str,
    pub(crate) tokens: Vec<Token>,
    pub(crate) classes: Vec<Classes>,
    scope: Scope,
}

impl<'a> Context<'a> {
    pub(crate) fn new(text: &'a str, scope: Scope) -> Self {
        let tokens = tokens(text);
        Context { text, classes: terms::classify(text, &tokens), tokens, scope }
    }

    /// Whether the text has a layout and sentences, unlike a lone value.
    #[inline]
    fn is_passage(&self) -> bool {
        self.scope >= Scope::Passage
    }

    /// What the rules find. The findings may overlap.
    pub(crate) fn findings(&self) -> Vec<Finding> {
        let (mut found, mut after_dates, mut has_lines) = (Vec::new(), 0, false);
        for (at, token) in (0..).zip(&self.tokens) {
            if matches!(token.sort, Sort::Digits | Sort::Word)
                && at >= after_dates
                && self.may_begin_date(at)
            {
                after_dates = self.dates(at, &mut found);
            }
            match token.sort {
                Sort::Digits => self.at_digits(at, &mut found),
                Sort::Word => self.at_word(at, &mut found),
                Sort::Han => self.at_ideograph(at, token.first, &mut found),
                Sort::Line => has_lines = true,
                Sort::Mark => {}
            }
        }
        if self.is_passage() && has_lines {
            found.extend(self.across_wraps());
        }
        if self.is_passage() && memchr::memchr(b'\t', self.text.as_bytes()).is_some() {
            found.extend(self.cells_with_headings());
        }
        if self.is_passage() {
            found.extend(paths::file_paths(self.text));
        }
        found
    }

    /// This and the next two try only the rules that can begin at their sort of token.
    fn at_digits(&self, at: At, found: &mut Vec<Finding>) {
        // Most numbers in Chinese text are short counts.
        if self.digits(at) > 2 || self.sort(at + 1) != Sort::Han {
            add(found, self.telephone(at));
            add(found, self.identifying_number(at));
        }
        add(found, self.high_age(at));
        if self.sort(at + 1) == Sort::Word {
            add(found, self.address(at));
        }
        add(found, self.chinese_address(at));
        if self.is_passage() {
            add(found, self.bed(at));
        }
    }

    #[inline]
    fn at_word(&self, at: At, found: &mut Vec<Finding>) {
        if self.is_joined(at + 1)
            && (self.sort(at + 1) != Sort::Mark || matches!(self.first(at + 1), '-' | '_'))
        {
            add(found, self.identifying_number(at));
        }
        if self.is(at, &["ninety"]) {
            add(found, self.high_age(at));
        }
        if self.is_capitalised(at) {
            add(found, self.western_name(at));
            add(found, self.organisation(at));
            add(found, self.address(at));
            if self.is_passage() {
                add(found, self.reference(at));
            }
        } else if self.has(at, terms::GIVEN) || (1..4).any(|by| self.has(at - by, terms::TITLE)) {
            add(found, self.western_name(at));
        }
    }

    #[inline]
    fn at_ideograph(&self, at: At, c: char, found: &mut Vec<Finding>) {
        let may_be_surname = name::begins_surname(c);
        if may_be_surname && matches!(self.first(at - 1), ':' | '：') {
            add(found, self.chinese_field(at));
        }
        if matches!(c, '岁' | '月') && self.sort(at - 1) != Sort::Digits {
            add(found, self.in_chinese_numerals(at));
        }
        if may_be_surname && self.is_passage() {
            self.signatures(at, found);
        }
    }

    /// The first character of a token.
    #[inline]
    fn first(&self, at: At) -> char {
        self.token(at).map_or('\n', |token| token.first)
    }

    #[inline]
    fn token(&self, at: At) -> Option<&Token> {
        self.tokens.get(at.cast_unsigned())
    }

    #[inline]
    fn word(&self, at: At) -> &'a str {
        self.token(at).map_or("", |token| &self.text[token.start..token.end])
    }

    #[inline]
    fn sort(&self, at: At) -> Sort {
        self.token(at).map_or(Sort::Line, |token| token.sort)
    }

    /// Whether a token has any of these classes.
    #[inline]
    fn has(&self, at: At, classes: Classes) -> bool {
        self.classes.get(at.cast_unsigned()).is_some_and(|own| own & classes != 0)
    }

    /// Whether a token is one of these words, in any letter case.
    #[inline]
    fn is(&self, at: At, words: &[&str]) -> bool {
        let Some(token) = self.token(at) else { return false };
        let own = &self.text.as_bytes()[token.start..token.end];
        words.iter().any(|word| word.as_bytes().eq_ignore_ascii_case(own))
    }

    /// The index after a token if it is one of these words, and otherwise its own.
    #[inline]
    fn skip(&self, at: At, words: &[&str]) -> At {
        at + At::from(self.is(at, words))
    }

    /// The word before a value, without the colon and plural of `Surgeon(s):`.
    fn label_before(&self, at: At) -> At {
        let last = at - 1 - At::from(self.word(at - 1) == ":");
        if self.before(last + 1).ends_with("(s)") { last - 3 } else { last }
    }

    #[inline]
    fn is_capitalised(&self, at: At) -> bool {
        self.sort(at) == Sort::Word && self.first(at).is_uppercase()
    }

    fn is_upper(&self, at: At) -> bool {
        self.is_capitalised(at) && !self.word(at).contains(char::is_lowercase)
    }

    /// The spaces before a token.
    fn gap(&self, at: At) -> &'a str {
        let pair = self.token(at - 1).zip(self.token(at));
        pair.map_or("\n", |(before, token)| &self.text[before.end..token.start])
    }

    #[inline]
    fn is_joined(&self, at: At) -> bool {
        self.token(at - 1)
            .zip(self.token(at))
            .is_some_and(|(before, token)| before.end == token.start)
    }

    /// The text before a token, without the spaces at its end.
    #[inline]
    fn before(&self, at: At) -> &'a str {
        self.token(at - 1).map_or("", |token| &self.text[..token.end])
    }

    /// The text from a token on.
    #[inline]
    fn rest(&self, at: At) -> &'a str {
        self.token(at).map_or("", |token| &self.text[token.start..])
    }

    #[inline]
    fn digits(&self, at: At) -> usize {
        match self.token(at).filter(|token| token.sort == Sort::Digits) {
            Some(Token { hash: Token::MIXED, .. }) => self.word(at).chars().count(),
            Some(token) => token.end - token.start,
            None => 0,
        }
    }

    /// The value of up to four digits, which may be full-width.
    fn value(&self, at: At) -> Option<u32> {
        let digits = (1..=4).contains(&self.digits(at)).then(|| self.word(at).chars())?;
        Some(digits.fold(0, |value, digit| value * 10 + (u32::from(digit) & 0xf)))
    }

    /// Whether a unit of measurement begins at a token.
    fn is_unit(&self, at: At) -> bool {
        static CHINESE: Affixes = Affixes::of(&[
            "次", "天", "周", "个", "枚", "片", "粒", "度", "级", "斤", "岁", "秒", "克", "元",
            "毫", "厘米", "公斤", "小时", "分钟", "单位", "拷贝", "椎", "肋", "组",
        ]);
        self.has(at, terms::UNIT)
            && !self.is(at + 1, &[":"])
            && (self.is_joined(at) || !matches!(self.word(at), "M" | "Unit" | "UNIT"))
            || self.is(at, &["%", "％", "°", "℃", "×", "μg", "μmol"])
            || CHINESE.begins(self.rest(at))
    }

    /// The tokens that a finding touches.
    fn span(&self, finding: &Finding) -> Range<At> {
        let first = self.tokens.partition_point(|token| token.end <= finding.start);
        let end = self.tokens.partition_point(|token| token.start < finding.end);
        first.cast_signed()..end.cast_signed()
    }

    fn finding(&self, kind: Kind, span: Range<At>) -> Option<Finding> {
        let (start, end) = (self.token(span.start)?.start, self.token(span.end - 1)?.end);
        (start < end).then_some(Finding { kind, start, end, reason: Reason::Context })
    }
}

/// Rules seldom find anything, and `extend` would cost each of them a call.
#[inline]
fn add(found: &mut Vec<Finding>, finding: Option<Finding>) {
    if let Some(finding) = finding {
        found.push(finding);
    }
}
