//! Turns the classifier's doubts into questions.

use medveil_deid_core::action::Change;
use medveil_deid_core::kind::Kind;
use medveil_schema::{Assessment, Doubt, Topic};
use medveil_words::Words;

use super::question::{Answer, Urgency};
use super::{Inspection, Place, edited, words};

impl Inspection<'_> {
    pub(super) fn ask_about_doubts(&mut self, doubts: &[Doubt]) {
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

    fn find(&self, file: &str, name: &str) -> Option<Place> {
        let table = self.tables.binary_search_by(|table| table.file.as_str().cmp(file)).ok()?;
        let column = self.tables[table].position(name)?;
        (self.samples(table).get(column)?.labels.len() > 0).then_some((table, column))
    }

    fn ask_about_doubt(&mut self, place: Place, doubt: &Assessment) {
        let (own, now) = (self.column(place), self.treatment(place));
        let mut answers = vec![self.confirming(place)];
        let mut urgency = match doubt.topic {
            Topic::Key => Urgency::LooseKey,
            Topic::Patient => Urgency::BrokenJoin,
            _ if now.is_kept() => Urgency::PossibleLeak,
            _ => Urgency::Loss,
        };
        if let Some(runner_up) = &doubt.runner_up {
            let other = edited(runner_up.clone(), |other| other.name.clone_from(&own.name));
            let otherwise = self.treatment_of(place.0, &other);
            // A doubt that makes no difference under this plan is not worth a question.
            if doubt.topic == Topic::Kind && now.agrees(own, (&otherwise, &other)) {
                return;
            }
            if doubt.topic == Topic::Kind && otherwise.change == Change::Removed {
                urgency = urgency.min(Urgency::PossibleLeak);
            }
            let answer = other.kind.map_or_else(Answer::keep, |kind| Answer::kind(kind, &[]));
            if answer.name != answers[0].name {
                answers.push(answer.declaring(self.declaration(place, other)));
            }
        }
        let parents = doubt.parents.iter().filter_map(|(file, name)| self.find(file, name));
        answers.extend(parents.take(3).map(|parent| self.joining(place, parent)));
        self.ask(place, urgency, describe(doubt), answers);
    }
}

fn describe(doubt: &Assessment) -> Words {
    let clues = || doubt.evidence.iter().map(|clue| clue.text());
    let en = clues().map(|text| text.en).collect::<Vec<_>>().join("; ");
    let zh = clues().map(|text| text.zh).collect::<Vec<_>>().join("；");
    let reading = |kind: Option<Kind>| match kind {
        Some(kind) => (format!("`{kind}`"), kind.title().zh),
        None => ("study content".to_owned(), "研究内容"),
    };
    let (taken, taken_zh) = reading(doubt.column.kind);
    let runner_up = doubt.runner_up.as_ref().filter(|other| other.kind != doubt.column.kind);
    match runner_up.map(|other| reading(other.kind)) {
        Some((other, other_zh)) => words!(
            "is taken for {taken}, but may be {other} ({en})",
            "被判定为{taken_zh}，但也可能是{other_zh}（{zh}）"
        ),
        None => words!("is taken for {taken} ({en})", "被判定为{taken_zh}（{zh}）"),
    }
}
