//! The rules of a plan for FHIR, compiled and bound to a study. The executor applies them, and the
//! [reader of fields](crate::FhirFields) states what they require.

use std::sync::Arc;

use medveil_deid_core::action::{
    Cell, Change, Effect, Method, ParameterError, Reads, Secret, Site, Takes, Transform,
};
use medveil_deid_core::identity::PatientIndex;
use medveil_deid_core::kind::Kind;
use medveil_deid_core::loss::Loss;
use medveil_deid_core::plan::{Invalid, Knowledge, Match, Plan, Rule, Unmatched};
use medveil_deid_core::study::{NoiseKey, Study};
use medveil_errors::Coded;

use crate::automaton::{Automaton, Form, Policy, Program, RuleEffect, RuleId, Scope};
use crate::conditional::ConditionalReferences;
use crate::facts::trait_kind;
use crate::path::{Path, PathError};
use crate::people::PatientFinder;
use crate::scan::Skimmer;
use crate::security::Labels;
use crate::selection::Filter;
use crate::walk::{Tape, Walker, What};

/// A plan's rules for FHIR. Threads share them.
pub struct FhirRules {
    program: Arc<Program>,
    pub(crate) actions: Vec<Prepared>,
    pub(crate) filters: Vec<Filter>,
    /// The place of each rule in the plan.
    pub(crate) numbers: Vec<usize>,
    pub(crate) invalid: Invalid,
    pub(crate) references: Arc<ConditionalReferences>,
    pub(crate) patients: Option<Arc<PatientIndex>>,
    /// Whether comments and conclusions are outside the grant of a release.
    pub(crate) withholds_comments: bool,
    /// Whether local recoding may omit diagnoses and procedures.
    pub(crate) recodes_visits: bool,
    /// The first `lookup` rule.
    lookup: Option<usize>,
    /// For actions that do not read their record.
    blank_noise: NoiseKey,
}

/// A rule of the plan that cannot be applied to FHIR.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Coded)]
#[error("rule {}: {fault}", rule + 1)]
#[coded(fault, "第 {} 条规则：{fault}", rule + 1)]
pub struct FhirPlanError {
    /// The rule, counted from 0.
    pub rule: usize,
    /// The reason.
    pub fault: FhirPlanFault,
}

/// The reasons why a rule cannot be applied to FHIR.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Coded)]
pub enum FhirPlanFault {
    /// The path is not understood.
    #[error("`match.fhir`, {0}")]
    #[coded(_0, "`match.fhir`，{_0}")]
    Path(PathError),
    /// The action cannot be bound to the study.
    #[error("{0}")]
    Action(ParameterError),
}

/// A rule's action, bound to its study.
pub(crate) struct Prepared {
    /// The transformation of one value; `None` for a rule that keeps or removes every value.
    pub transform: Option<ByKind>,
    /// Whether the outcome depends on the value alone, so that equal values stay equal everywhere.
    pub by_value: bool,
    /// The label that resources get.
    pub labels: Labels,
    /// Whether the action replaces identities. It then replaces only the id in a reference.
    pub identity: bool,
    /// Whether the key holder can restore the replaced values.
    pub restorable: bool,
    /// Whether the action moves dates by a shift that the plan relies on, which requires a day.
    pub shifts: bool,
    /// Whether the action adds noise.
    pub is_noisy: bool,
    /// The JSON that stands for each object, if the action replaces objects.
    pub substitute: Option<String>,
    /// The privacy loss that its noise causes for one value: in millionths of epsilon, and delta in
    /// units of `10^-12`.
    pub cost: (u64, u64),
}

/// An action bound to the kinds of values that its elements can have.
pub(crate) struct ByKind {
    /// For values of no particular kind.
    pub plain: Box<dyn Transform>,
    /// For values of each of [`Form::KINDS`].
    pub kinds: [Box<dyn Transform>; Form::KINDS.len()],
}

