//! Identifiers that a line break cuts from their title, their label or their second half.

use medveil_identifiers::kind::Kind;

use super::{At, Context};
use crate::Finding;
use crate::Scope;
use crate::terms::{NUMBER, SIGNING, TITLE};
use crate::token::Sort;

/// The tokens that are read on each side of a break.
const REACH: At = 8;

/// The bytes of a row that are searched for its cells.
const MAX_ROW: usize = 1000;

impl Context<'_> {
    /// The last digits of a short telephone number, which stand alone in the cell below it.
    pub(crate) fn rest_of_telephone(&self, number: &Finding) -> Option<Finding> {
        let (before, after) = (&self.text[..number.start], &self.text[number.end..]);
        let digits = || self.text[number.start..number.end].matches(char::is_numeric).count();
        if !self.is_passage() || number.kind != Kind::Phone || digits() >= 10 {
            return None;
        }
        let row = before.bytes().rev().take(MAX_ROW).take_while(|byte| *byte != b'\n');
        let column = row.filter(|byte| *byte == b'\t').count();
        let after = &after[..after.floor_char_boundary(MAX_ROW)];
        let (rest, below) = after.split_once('\n').filter(|_| after.starts_with(['\t', '\n']))?;
        let mut cells = below.lines().next()?.split('\t');
        let skipped: usize = cells.by_ref().take(column).map(|cell| cell.len() + 1).sum();
        let (cell, start) = (cells.next()?, number.end + rest.len() + 1 + skipped);
        let is_rest = (2..=4).contains(&cell.len()) && cell.bytes().all(|b| b.is_ascii_digit());
        is_rest.then_some(Finding { start, end: start + cell.len(), ..*number })
    }

    /// What the rules find if a single line break is read as a space, or after a hyphen as nothing.
    pub(super) fn across_wraps(&self) -> Vec<Finding> {
        let breaks = (0..self.tokens.len().cast_signed())
            .filter(|at| self.sort(*at) == Sort::Line && self.may_be_wrap(*at));
        breaks.flat_map(|at| self.across(at).unwrap_or_default()).collect()
    }

    fn may_be_wrap(&self, at: At) -> bool {
        if !matches!(self.word(at).trim_matches(' '), "\n" | "\r\n") {
            return false;
        }
        let last = at - 1 - At::from(self.is(at - 1, &[".", ":", "#"]));
        if self.digits(at + 1) > 0 {
            return self.digits(at + 1) > 2
                && (self.has(last, NUMBER)
                    || self.digits(at - 1) == 3
                    || self.is(at - 1, &["-", ")", "."]) && self.digits(at - 2) > 0);
        }
        self.is_capitalised(at + 1)
            && self.word(at + 2) != ":"
            && (self.has(last, TITLE)
                || self.is(last, &["by"]) && self.has(last - 1, SIGNING)
                || self.has(last - 1 - At::from(self.word(last - 1) == "."), TITLE)
                    && last == at - 1
                    && (self.is_proper(at + 1) || self.is(at + 2, &[",", "."])))
    }

    fn across(&self, at: At) -> Option<Vec<Finding>> {
        let in_line = |near: &At| self.sort(*near) != Sort::Line;
        let first = self.token((at - REACH..at).rev().take_while(in_line).last()?)?.start;
        let last = self.token((at + 1..=at + REACH).take_while(in_line).last()?)?.end;
        let (before, second) = (&self.before(at)[first..], self.token(at + 1)?.start);
        let gap = if before.ends_with('-') { "" } else { " " };
        let joined = [before, gap, &self.text[second..last]].concat();
        let seam = before.len() + gap.len();
        let place = |at: usize| if at < seam { first + at } else { second + at - seam };
        let mut found = Context::new(&joined, Scope::Value).findings();
        found.retain(|cut| cut.start <= seam && seam < cut.end && cut.kind != Kind::EventDate);
        let moved = |cut: Finding| Finding { start: place(cut.start), end: place(cut.end), ..cut };
        Some(found.into_iter().map(moved).collect())
    }
}
