//! Compares a row as it was sent, as it came back, and as the dictionary has it now.

use std::collections::{BTreeMap, BTreeSet};

use medveil_errors::{Message, message};
use medveil_intake::dictionary_entries::STANDARD;
use medveil_words::{Text, Words};

use super::answers::canonical;
use super::remarks;
use super::rows::ImportedRow;
use super::stamp::RowStamp;
use crate::sheet::Aspect;
use crate::sheet::export::{RowSubject, SheetField};
use crate::sheet::model::SheetError;

pub(super) const MEANING: SheetField = SheetField::Choice(Aspect::Meaning);
const LEAVES: SheetField = SheetField::Choice(Aspect::Leaves);

/// A row of the sheet as it would be written now.
pub(super) struct PresentRow<'a> {
    pub(super) subject: RowSubject<'a>,
    pub(super) cells: BTreeMap<SheetField, Words>,
    /// Whether a person has confirmed or withheld it.
    pub(super) is_decided: bool,
    /// Whether the dictionary lacks its table, so that a sheet may bring earlier confirmations.
    pub(super) is_undescribed: bool,
}

/// The three versions of a row.
pub(super) struct RowVersions<'a> {
    pub(super) sent: Option<RowStamp<'a>>,
    pub(super) returned: &'a ImportedRow,
    pub(super) present: &'a PresentRow<'a>,
}

/// What a returned row asks for.
pub(super) enum RowOutcome {
    Nothing,
    /// It has no edit, and the dictionary has changed since.
    Outdated,
    Unknown,
    /// It is confirmed, with the answers in these fields.
    Confirmed(Vec<SheetField>),
}