impl FhirRules {
    /// Compiles the rules and binds their actions. If `is_recoded`, a patient's attributes are left
    /// [unpooled](Plan::prepare_unpooled), so a recoder must follow.
    pub fn new(plan: &Plan, study: &Study, is_recoded: bool) -> Result<Self, FhirPlanError> {
        let (mut actions, mut paths, mut numbers) = (Vec::new(), Vec::new(), Vec::new());
        for (rule, found) in plan.rules.iter().enumerate() {
            let Match::Fhir(text) = &found.matcher else { continue };
            if plan.skips(found, "", text, trait_kind(text)) {
                continue;
            }
            let path = Path::parse(text)
                .map_err(|error| FhirPlanError { rule, fault: FhirPlanFault::Path(error) })?;
            let action = Prepared::new(plan, found, text, study, is_recoded)
                .map_err(|error| FhirPlanError { rule, fault: FhirPlanFault::Action(error) })?;
            actions.push(action);
            paths.push((path, effect(found)));
            numbers.push(rule);
        }

        let unmatched = match plan.head.unmatched {
            Unmatched::Drop => Policy::Drop,
            Unmatched::Keep => Policy::Keep,
        };
        Ok(FhirRules {
            program: Arc::new(Program::new(&paths, unmatched, unmatched)),
            lookup: actions.iter().position(Prepared::is_lookup),
            actions,
            filters: Filter::all(plan, study)?,
            numbers,
            invalid: plan.head.invalid,
            references: Arc::default(),
            patients: study.patients().filter(|index| index.concerns_resources()).cloned(),
            withholds_comments: study.extract().is_some_and(|given| given.withholds_comments()),
            recodes_visits: plan.recodes_locally()
                && Knowledge::assumed_by(plan) == Knowledge::OneVisit,
            blank_noise: study.noise(""),
        })
    }

    /// Follows these references in all later files.
    pub fn follow(&mut self, references: ConditionalReferences) {
        self.references = Arc::new(references);
    }

    #[inline]
    pub(crate) fn action(&self, rule: RuleId) -> &Prepared {
        &self.actions[rule as usize]
    }

    /// An automaton for one thread.
    pub(crate) fn automaton(&self) -> Automaton {
        Automaton::new(Arc::clone(&self.program))
    }

    pub(crate) fn patient_finder(&self) -> PatientFinder {
        PatientFinder::new(Arc::clone(&self.references), self.patients.clone())
    }

    /// The action that gives patients their numbers from a roster, with the index of patients.
    pub(crate) fn lookup(&self) -> Option<(&dyn Transform, &PatientIndex)> {
        let action = self.actions[self.lookup?].transform.as_ref()?;
        Some((&*action.plain, self.patients.as_deref()?))
    }

    /// Whether the [lookup](Self::lookup) leaves out the patient with this canonical id.
    pub(crate) fn leaves_out(&self, patient: &str) -> bool {
        self.lookup().is_some_and(|(lookup, index)| {
            let number = index.released_number(patient).unwrap_or(patient);
            apply_alone(lookup, number, &self.blank_noise).0 == Some(Effect::DropRecord)
        })
    }

    /// Whether the plan removes an identifier of this system from resources of a type, or a part of
    /// it.
    pub(crate) fn removes_identifier(ty: &str, system: &str, automaton: &mut Automaton) -> bool {
        let identifier = serde_json::json!({ "system": system, "value": "0" });
        let sample =
            serde_json::json!({ "resourceType": ty, "identifier": [identifier] }).to_string();
        let mut tape = Tape::default();
        Walker::new(&sample, automaton, &mut tape, &mut Skimmer::default(), false).record().is_ok()
            && tape.entries.iter().any(|entry| matches!(entry.what, What::Remove))
    }
}

