//! The initial terms of a draft, and the choices that its template leaves.

use medveil_deid_core::plan::{Plan, builtin};
use medveil_ledger::{
    DatasetId, Digest,
    answer_rules::{AnswerPlan, AnswerRules, FEWEST_TOGETHER, Preset},
    bounded::BoundedSet,
    template::{Particulars, Template},
    terms::{ExportRule, ReleaseModel, Terms},
    vocabulary::{DataClass, StudyId},
};

use super::Draft;
use crate::pages::hosting;

/// How long a hospital may take for one step of a query.
const STEP_TIMEOUT_S: u32 = 600;

/// The terms of the contract that is being amended, or else of the template.
pub(super) fn beginning(draft: &Draft) -> Terms {
    let before = draft.before.as_ref().map(|before| before.terms.clone());
    match before.filter(|before| {
        before.template == draft.template
            && AnswerPlan::parse(before.plan).is_some() == draft.is_for_queries
    }) {
        Some(before) => Terms { datasets: datasets(draft), ..before },
        None => of_template(draft),
    }
}

fn of_template(draft: &Draft) -> Terms {
    let plan = usual_plan(draft);
    let defaults =
        if draft.is_for_queries { Template::terms } else { Template::terms_for_own_plan };
    let terms = defaults(
        draft.template,
        &Particulars {
            owner: draft.publisher,
            datasets: datasets(draft),
            plan: Digest(plan.digest()),
            ethics: Digest([0; 32]),
            now_ms: draft.now_ms,
            committee: BoundedSet::new([draft.publisher]).expect("a committee may have one member"),
        },
    );
    let study = StudyId::derive(draft.chain, draft.publisher, draft.label);
    let study = (draft.template == Template::MultiCentreStudy).then_some(study);
    let terms = Terms { study, ..terms };
    let terms = with_research_classes(terms);
    if draft.is_for_queries {
        return Terms { plan: plans(draft)[0], release: ReleaseModel::Enclave, ..terms };
    }
    if draft.is_hosted {
        let (release, export) = (ReleaseModel::Enclave, ExportRule::Forbidden);
        return Terms { plan: plans(draft)[0], release, export, max_risk_ppm: 1_000_000, ..terms };
    }
    terms
}

/// Most studies need procedures and pathology. The ledger's templates leave them out, because
/// adding them there would widen the contracts that existing scripts publish.
fn with_research_classes(mut terms: Terms) -> Terms {
    if matches!(
        terms.template,
        Template::ClinicalResearch | Template::DiabetesStudy | Template::MultiCentreStudy
    ) {
        let added = [DataClass::Procedures, DataClass::Pathology];
        let classes = BoundedSet::new(terms.classes.iter().copied().chain(added));
        terms.classes = classes.expect("a contract may have every class");
    }
    terms
}

pub(super) fn datasets(draft: &Draft) -> BoundedSet<DatasetId, 1, 32> {
    let datasets = draft.datasets.iter().map(|dataset| dataset.id);
    BoundedSet::new(datasets).expect("the first page has checked their number")
}

/// The built-in plan for the data of a template.
fn usual_plan(draft: &Draft) -> Plan {
    builtin::find(draft.template.plan(draft.rules)).expect("this plan is built in").plan()
}

/// A template's terms, for testing which changes it allows.
pub(super) struct Fixed(Terms);

impl Fixed {
    pub(super) fn of(draft: &Draft) -> Self {
        Self(of_template(draft))
    }

    /// Whether the terms still fit the template after a change.
    pub(super) fn allows(&self, change: impl FnOnce(&mut Terms)) -> bool {
        let mut terms = self.0.clone();
        change(&mut terms);
        terms.template.check(&terms).is_ok()
    }
}

/// The plans to choose from, the default first. For queries they are disclosure rules.
pub(super) fn plans(draft: &Draft) -> Vec<Digest> {
    if draft.is_hosted {
        return hosting::plans().map(|plan| Digest(plan.digest())).into();
    }
    if !draft.is_for_queries {
        let mut plans: Vec<_> = builtin::all().collect();
        plans.sort_by_key(|plan| plan.name != draft.template.plan(draft.rules));
        return plans.iter().map(|builtin| Digest(builtin.digest())).collect();
    }
    let is_joint = draft.owners().len() >= usize::from(FEWEST_TOGETHER);
    let hospitals = if is_joint { FEWEST_TOGETHER } else { 1 };
    let usual =
        AnswerRules { preset: Preset::Cms, hospitals, noise: false, patience_s: STEP_TIMEOUT_S };
    let before = draft.before.as_ref().and_then(|before| AnswerPlan::parse(before.terms.plan));
    let rules = before.map_or(usual, AnswerPlan::rules);
    let noisy = (draft.rules >= AnswerPlan::CELL_KEY_RULES).then_some(AnswerPlan::CellKey(rules));
    let exact =
        Preset::ALL.iter().map(|&preset| AnswerPlan::Exact(AnswerRules { preset, ..rules }));
    noisy.into_iter().chain(exact).map(AnswerPlan::to_digest).collect()
}