impl RowVersions<'_> {
    /// `notes` has the phrases that Medveil itself writes.
    pub(super) fn outcome(&self, notes: &BTreeSet<String>) -> Result<RowOutcome, SheetError> {
        self.refuse_remarks(notes)?;
        let name = self.returned.get(SheetField::ConfirmedBy);
        let is_signed = !name.is_empty() && self.is_edited(SheetField::ConfirmedBy);
        if is_signed && remarks::declines(name)
            || self
                .answers()
                .any(|it| remarks::is_unknown(self.returned.get(it)) && self.is_edited(it))
        {
            return Ok(RowOutcome::Unknown);
        }
        let is_person = !name.is_empty() && !name.starts_with(STANDARD);
        if is_signed && is_person && !remarks::is_name(name) {
            return Err(message!(
                "sheet.unread",
                "the text under `Confirmed by` is not a name; write a name alone, or `Do not know`",
                "“确认人”一栏填写的不是姓名；请只填写姓名，或填写“不清楚”"
            ));
        }

        if self.has_former_proposal() {
            return Ok(RowOutcome::Outdated);
        }

        let is_carried = is_person && !is_signed && self.present.is_undescribed;
        let different = self.answers().filter(|field| self.differs(*field));
        let different = different.filter(|field| !self.is_void(*field, is_carried));
        let (edits, outdated): (Vec<_>, Vec<_>) =
            different.partition(|field| is_carried || self.is_edited(*field));
        let is_open = self.now(SheetField::ConfirmedBy).is_empty();
        if edits.is_empty() {
            let confirms = is_open && is_person && (is_signed || is_carried);
            return Ok(match outdated.is_empty() {
                true if confirms => RowOutcome::Confirmed(edits),
                true => RowOutcome::Nothing,
                false => RowOutcome::Outdated,
            });
        }

        // An answer rests on the meaning beside it, and a first confirmation on the whole row.
        let premise = outdated.iter().find(|it| (is_open || **it == MEANING) && !self.removes());
        if let Some(field) = edits.iter().find(|field| self.conflicts(**field)).or(premise) {
            return Err(self.conflict(*field));
        }
        if !is_person {
            return Err(message!(
                "sheet.no_name",
                "it differs from the present proposal, but has no name under `Confirmed by`",
                "该行与当前的建议不同，却未填写“确认人”"
            ));
        }
        Ok(RowOutcome::Confirmed(edits))
    }

    /// One edit in words.
    pub(super) fn describe(&self, field: SheetField) -> Words {
        let (Text { en, zh }, name) = (field.title(), self.name());
        let (old, by) = (&self.present.cells[&field], self.returned.get(SheetField::ConfirmedBy));
        let new = match field {
            // It is typed text, and may name a patient.
            SheetField::Reason => "…",
            _ => self.returned.get(field),
        };
        let [old_en, old_zh, new] =
            [&*old.en, &*old.zh, new].map(|it| if it.is_empty() { "–" } else { it });
        Words::new(
            format!("{}: {en}: {old_en} -> {new} ({by})", name.en),
            format!("{}：{zh}：{old_zh} -> {new}（{by}）", name.zh),
        )
    }

    pub(super) fn name(&self) -> &Words {
        &self.present.cells[&SheetField::Name]
    }

    fn refuse_remarks(&self, notes: &BTreeSet<String>) -> Result<(), SheetError> {
        let mut filled = self.returned.cells.iter().filter(|(_, cell)| !cell.is_empty());
        let remark = filled.find(|(field, cell)| match (**field, &self.sent) {
            (SheetField::Name | SheetField::ConfirmedBy | SheetField::Stamp, _) => false,
            // A remark here would switch the check off.
            (SheetField::Reason, _) if self.is_edited(**field) && !remarks::is_unknown(cell) => {
                !self.may_be_disputed()
            }
            (field, _) if self.is_answer(field) => false,
            (SheetField::Notes, None) => !remarks::phrases(cell).is_subset(notes),
            (SheetField::Line, None) => remarks::objects(cell),
            (SheetField::Input | SheetField::Output, None) => false,
            // A choice that was filled down a column says nothing new, unless it removes a table.
            (SheetField::Choice(aspect), _) => {
                super::answers::choice(aspect, cell).is_err()
                    || matches!(self.present.subject, RowSubject::Table(_))
                        && aspect == Aspect::Leaves
                        && self.canonical(LEAVES, cell) != "keep"
            }
            (field, _) => self.is_edited(field),
        });
        remark.map_or(Ok(()), |(field, _)| Err(remarks::unread(Some(*field))))
    }

    /// Whether a row without a stamp still has what an earlier version proposed: study content for
    /// a column that is now protected, or a question that is no longer asked.
    fn has_former_proposal(&self) -> bool {
        let RowSubject::Column(entry) = self.present.subject else { return false };
        let meaning = self.canonical(MEANING, self.returned.get(MEANING));
        let is_content = matches!(&*meaning, "number" | "category" | "code" | "measure");
        let is_unanswered = self.returned.get(LEAVES).is_empty()
            && !entry.needs_answer
            && !self.answers().any(|field| self.differs(field));
        self.sent.is_none()
            && (entry.is_precaution && is_content && !self.removes() || is_unanswered)
    }

    /// The fields of the file that take an answer in this row.
    fn answers(&self) -> impl Iterator<Item = SheetField> {
        self.returned.cells.keys().copied().filter(|field| self.is_answer(*field))
    }

    fn is_answer(&self, field: SheetField) -> bool {
        use SheetField::{Choice, Detail, Joins, Placeholders, Reason};
        match self.present.subject {
            RowSubject::Table(_) => matches!(field, MEANING | Detail(_)),
            RowSubject::Question(_) => field == MEANING,
            RowSubject::Column(_) => {
                matches!(field, Choice(_) | Detail(_) | Joins | Placeholders | Reason)
            }
        }
    }

    /// Whether a cell is empty because its question does not apply to the row's meaning.
    fn is_void(&self, field: SheetField, is_carried: bool) -> bool {
        self.returned.get(field).is_empty()
            && match field {
                SheetField::Choice(aspect) => aspect > Aspect::Leaves,
                SheetField::Detail(_) => is_carried || self.differs(MEANING),
                _ => false,
            }
    }

    /// Whether the check has an objection to overrule, or may get one from this row's answers.
    fn may_be_disputed(&self) -> bool {
        matches!(self.present.subject, RowSubject::Column(entry)
            if entry.is_disputed || entry.overruled.is_some() || entry.is_derived()
                || self.is_edited(MEANING) || self.is_edited(LEAVES))
    }

    fn is_edited(&self, field: SheetField) -> bool {
        match &self.sent {
            Some(sent) => !sent.had(field, self.returned.get(field)),
            None => self.differs(field),
        }
    }

    /// Whether the returned cell differs from the present one. Without a stamp, an empty cell may
    /// be an open question.
    fn differs(&self, field: SheetField) -> bool {
        let cell = self.returned.get(field);
        let is_silent = cell.is_empty() && self.sent.is_none() && field == LEAVES;
        !is_silent && self.canonical(field, cell) != self.canonical(field, self.now(field))
    }

    /// Whether an edit would overwrite a decision that its author has not seen. Without a stamp
    /// nobody can tell, and only a removal is safe.
    fn conflicts(&self, field: SheetField) -> bool {
        self.present.is_decided
            && match &self.sent {
                Some(sent) => !sent.had(field, self.now(field)),
                None => field != LEAVES || !self.removes(),
            }
    }

    fn conflict(&self, field: SheetField) -> SheetError {
        let (Text { en, zh }, name) = (field.title(), self.name().en.escape_debug().to_string());
        let cause = match self.sent {
            Some(_) => {
                Text::new("has changed since the sheet was written", "在确认表导出后已有变动")
            }
            None => Text::new(
                "is decided otherwise, and this sheet does not record what it proposed",
                "已有不同的决定，而这份确认表未记录导出时的内容",
            ),
        };
        Message::new(
            "sheet.conflict",
            format!(
                "`{en}` of `{name}` {}; delete this row, and answer for it on a new sheet",
                cause.en
            ),
            format!("`{name}` 的“{zh}”{}；请删除该行，在新导出的确认表中重新作答", cause.zh),
        )
    }

    fn removes(&self) -> bool {
        self.canonical(LEAVES, self.returned.get(LEAVES)) == "remove"
    }

    fn now(&self, field: SheetField) -> &str {
        &self.present.cells[&field].en
    }

    fn canonical(&self, field: SheetField, cell: &str) -> String {
        canonical(self.present.subject, field, cell)
    }
}
