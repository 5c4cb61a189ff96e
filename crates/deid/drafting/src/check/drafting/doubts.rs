//! Turns the classifier's doubts into questions.

use medveil_deid_core::action::Change;
use medveil_deid_core::detect::header_kind;
use medveil_deid_core::kind::{Class, Kind};
use medveil_schema::{Assessment, Clue, Doubt, Topic, ValueType};
use medveil_words::{Words, words};

use crate::check::concern::ColumnConcern;
use crate::check::doubt::{DoubtSubject, DoubtsByColumn};
use crate::check::question::Answer;
use crate::check::{ColumnId, Inspection, edited};

impl Inspection<'_> {
    pub(in crate::check) fn ask_about_doubts(&mut self, doubts: &[Doubt]) {
        for Doubt { assessment, also, .. } in doubts {
            let others = also.iter().map(|(file, name)| (file, name));
            let start = self.questions.len();
            for (file, name) in
                [(&assessment.file, &assessment.column.name)].into_iter().chain(others)
            {
                if let Some(place) = self.find(file, name) {
                    self.ask_about_doubt(place, assessment);
                }
            }
            let mut asked = self.questions.split_off(start).into_iter();
            if let Some(mut first) = asked.next() {
                asked.for_each(|question| first.absorb(question));
                self.questions.push(first);
            }
        }
    }

    /// Keeps the doubts with little evidence from demanding an answer on the sheet.
    pub(in crate::check) fn demote(&self, doubts: &mut DoubtsByColumn) {
        for (place, subject) in &self.demoted {
            let key = (self.tables[place.0].file.clone(), self.column(*place).name.clone());
            let doubt = doubts.get_mut(&key);
            if let Some(doubt) = doubt.filter(|doubt| doubt.subject == DoubtSubject::Leak) {
                doubt.subject = *subject;
            }
        }
    }

    /// A refusal for each patient number that stands for different people at different sites. No
    /// treatment protects them: they would get one pseudonym, and one's records be the other's.
    pub(in crate::check) fn merged_patients(&self, doubts: &[Doubt]) -> Vec<Words> {
        let columns = doubts.iter().map(|doubt| &doubt.assessment);
        let merged = columns.filter(|found| found.evidence.contains(&Clue::SeveralSites));
        let places = merged.filter_map(|found| self.find(&found.file, &found.column.name));
        let refusal = |place: ColumnId| {
            let name = self.name(place);
            words!(
                "{name} has different birth dates or sexes for one number at different sites, so \
                 several people would get one pseudonym; export the site as part of the number, \
                 or confirm with `medveil review` that they are the same people",
                "{name} 的同一编号在不同院区对应不同的出生日期或性别，多人会得到同一假名；\
                 请在导出时把院区代码加在编号之前，或用 `medveil review` 确认他们是同一人"
            )
        };
        places.filter(|place| !self.is_reviewed(*place)).map(refusal).collect()
    }

    /// Whether a column counts as text only because nothing else fits. The cleaner needs sentences,
    /// and would release most of a list of streets.
    fn may_be_no_text(&self, place: ColumnId) -> bool {
        let is_brief = |text: &str| text.len() <= 60 && !text.contains('。');
        header_kind(&self.column(place).name) != Some(Kind::FreeText)
            && self.sample(place).percent(is_brief) >= 70
    }

    fn find(&self, file: &str, name: &str) -> Option<ColumnId> {
        let table = self.tables.binary_search_by(|table| table.file.as_str().cmp(file)).ok()?;
        let column = self.tables[table].position(name)?;
        (self.samples(table).get(column)?.distinct > 0).then_some((table, column))
    }

    fn ask_about_doubt(&mut self, place: ColumnId, doubt: &Assessment) {
        let (own, now) = (self.column(place), self.treatment(place));
        let mut answers = vec![self.confirming(place)];
        if doubt.topic == Topic::Patient && doubt.evidence.first() == Some(&Clue::Neighbours) {
            answers.push(self.keeping(place));
        }
        let mut concern = match doubt.topic {
            Topic::Key => ColumnConcern::LooseKey,
            Topic::Patient => ColumnConcern::BrokenJoin,
            _ if now.is_kept() => possible_leak(doubt.runner_up_kind()),
            _ if own.kind == Some(Kind::FreeText) => ColumnConcern::LostText,
            _ if now.change.is_token() => ColumnConcern::Pseudonymised,
            _ => ColumnConcern::Loss,
        };
        if let Some(runner_up) = &doubt.runner_up {
            let other = edited(runner_up.clone(), |other| other.name.clone_from(&own.name));
            let otherwise = self.treatment_of(place.0, &other);
            // A doubt that makes no difference under this plan is not worth a question.
            if doubt.topic == Topic::Kind && now.agrees(own, (&otherwise, &other)) {
                return;
            }
            let is_screened = other.value_type == ValueType::Narrative;
            if doubt.topic == Topic::Kind && is_screened && now.change != Change::Removed {
                if !self.may_be_no_text(place) {
                    return;
                }
                concern = ColumnConcern::TypedText;
            }
            if doubt.topic == Topic::Kind && otherwise.change == Change::Removed && !now.is_kept() {
                concern = ColumnConcern::PossibleLeak;
            }
            let answer = other.kind.map_or_else(Answer::keep, |kind| Answer::kind(kind, &[]));
            if answer.name != answers[0].name && !is_screened {
                answers.push(answer.declaring(self.declaration(place, other)));
            }
        }
        let parents = doubt.parents.iter().filter_map(|(file, name)| self.find(file, name));
        answers.extend(parents.take(3).map(|parent| self.joining(place, parent)));
        if self.ask(place, concern, describe(doubt), answers).is_some() {
            // The sheet asks about these by their signs.
            self.demoted.insert(place, DoubtSubject::Guess);
        }
    }
}

/// The concern about a kept column that may be of this kind.
fn possible_leak(kind: Option<Kind>) -> ColumnConcern {
    match kind {
        Some(Kind::Age | Kind::BirthDate | Kind::EventDate) => ColumnConcern::AgeOrDate,
        Some(Kind::Geography | Kind::Postcode | Kind::DivisionCode) => ColumnConcern::Place,
        Some(Kind::FreeText) => ColumnConcern::TypedText,
        Some(kind) if kind.class() == Class::DirectIdentifier => ColumnConcern::Identifier,
        Some(_) => ColumnConcern::Attribute,
        None => ColumnConcern::PossibleLeak,
    }
}

fn describe(doubt: &Assessment) -> Words {
    let clues = || doubt.evidence.iter().map(|clue| clue.text());
    let en = clues().map(|text| text.en).collect::<Vec<_>>().join("; ");
    let zh = clues().map(|text| text.zh).collect::<Vec<_>>().join("；");
    let reading = |kind: Option<Kind>| match kind {
        Some(kind) => words(format!("`{kind}`"), kind.title().zh),
        None => words("study content", "研究内容"),
    };
    let Words { en: taken, zh: taken_zh } = reading(doubt.column.kind);
    let runner_up = doubt.runner_up.as_ref().filter(|other| other.kind != doubt.column.kind);
    match runner_up.map(|other| reading(other.kind)) {
        Some(Words { en: other, zh: other_zh }) => words!(
            "is taken for {taken}, but may be {other} ({en})",
            "被判定为{taken_zh}，但也可能是{other_zh}（{zh}）"
        ),
        None => words!("is taken for {taken} ({en})", "被判定为{taken_zh}（{zh}）"),
    }
}
