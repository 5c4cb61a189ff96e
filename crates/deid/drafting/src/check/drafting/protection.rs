//! Gives a kept column that discloses a protected one that column's treatment.

use medveil_deid_core::action::Change;
use medveil_deid_core::kind::Kind;
use medveil_schema::{Column, KnownAs, ValueType};
use medveil_words::Words;

use super::joins::referencing;
use crate::check::concern::ColumnConcern;
use crate::check::disclosure::{ColumnDisclosure, ColumnRelation};
use crate::check::question::Answer;
use crate::check::sample::ColumnSample;
use crate::check::treatment::ActionBasis;
use crate::check::{ColumnId, DoubtSubject, Inspection, edited};

impl Inspection<'_> {
    pub(in crate::check) fn protect(
        &mut self,
        place: ColumnId,
        (source, other): (ColumnId, &ColumnSample),
        found: &ColumnDisclosure,
        evidence: Words,
    ) {
        let (before, after) =
            (self.column(place).clone(), self.like(place, source, found.relation));
        let protect = self.protection(place, after.clone());
        // The plan's author has decided about a column that a rule names.
        let is_free = self.treatment(place).basis != ActionBasis::Name && !before.required;
        let concern = if found.is_firm && is_free {
            if matches!(
                found.relation,
                ColumnRelation::EndsOnCommonDay | ColumnRelation::SpansDates
            ) {
                self.emptied_durations.insert(before.name.clone());
            }
            self.change(place, after, &evidence);
            ColumnConcern::Protected
        } else if found.is_firm {
            ColumnConcern::Leak
        } else {
            ColumnConcern::PossibleLeak
        };
        let keep = Answer::keep().declaring(self.declaration(place, before));
        let answers = if found.is_firm { vec![protect, keep] } else { vec![keep, protect] };
        let own = self.sample(place);
        if let Some(question) = self.ask(place, concern, evidence, answers) {
            question.show_beside(own, other);
            // Many columns go with a flag, and terms go with the times at which they were in use.
            let is_usual = match found.relation {
                ColumnRelation::Determines => other.labels.len() <= 3,
                ColumnRelation::Groups => {
                    self.column(source).kind == Some(Kind::EventDate)
                        && own.percent(|text| text.contains(char::is_numeric)) < 50
                }
                _ => false,
            };
            if is_usual && !found.is_firm {
                self.demoted.insert(place, DoubtSubject::Other);
            }
        }
    }

    /// The model under which a column is treated like `source`. If the action cannot read its
    /// values, or the plan would choose another action, it is emptied.
    fn like(&self, place: ColumnId, source: ColumnId, relation: ColumnRelation) -> Column {
        let (own, other) = (self.column(place), self.column(source));
        let treatment = self.treatment(source);
        let bare = Column::clone(own);
        let like = match relation {
            _ if treatment.change == Change::Removed => None,
            // Pseudonyms would make a key of a row counter, and text of its numbers.
            _ if treatment.change.is_token() && self.sample(place).is_sorted => None,
            // `of` and `unit` may name columns that only the other table has.
            _ if source.0 != place.0 && (other.of.is_some() || other.unit.is_some()) => None,
            ColumnRelation::Copies => Some(edited(referencing(own, other), |column| {
                column.at.take_if(|_| source.0 != place.0);
                column.since.take_if(|_| source.0 != place.0);
            })),
            ColumnRelation::Converts(unit) => Some(edited(bare, |column| {
                (column.kind, column.value_type) = (other.kind, ValueType::Number);
                column.unit = Some(unit.to_owned());
            })),
            ColumnRelation::NamesSex => {
                Some(edited(bare, |column| column.known_as = Some(KnownAs::Demographic)))
            }
            ColumnRelation::Relabels if treatment.change == Change::Kept => {
                Some(edited(bare, |column| column.kind = other.kind))
            }
            _ => None,
        };
        let agrees =
            |like: &Column| self.treatment_of(place.0, like).agrees(like, (&treatment, other));
        like.filter(agrees).unwrap_or_else(|| self.emptied(place))
    }
}