impl Prepared {
    fn new(
        plan: &Plan,
        rule: &Rule,
        path: &str,
        study: &Study,
        is_recoded: bool,
    ) -> Result<Prepared, ParameterError> {
        let Method { name: method, change, .. } = *rule.action.method();
        let transform = match effect(rule) {
            RuleEffect::Keep | RuleEffect::Remove => None,
            RuleEffect::Apply(_) | RuleEffect::Replace => {
                let site =
                    Site { study, kind: trait_kind(path).filter(|_| is_recoded), label: path };
                Some(ByKind::new(plan, rule, &site)?)
            }
        };
        let replacing = transform.as_ref().filter(|_| effect(rule) == RuleEffect::Replace);
        Ok(Prepared {
            by_value: transform.as_ref().is_some_and(ByKind::is_by_value),
            substitute: replacing
                .map(|action| apply_alone(&*action.plain, "{}", &study.noise("")).1),
            transform,
            labels: Labels::of(method),
            identity: change.is_token(),
            restorable: rule.action.is_reversible(),
            shifts: change == Change::Shifted && plan.relies_on_shift(study),
            is_noisy: change == Change::Noised,
            cost: match Loss::of_parameters(&rule.action.parameters()) {
                // A loss that does not fit into the integers is more than any budget grants.
                Some(loss) => loss.exactly().unwrap_or((u64::MAX, u64::MAX)),
                None => (0, 0),
            },
        })
    }

    /// Whether the action cleans texts, and so looks for whom the record names.
    #[inline]
    pub fn cleans(&self) -> bool {
        self.transform.as_ref().is_some_and(|action| action.plain.asks_who())
    }

    pub fn is_lookup(&self) -> bool {
        self.transform.as_ref().is_some_and(|action| action.plain.for_others().is_some())
    }
}

impl ByKind {
    /// `site` has a kind if the rule's path is that of a recoded trait.
    fn new(plan: &Plan, rule: &Rule, site: &Site<'_>) -> Result<ByKind, ParameterError> {
        let [birth, date, age, postcode] =
            Form::KINDS.map(|kind| Self::bind(plan, rule, site, Some(kind)));
        let kinds = [birth?, date?, age?, postcode?];
        Ok(ByKind { plain: Self::bind(plan, rule, site, None)?, kinds })
    }

    fn bind(
        plan: &Plan,
        rule: &Rule,
        site: &Site<'_>,
        kind: Option<Kind>,
    ) -> Result<Box<dyn Transform>, ParameterError> {
        match site.kind {
            Some(_) => plan.prepare_unpooled(&*rule.action, site.label, site),
            None => rule.action.prepare(&Site { study: site.study, kind, label: site.label }),
        }
    }

    /// Whether the outcome depends on the value alone.
    pub fn is_by_value(&self) -> bool {
        [&self.plain]
            .into_iter()
            .chain(&self.kinds)
            .all(|transform| transform.reads() == Reads::Value)
    }

    pub fn of(&self, form: Form) -> &dyn Transform {
        let at = form.kind().and_then(|kind| Form::KINDS.iter().position(|k| *k == kind));
        at.map_or(&*self.plain, |at| &*self.kinds[at])
    }
}

/// Applies an action that reads nothing but the value. A refusal has no effect.
fn apply_alone(action: &dyn Transform, value: &str, noise: &NoiseKey) -> (Option<Effect>, String) {
    let record = noise.record(0, [0; 32]);
    let cell = Cell { value: Secret(value), subject: None, record: &record, occurrence: 0 };
    let mut result = String::new();
    (action.apply(&cell, &mut result).ok(), result)
}

fn effect(rule: &Rule) -> RuleEffect {
    match rule.action.on_whole() {
        Some(Effect::Kept) => RuleEffect::Keep,
        Some(Effect::Removed) => RuleEffect::Remove,
        Some(Effect::Replaced) => RuleEffect::Replace,
        _ => RuleEffect::Apply(scope(rule.action.method())),
    }
}

/// The types that an action can read.
fn scope(method: &Method) -> Scope {
    match method.takes {
        Takes::Dates => Scope::Dates,
        Takes::Figures => Scope::Figures,
        Takes::Numbers => Scope::Numbers,
        Takes::Any => Scope::Any,
    }
}
