//! One line of a list of withdrawals.

use std::collections::BTreeSet;

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_identifiers::cell;

use super::PatientKey;
use super::numbers::Numbers;

#[derive(Clone, BorshSerialize, BorshDeserialize)]
pub(super) struct Line {
    pub(super) intent: Intent,
    /// Without its prefix.
    pub(super) text: String,
    /// The column that the list's heading names, or nothing.
    pub(super) heading: String,
    pub(super) occasion: u64,
    pub(super) status: Status,
    /// The records of the person whom it has found, and the source of the number that found them.
    pub(super) patients: BTreeSet<PatientKey>,
    pub(super) found_by: String,
    /// The patients on whom the steward must decide.
    pub(super) doubtful: BTreeSet<PatientKey>,
    pub(super) is_dismissed: bool,
    /// Those who were doubtful when it was dismissed. `None` until that dismissal is settled.
    pub(super) spared: Option<BTreeSet<PatientKey>>,
    /// Whether a delivery has followed it in its present state.
    pub(super) is_delivered: bool,
    /// Its number in the current list.
    #[borsh(skip)]
    pub(super) position: Option<usize>,
    /// Whether the current list corrects the one that it came from.
    #[borsh(skip)]
    pub(super) is_replaced: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, BorshSerialize, BorshDeserialize)]
pub(super) enum Intent {
    Withdrawal,
    Consent,
}

/// What has become of a line.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum Status {
    /// It names a person, who is left out.
    Withdrawn,
    /// It names nobody so far, and the steward has accepted that.
    Dismissed,
    /// It names a person who consents again, or who never withdrew.
    Consents,
    /// It would take back a withdrawal that the same list makes.
    Overruled,
    /// It names nobody.
    Unmatched,
    /// It names several people, or has numbers that name nobody beside one that does.
    Ambiguous,
    /// It names a person, and other records may be theirs too.
    Duplicate,
    /// It would take back a withdrawal that was never made. The `+` may be a mere bullet.
    NotWithdrawn,
    /// It names a person whose further numbers, which may lead to other records, are forgotten.
    Incomplete,
}

impl Status {
    /// Whether the release must wait for the steward.
    pub fn holds(self) -> bool {
        !matches!(self, Self::Withdrawn | Self::Dismissed | Self::Consents | Self::Overruled)
    }

    pub fn name(self) -> &'static str {
        match self {
            Self::Withdrawn => "withdrawn",
            Self::Dismissed => "dismissed",
            Self::Consents => "consents",
            Self::Overruled => "overruled",
            Self::Unmatched => "unmatched",
            Self::Ambiguous => "ambiguous",
            Self::Duplicate => "duplicate",
            Self::NotWithdrawn => "not-withdrawn",
            Self::Incomplete => "incomplete",
        }
    }
}

impl Line {
    pub(super) fn new(intent: Intent, text: &str) -> Line {
        Line {
            intent,
            text: text.trim().to_owned(),
            heading: String::new(),
            occasion: 0,
            status: Status::Unmatched,
            patients: BTreeSet::new(),
            found_by: String::new(),
            doubtful: BTreeSet::new(),
            is_dismissed: false,
            spared: None,
            is_delivered: false,
            position: None,
            is_replaced: false,
        }
    }

    /// Lines with equal names are the same line in different lists.
    pub(super) fn name(&self) -> (Intent, String) {
        (self.intent, self.text.clone())
    }

    /// Takes over what a later list says about it. A dismissal lasts, since next month's list may
    /// well repeat the line as the front desk wrote it.
    pub(super) fn repeat(&mut self, later: &Line) {
        self.position = self.position.or(later.position);
        self.occasion = later.occasion;
        self.heading.clone_from(&later.heading);
        self.is_dismissed |= later.is_dismissed;
        if later.is_dismissed && self.status == Status::Ambiguous {
            self.spared = None;
        }
    }

    /// `None` if it has no letter or digit.
    fn parse(raw: &str) -> Option<Line> {
        let text = cell::text(raw);
        let text = text.trim_matches('"');
        let dismissed = DISMISSALS.iter().find_map(|prefix| {
            let (start, rest) = text.split_at_checked(prefix.len())?;
            start.eq_ignore_ascii_case(prefix).then_some(rest.trim_start())
        });
        let line = match (dismissed, text.strip_prefix('+')) {
            (Some(rest), _) => Line { is_dismissed: true, ..Line::parse(rest)? },
            (None, Some(rest)) => Line::new(Intent::Consent, rest),
            (None, None) => Line::new(Intent::Withdrawal, text),
        };
        line.text.contains(char::is_alphanumeric).then_some(line)
    }
}

/// The lines of a list, without blank ones, headers and row numbers.
pub(super) fn read_list(list: &[String], numbers: &Numbers) -> Vec<Line> {
    let (mut lines, mut heading) = (Vec::new(), String::new());
    for (position, raw) in (1..).zip(list) {
        // Nobody types such a line, and prefixes could nest in it without end.
        let raw = &raw[..raw.floor_char_boundary(MAX_LINE)];
        let Some(line) = Line::parse(without_row_number(raw, lines.len() + 1)) else { continue };
        let fields = Vec::from_iter(raw.split(SEPARATORS).filter(|field| !field.trim().is_empty()));
        let is_label = |field: &&str| numbers.find_source(field).is_some() || is_heading(field);
        let has_digit = line.text.contains(|c: char| c.is_ascii_digit());
        if has_digit || !fields.iter().all(is_label) {
            lines.push(Line { position: Some(position), heading: heading.clone(), ..line });
        } else {
            heading = if fields.len() == 1 { line.text } else { String::new() };
        }
    }
    lines
}

/// Drops a first field that counts the rows, if a long number follows. `1, 2` is two patients.
fn without_row_number(raw: &str, row: usize) -> &str {
    let is_long = |digits: &str| digits.len() >= 5;
    let rest = raw.split_once(SEPARATORS).filter(|(first, _)| first.trim().parse() == Ok(row));
    let rest = rest.map(|(_, rest)| rest);
    rest.filter(|rest| rest.split(|c: char| !c.is_ascii_digit()).any(is_long)).unwrap_or(raw)
}

/// Whether a field has only the words of a header. One with a name in it may be a withdrawal.
fn is_heading(field: &str) -> bool {
    let field = cell::text(field).to_lowercase();
    field.split(|c: char| !c.is_alphabetic()).all(|mut word| {
        while let Some(rest) = CHINESE_HEADINGS.split(' ').find_map(|it| word.strip_prefix(it)) {
            word = rest;
        }
        word.is_empty() || HEADINGS.split(' ').any(|heading| heading == word)
    })
}

const SEPARATORS: [char; 3] = [',', ';', '\t'];
const HEADINGS: &str = "id ids no number numbers mrn ssn nhs patient patients record hospital name \
    first last date birth of dob reason note withdrawn withdrawal withdrawals list";
/// A word comes before any that it begins with.
const CHINESE_HEADINGS: &str = "患者 病人 身份证 证件 病案 病历 住院 门诊 就诊 医保 卡 编号 \
    号码 号 序号 姓名 出生 日期 时间 原因 备注 撤回 同意 名单 清单";
const DISMISSALS: [&str; 2] = ["dismiss:", "忽略:"];

/// A line that reaches this length is not understood, and so holds the release.
pub(super) const MAX_LINE: usize = 1_000;
