//! Cleans the value of an observation, OBX-5, whose content may overrule its type.

use std::ops::Range;

use medveil_deid_core::kind::Kind;

use super::fields::OpenSegment;
use super::{Stop, Walk};
use crate::message::find;
use crate::named::{named, order_numbers};
use crate::observation::OwnIdentifiers;
use crate::result_rule::{Choice, ResultFields, Treatment};
use crate::rules::{NO_RULE, ValueRule};

impl Walk<'_, '_> {
    /// Cleans OBX-5, and returns its kind if that differs from what OBX-2 declares. `unknown` is
    /// the rule for an unknown type.
    pub(super) fn result(
        &mut self,
        segment: &OpenSegment<'_>,
        unknown: u16,
        value: Range<usize>,
    ) -> Result<Option<Kind>, Stop> {
        let (message, rules) = (self.message, &self.executor.rules);
        let next = segment.line.end.min(value.end + 1);
        let fields = ResultFields {
            message,
            value_type: segment.value_type.clone(),
            code: segment.code.clone(),
            value: value.clone(),
            unit: next..find(&message.shape, next..segment.line.end, message.separators.field),
        };
        let (treatment, kind) = match fields.choose(rules, unknown) {
            Choice::Settled(treatment, kind) => (treatment, kind),
            Choice::ByContent(typed) => self.choose_by_content(&fields, typed),
        };

        match treatment {
            Treatment::Usual(rule) => self.field(rules.field(rule), value)?,
            Treatment::Published(rule) => self.published_date(rules.field(rule), value)?,
            Treatment::Misplaced(_) => {
                self.misplaced += 1;
                self.remove(value);
            }
        }
        Ok(kind)
    }

    fn choose_by_content(
        &mut self,
        fields: &ResultFields<'_>,
        typed: &ValueRule,
    ) -> (Treatment, Option<Kind>) {
        let rules = &self.executor.rules;
        let kind = self.judge(fields, typed);

        // The last line of a report may be half a telephone number.
        let is_result = typed.is_text && kind == Some(Kind::LaboratoryValue);
        let Some(kind) = kind.filter(|_| !(is_result && self.is_in_prose(fields.value.start)))
        else {
            return (Treatment::Usual(typed.declared), None);
        };

        let treatment = fields.treatment_as(kind, typed, rules);
        if let Treatment::Usual(field) = treatment
            && rules.field(field).main().rule != NO_RULE
        {
            self.scratch.notices.used_rules.insert(rules.field(field).main().rule.into());
        }
        (treatment, Some(kind))
    }

    /// The kind of a value by its content and by the name of its observation.
    fn judge(&self, fields: &ResultFields<'_>, typed: &ValueRule) -> Option<Kind> {
        let (message, rules) = (self.message, &self.executor.rules);
        let own = self.own.get_or_init(|| {
            let all =
                named(message, self.lines).into_iter().chain(order_numbers(message, self.lines));
            OwnIdentifiers::new(all.filter(|(kind, _)| rules.hidden.contains(kind)))
        });

        let mut is_result = true;
        for observation in fields.observations(typed) {
            // Text that repeats an identifier is no result, but its own rule can clean it.
            let repeated = own.find(&observation);
            let found = repeated.filter(|_| !typed.is_text).or_else(|| observation.identifier());
            let is_sentence = typed.is_text && observation.value().split(' ').count() > 3;
            if found.is_some() {
                return found.filter(|_| !is_sentence);
            }
            is_result &= typed.takes_result(&observation, rules)
                && repeated.is_none()
                && observation.is_result();
        }
        is_result.then_some(Kind::LaboratoryValue)
    }
}
