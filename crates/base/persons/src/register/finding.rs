//! Tells the steward whom each line has found, and why a release is held.

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_errors::{Message, message, phrase};

use super::line::{Intent, Line, Status};
use super::search::Record;
use super::{PatientKey, Withdrawals};

/// One line, and what has become of it. It holds patient data.
#[derive(Clone)]
pub struct Finding {
    /// Its number in the current list; `None` if it is from an earlier one.
    pub position: Option<usize>,
    /// As a list would have it, apart from a dismissal.
    pub text: String,
    pub status: Status,
    /// Whether no delivery has followed it in this state.
    pub is_new: bool,
    /// The column or format whose number has found the person.
    pub found_by: String,
    /// The records of that person.
    pub patients: Vec<Patient>,
    /// The patients on whom the steward must decide.
    pub doubtful: Vec<Patient>,
}

/// What the exports have said about a patient. Unknown facts are empty.
#[derive(Clone, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Patient {
    /// The number under which their records are filed, and its column or format.
    pub number: String,
    pub column: String,
    pub name: String,
    pub birth: String,
    pub pseudonym: String,
}

impl Patient {
    /// Fills in what is unknown.
    pub fn add(&mut self, other: Patient) {
        for (own, theirs) in [
            (&mut self.number, other.number),
            (&mut self.column, other.column),
            (&mut self.name, other.name),
            (&mut self.birth, other.birth),
            (&mut self.pseudonym, other.pseudonym),
        ] {
            if own.is_empty() {
                *own = theirs;
            }
        }
    }
}

impl From<&Record> for Patient {
    fn from(record: &Record) -> Patient {
        let Record { name, birth, pseudonym, .. } = record.clone();
        let filed = record.numbers.first().cloned();
        let (column, number) =
            filed.map(|(_, column, number)| (column, number)).unwrap_or_default();
        Patient { number, column, name, birth, pseudonym }
    }
}

impl Withdrawals {
    /// All lines, those of the current list first.
    pub fn findings(&self) -> Vec<Finding> {
        let mut all = Vec::from_iter(self.lines.iter().map(|line| self.finding(line)));
        all.sort_by_key(|finding| (finding.position.is_none(), finding.position));
        all
    }

    /// Notes the pseudonyms of patients whom no export has described.
    pub fn add_pseudonyms<'a>(&mut self, known: impl Iterator<Item = (PatientKey, &'a str)>) {
        for (key, pseudonym) in known.filter(|(key, _)| self.exclusion.patients.contains(key)) {
            let patient = Patient { pseudonym: pseudonym.to_owned(), ..Patient::default() };
            self.patients.entry(key).or_default().add(patient);
        }
    }

    /// Why the release must wait, and how to end that. It names lines only by their numbers.
    pub fn hold(&self) -> Option<Message> {
        let causes = [
            Status::Unmatched,
            Status::Ambiguous,
            Status::Duplicate,
            Status::NotWithdrawn,
            Status::Incomplete,
        ];
        let causes = causes.into_iter().filter_map(|status| self.explain(status));
        let causes = causes.reduce(|all, next| phrase!("{all}; {next}", "{all}；{next}"))?;
        let is_earlier = |line: &Line| line.status.holds() && line.position.is_none();
        let causes = match self.lines.iter().any(is_earlier) {
            true => phrase!(
                "{causes}; a corrected list replaces such an earlier line only for the same \
                 export, and otherwise `dismiss:` with its text ends it",
                "{causes}；更正后的清单只有用于同一批导出数据时才会取代此前的行，\
                 否则须写 `忽略：` 加上该行原文"
            ),
            false => causes,
        };
        Some(message!(
            "study.withdrawn",
            "the list of withdrawals holds the release; {causes}",
            "撤回清单有待处理，暂不发布；{causes}"
        ))
    }

    fn finding(&self, line: &Line) -> Finding {
        let describe = |key| self.patients.get(key).cloned().unwrap_or_default();
        let prefix = if line.intent == Intent::Consent { "+" } else { "" };
        Finding {
            position: line.position,
            text: format!("{prefix}{}", line.text),
            status: line.status,
            is_new: !line.is_delivered,
            found_by: line.found_by.clone(),
            patients: line.patients.iter().map(describe).collect(),
            doubtful: line.doubtful.iter().map(describe).collect(),
        }
    }

    fn explain(&self, status: Status) -> Option<Message> {
        let lines = self.lines.iter().filter(|line| line.status == status);
        let (current, earlier): (Vec<_>, Vec<_>) = lines.partition(|line| line.position.is_some());
        let mut positions = Vec::from_iter(current.iter().filter_map(|line| line.position));
        positions.sort_unstable();
        let more = if positions.len() > MAX_NAMED { ", …" } else { "" };
        let named = positions.iter().take(MAX_NAMED).map(usize::to_string);
        let (named, earlier) = (Vec::from_iter(named).join(", ") + more, earlier.len());
        let lines = match (positions.len(), earlier) {
            (0, 0) => return None,
            (1, 0) => phrase!("line {named}", "第 {named} 行"),
            (_, 0) => phrase!("lines {named}", "第 {named} 行"),
            (0, 1) => phrase!("a line of an earlier list", "此前清单中的 1 行"),
            (0, _) => phrase!("{earlier} lines of earlier lists", "此前清单中的 {earlier} 行"),
            _ => phrase!(
                "lines {named}, and {earlier} of earlier lists",
                "第 {named} 行及此前清单中的 {earlier} 行"
            ),
        };
        Some(phrase!("{lines}: {}", "{lines}：{}", status.describe()))
    }
}

