//! Cells of tables, which are lines with tabs. A heading beside or above a cell tells its kind.

use std::ops::Range;

use medveil_identifiers::kind::Kind;
use medveil_identifiers::name::is_han;

use super::{At, Context, signatures};
use crate::terms::{
    self, ANY_NAME, DEGREE, DRUG, FUNCTION, GIVEN, PLACE, RELATIVE, ROLE, SERVICE, SIGNING,
    SURNAME, TITLE,
};
use crate::token::Sort;
use crate::{Finding, Layer, Reason};

/// The identifier that a heading announces. `Name` alone also heads lists of drugs and tests.
pub fn heading_kind(heading: &str) -> Option<Kind> {
    let heading = heading.trim().trim_end_matches([':', '：', '#', '.', ' ']);
    if heading.len() > MAX_HEADING || heading.contains(char::is_numeric) {
        return None;
    }
    if heading.contains(is_han) {
        return chinese_heading(&heading.replace(char::is_whitespace, ""));
    }
    let heading = heading.to_lowercase().replace("(s)", "").replace(['\'', '’'], " ");
    let words = heading.split([' ', '/', '-']).filter(|word| !is_listed(FILLERS, word));
    let words: Vec<&str> = words.filter(|word| !word.is_empty()).collect();
    let is_person = |word: &&str| terms::english(word) & (ROLE | RELATIVE) != 0;
    let qualifies = |word: &&str| {
        is_person(word) || terms::english(word) & SIGNING != 0 || is_listed(QUALIFIERS, word)
    };
    let (last, others) = words.split_last()?;
    match *last {
        _ if !others.iter().all(qualifies) => None,
        "name" if others.is_empty() => None,
        "address" | "street" | "residence" | "birthplace" => Some(Kind::Address),
        "by" | "surname" | "forename" => Some(Kind::PersonName),
        _ if is_listed(NUMBERS, last) => Some(Kind::UniqueId),
        _ => is_person(last).then_some(Kind::PersonName),
    }
}

fn chinese_heading(heading: &str) -> Option<Kind> {
    let ends_in = |list: &str| list.split(' ').any(|ending| heading.ends_with(ending));
    let is_house = heading.trim_end_matches('号').ends_with(|c| "一二三四五六七八九十".contains(c));
    if is_house || heading.chars().count() > 8 || !heading.chars().all(char::is_alphabetic) {
        None
    } else if ends_in("地址 住址 出生地 籍贯") {
        Some(Kind::Address)
    } else if ends_in("号 号码 电话 手机 身份证 床位") && !ends_in("序号 型号 批号 符号 信号")
    {
        Some(Kind::UniqueId)
    } else {
        (ends_in("医生 患者 家属") || signatures::is_label(heading)).then_some(Kind::PersonName)
    }
}

fn is_listed(list: &str, word: &str) -> bool {
    list.split(' ').any(|listed| listed.eq_ignore_ascii_case(word))
}

