//! Finds the rules that the value of an observation may have had.
//!
//! Where the executor judges by content, the reader does not repeat that judgement, since it may
//! improve. It accepts each rule that the form of the value allows. A text passes for a result only
//! if all its words are those of results.

use medveil_deid_core::kind::Kind;

use super::listing::Course;
use super::segments::{Lister, PairedField};
use crate::attributes::repeats_attribute;
use crate::message::Line;
use crate::result_rule::{Choice, ResultFields, Treatment, is_single};
use crate::rules::{Fate, ValueRule};

/// The kinds with an action for single numbers. The likelier of two comes first.
const KINDS: [Kind; 4] = [Kind::Age, Kind::EventDate, Kind::Postcode, Kind::BirthDate];

impl Lister<'_> {
    /// The course of OBX-5. `unknown` is the rule for an unknown type.
    pub fn result(&self, field: &PairedField<'_>, line: &Line, unknown: u16) -> Course {
        let (message, rules) = (self.source.message, self.rules);
        let [_, _, value_type, code, _, value, unit] = message.fields::<7>(line);
        let fields = ResultFields { message, value_type, code, value, unit };
        let (treatment, kind) = match fields.choose(rules, unknown) {
            Choice::Settled(treatment, kind) => (treatment, kind),
            Choice::ByContent(typed) => return self.judged_result(field, &fields, typed),
        };

        let mut course = match treatment {
            Treatment::Published(rule) if rules.shifts(rules.field(rule)) => Course::removed(rule),
            Treatment::Misplaced(rule) => Course::removed(rule),
            Treatment::Usual(rule) | Treatment::Published(rule) => Course::new(rule),
        };
        course.is_removed |= self.is_recoded && repeats_attribute(field.segment, 5, kind);
        course
    }

    fn judged_result(
        &self,
        field: &PairedField<'_>,
        fields: &ResultFields<'_>,
        typed: &ValueRule,
    ) -> Course {
        let mut course = Course::new(typed.declared);
        course.alternatives = self.alternatives(fields, typed);

        // It may have been removed as a misplaced identifier.
        course.may_be_unread = field.released.is_empty();
        if field.released.is_empty() {
            return course;
        }

        // The value is counted for the rule that explains its release best.
        let is_same = self.source.bytes(&field.source) == self.released.bytes(&field.released);
        let is_number = is_single(self.released.message, &field.released);
        let declared = self.rules.field(typed.declared).main().fate;
        let explains = course.alternatives.iter().position(|other| {
            match (declared, self.rules.field(*other).main().fate) {
                (_, Fate::Remove) => false,
                (Fate::Remove, _) => true,
                (_, Fate::Keep) => is_same,
                (Fate::Keep, Fate::Apply(_)) => !is_same,
                (Fate::Apply(own), Fate::Apply(_)) => {
                    !is_same && is_number && self.rules.action(own).cleans_text
                }
            }
        });
        if let Some(at) = explains {
            std::mem::swap(&mut course.rule, &mut course.alternatives[at]);
        }
        course
    }

    /// The rules for the other kinds that a value may be of.
    fn alternatives(&self, fields: &ResultFields<'_>, typed: &ValueRule) -> Vec<u16> {
        let (rules, mut found) = (self.rules, Vec::new());
        let is_number = is_single(fields.message, &fields.value);
        if !is_number && !typed.is_text {
            return found;
        }

        let mut is_result = typed.is_text;
        for observation in fields.observations(typed) {
            is_result = is_result
                && typed.takes_result(&observation, rules)
                && observation.has_only_result_words();
            for kind in KINDS.into_iter().filter(|kind| is_number && observation.may_be(*kind)) {
                match fields.treatment_as(kind, typed, rules) {
                    Treatment::Usual(rule) if rule != typed.declared => found.push(rule),
                    _ => {}
                }
            }
        }
        found.extend(typed.for_kind(Kind::LaboratoryValue).filter(|_| is_result));
        found
    }
}