impl Finding {
    /// A sentence on each of the first lines that are new or in the current list, and that hold
    /// nothing. It names patients by their pseudonyms alone.
    pub fn summarise(findings: &[Finding]) -> Vec<Message> {
        let shown = findings.iter().filter(|it| it.is_new || it.position.is_some());
        let mut shown = Vec::from_iter(shown.filter(|finding| !finding.status.holds()));
        shown.sort_by_key(|finding| (finding.status != Status::Overruled, !finding.is_new));
        shown.into_iter().take(MAX_NAMED).map(Finding::describe).collect()
    }

    fn describe(&self) -> Message {
        let line = match self.position {
            Some(line) => phrase!("withdrawals, line {line}", "撤回清单第 {line} 行"),
            None => phrase!("withdrawals, a line of an earlier list", "此前撤回清单中的一行"),
        };
        let status = self.status.describe();
        if self.patients.is_empty() {
            return phrase!("{line}: {status}", "{line}：{status}");
        }

        let pseudonyms = self.patients.iter().map(|patient| &*patient.pseudonym);
        let pseudonyms = Vec::from_iter(pseudonyms.filter(|name| !name.is_empty())).join(", ");
        let patient = match pseudonyms.is_empty() {
            true => phrase!("a patient", "一名患者"),
            false => phrase!("the patient {pseudonyms}", "患者 {pseudonyms}"),
        };
        let source = self.found_by.escape_debug().to_string();
        phrase!(
            "{line}: {patient}, found by `{source}`: {status}",
            "{line}：{patient}（依据 `{source}`）{status}"
        )
    }
}

impl Status {
    /// What it means, and what to do about it.
    pub fn describe(self) -> Message {
        match self {
            Self::Withdrawn => phrase!("withdrawn", "已撤回"),
            Self::Dismissed => phrase!(
                "dismissed, and applies if such a patient comes later",
                "已忽略；日后若出现该患者，仍会生效"
            ),
            Self::Consents => phrase!("may be included", "可以纳入"),
            Self::Overruled => phrase!(
                "stays withdrawn, because another line withdraws this patient",
                "仍为撤回状态，因为清单中另有一行撤回了该患者"
            ),
            Self::Unmatched => phrase!(
                "no patient has this number, so correct it or give their patient id, remove the \
                 line if it is no withdrawal, or write `dismiss:` before it if they are no patient \
                 yet",
                "没有患者使用此编号，请更正或改用患者编号；若并非撤回，请删去该行；\
                 若此人还不是患者，请在行首加上 `忽略：`"
            ),
            Self::Ambiguous => phrase!(
                "it does not name exactly one patient, or its name and number disagree, so check \
                 it and give each patient a line with only their number, or with its column as in \
                 `mrn: 1007`",
                "无法确定唯一的患者，或姓名与编号不符，请核对后每行只写一个编号，\
                 或注明所在列，如 `病案号: 1007`"
            ),
            Self::Duplicate => phrase!(
                "another record shares a number with this patient, so add that record's number to \
                 the list, or `+` and its number if it is somebody else's",
                "另有记录与该患者的某个编号相同，请将该记录的编号加入清单；\
                 若并非同一人，请写作 `+编号`"
            ),
            Self::NotWithdrawn => phrase!(
                "`+` takes a withdrawal back, but this patient has none, so remove the `+` or the \
                 line",
                "`+` 表示取消撤回，但该患者并未撤回，请删去 `+` 或整行"
            ),
            Self::Incomplete => phrase!(
                "earlier exports were too large to remember this patient's other numbers, so give \
                 each of them a line, and write `dismiss:` before those lines and this one; the \
                 patient stays withdrawn",
                "此前的导出数据过大，未能记住该患者的其他编号；请将这些编号各写一行，\
                 并在这些行及本行的行首加上 `忽略：`，该患者仍为撤回状态"
            ),
        }
    }
}

/// Shows no patient data.
impl std::fmt::Debug for Finding {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Finding { position, status, .. } = self;
        let mut fields = f.debug_struct("Finding");
        fields.field("position", position).field("status", status).finish_non_exhaustive()
    }
}

const MAX_NAMED: usize = 10;