impl Context<'_> {
    /// The cells that hold what their headings announce.
    pub(super) fn cells_with_headings(&self) -> Vec<Finding> {
        let (mut found, mut columns, mut start) = (Vec::new(), Vec::new(), 0);
        for line in self.text.split_inclusive('\n') {
            let mut cells = Vec::new();
            for cell in line.split('\t') {
                cells.push(start..start + cell.len());
                start += cell.len() + 1;
            }
            start -= 1;
            if cells.len() == 1 || cells.len() > columns.len() {
                columns.clear();
            }
            if cells.len() > 1 {
                self.row(&cells, &mut columns, &mut found);
            }
        }
        found
    }

    fn row(&self, cells: &[Range<usize>], columns: &mut Vec<Option<Kind>>, out: &mut Vec<Finding>) {
        let text = |cell: &Range<usize>| self.text[cell.clone()].trim();
        let mut headings: Vec<_> = cells.iter().map(|cell| heading_kind(text(cell))).collect();
        let is_about_people = headings.iter().any(Option::is_some);
        for (heading, cell) in headings.iter_mut().zip(cells) {
            if is_listed("name:", text(cell)) || is_about_people && is_listed("name", text(cell)) {
                *heading = Some(Kind::PersonName);
            }
        }
        let (mut has_values, earlier) = (false, out.len());
        for (at, cell) in cells.iter().enumerate().filter(|(at, _)| headings[*at].is_none()) {
            let inline = text(cell).split_once([':', '：']).and_then(|(heading, value)| {
                let end = cell.start + self.text[cell.clone()].trim_end().len();
                self.cell_value(heading_kind(heading)?, end - value.len()..end)
            });
            let beside = || self.cell_value(headings[at.checked_sub(1)?]?, cell.clone());
            let labelled = inline.or_else(beside);
            has_values |= labelled.is_some() || text(cell).contains(char::is_numeric);
            out.extend(labelled.or_else(|| self.cell_value((*columns.get(at)?)?, cell.clone())));
        }
        let has_colons = cells.iter().any(|cell| text(cell).ends_with([':', '：']));
        if is_about_people && !has_values && !has_colons {
            *columns = headings;
        } else if out.len() == earlier && !has_values {
            // These are the headings of another table.
            columns.clear();
        }
    }

    /// Cuts names and places at the ends of cells, and gives headings back.
    pub(crate) fn keep_cells_apart(&self, found: &mut Vec<Finding>) {
        if !self.is_passage() || !self.text.contains('\t') {
            return;
        }
        for whole in std::mem::take(found) {
            let text = &self.text[whole.start..whole.end];
            if !text.contains('\t') || whole.layer() == Layer::Record {
                found.push(whole);
                continue;
            }
            let mut start = whole.start;
            for part in text.split(['\t', '\n']) {
                let end = start + part.len();
                let from = self.text.floor_char_boundary(start.saturating_sub(MAX_HEADING));
                let to = self.text.floor_char_boundary(end + MAX_HEADING);
                let before = self.text[from..start].rsplit(['\t', '\n']).next();
                let after = self.text[end..to].split(['\t', '\n']).next();
                let cell = [before.unwrap_or_default(), part, after.unwrap_or_default()].concat();
                // 李明医师 ends like a heading.
                let may_be_name = whole.kind == Kind::PersonName && part.contains(is_han);
                let piece = Finding { start, end, ..whole };
                if part.contains(char::is_alphanumeric)
                    && (may_be_name || heading_kind(&cell).is_none())
                    && !self.is_result_in_guess(&piece)
                {
                    found.push(piece);
                }
                start = end + 1;
            }
        }
    }

    /// Whether a cell is no place by itself. The model takes a row of results, with its numbers and
    /// capitals, for an address.
    fn is_result_in_guess(&self, cell: &Finding) -> bool {
        let span = self.span(cell);
        let first = span.start;
        let follows_place = self.has(first - 1, PLACE)
            || self.is_upper(first - 1) && self.word(first - 1).len() == 2;
        let is_postcode = self.digits(first) >= 5 && follows_place;
        let may_identify = |at: At| {
            self.sort(at) == Sort::Han || self.digits(at) > 6 || self.has(at, GIVEN | SURNAME)
        };
        cell.layer() == Layer::Model
            && matches!(cell.kind, Kind::Address | Kind::Geography | Kind::Institution)
            && !is_postcode
            && !span.clone().any(may_identify)
            && self.is_vocabulary(cell)
    }

    /// The part of a cell that can be of this kind. The cell may also be another heading.
    fn cell_value(&self, kind: Kind, bytes: Range<usize>) -> Option<Finding> {
        let Range { start, end } = bytes;
        let text = self.text[start..end].trim();
        let mut span = self.span(&Finding { kind, start, end, reason: Reason::Context });
        span.start = span.clone().find(|at| self.sort(*at) != Sort::Line)?;
        span.end = span.clone().rfind(|at| self.sort(*at) != Sort::Line)? + 1;
        if text.len() > MAX_VALUE || text.contains([':', '：']) {
            return None;
        }
        let digits = text.matches(char::is_numeric).count();
        let is_lower = |at: At| self.word(at).starts_with(char::is_lowercase);
        let fits = match kind {
            Kind::PersonName if digits > 0 => false,
            Kind::PersonName if text.contains(is_han) => signatures::are_names(text),
            Kind::PersonName => return self.name_in_cell(span),
            Kind::Address => {
                digits > 0
                    || text.contains(['省', '市', '县', '区', '镇', '村', '路', '街'])
                        && text.chars().count() > 2
                    || span.clone().any(|at| self.is_capitalised(at) && self.is_proper(at))
            }
            _ => {
                digits >= 3
                    && self.clear_date(span.start).is_none()
                    && !span.clone().any(|at| is_lower(at) || self.sort(at) == Sort::Han)
            }
        };
        self.finding(kind, span).filter(|_| fits)
    }

    /// The words between a title and a degree.
    fn name_in_cell(&self, span: Range<At>) -> Option<Finding> {
        let words = span.filter(|at| self.sort(*at) == Sort::Word);
        let words: Vec<At> = (words.skip_while(|at| self.has(*at, TITLE)))
            .take_while(|at| !self.is_degree(*at) && self.word(at - 1) != "(")
            .collect();
        let is_name = |at: &At| {
            self.is_proper(*at)
                || self.has(*at, ANY_NAME)
                    && !self.has(*at, FUNCTION | SERVICE | ROLE | RELATIVE | DEGREE | DRUG)
                    && !is_listed(ANSWERS, self.word(*at))
        };
        let is_part = |at: &At| self.is_capitalised(*at) || self.is(*at, &super::names::PARTICLES);
        let fits = words.len() <= 6 && words.iter().all(is_part) && words.iter().any(is_name);
        self.finding(Kind::PersonName, *words.first()?..words.last()? + 1).filter(|_| fits)
    }
}

/// In bytes.
const MAX_HEADING: usize = 40;
const MAX_VALUE: usize = 200;

const FILLERS: &str = "of s no number num next";
const QUALIFIERS: &str = "full first last given family middle maiden preferred referring ordering \
    admitting treating responsible primary care home work mobile cell postal mailing permanent \
    emergency medical hospital insurance member street";
const NUMBERS: &str =
    "mrn csn fin account acct accession nhs ssn phone telephone tel fax id record chart policy";
/// Rare surnames that are usual in the cells of forms.
const ANSWERS: &str = "self same none other male female normal low high date time age sex ward \
    room unit status result type role location dose control present";
