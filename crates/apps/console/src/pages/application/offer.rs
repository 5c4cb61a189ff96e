//! What a contract offers to the visitor.

use medveil_deid_core::needs::Calendar;
use medveil_ledger::{
    ContractId, DatasetId, OrganisationId,
    answer_rules::{AnswerPlan, AnswerRules},
    state::{contract::Contract, dataset::Dataset, parameters::Parameters},
    terms::Terms,
};
use medveil_protocol::{CatalogueEntry, Record};

use super::variables::{Variables, removes};
use crate::{
    actor::{self, Actor},
    form::Form,
    names::Names,
    pages::catalogue,
    signing::unreadable,
    visit::{Fault, Visit, part},
};

pub(super) struct Offer {
    pub(super) id: ContractId,
    pub(super) contract: Contract,
    /// Set if the contract gives answers instead of releases.
    pub(super) answers: Option<AnswerRules>,
    /// Each dataset with its title and owner.
    pub(super) datasets: Vec<(DatasetId, String)>,
    pub(super) variables: Variables,
    pub(super) names: Names,
    pub(super) actor: Option<Actor>,
    /// Whether the visitor is signed in at a node that may read the application.
    pub(super) takes_documents: bool,
    /// Whether every hospital applies cohort criteria.
    pub(super) takes_selections: bool,
    /// The calendars that the plan allows; `None` for answers, or if the plan is not here.
    pub(super) calendars: Option<Vec<Calendar>>,
}

impl Offer {
    pub(super) async fn find(visit: &Visit, id: &str, form: &Form) -> Result<Self, Fault> {
        let contract =
            visit.get::<Record<Contract>>(format!("contracts/{}", part(id))).await?.value;
        let (names, terms) = (Names::ask(visit).await?, &contract.terms);
        let actor = Actor::find(visit, form.get(actor::CHOSEN)).await?;
        let answers = AnswerPlan::parse(terms.plan).map(AnswerPlan::rules);
        let applicant = actor.as_ref().map(|actor| actor.organisation);
        let mut parties: Vec<OrganisationId> = Vec::from_iter(applicant);
        // A committee's node may hold an application, but may not decrypt an answer.
        parties.extend(terms.approvals.committee.iter().filter(|_| answers.is_none()));

        let (mut datasets, mut described) = (Vec::new(), Vec::new());
        for id in terms.datasets.iter() {
            let dataset = visit.get::<Record<Dataset>>(format!("datasets/{id}")).await?.value;
            if answers.is_some() && Some(dataset.organisation) == applicant {
                continue;
            }
            let entry = visit.allowed::<CatalogueEntry>(format!("catalogue/{id}")).await?;
            let title = entry.as_ref().and_then(|entry| catalogue::title(visit, entry));
            let owner = names.of(dataset.organisation.as_str());
            datasets.push((*id, format!("{} · {owner}", title.unwrap_or(dataset.label.as_str()))));
            parties.push(dataset.organisation);
            if !form.has("dataset") || form.all("dataset").any(|it| it == id.to_string()) {
                described.extend(entry.and_then(|entry| entry.description));
            }
        }
        let host = visit.status().await?.organisation;
        let takes_documents = actor.as_ref().is_some_and(|actor| actor.is_signed_in)
            && parties.iter().any(|party| host.as_deref() == Some(party.as_str()))
            && !terms.is_about_one_patient();
        let rules = visit.get::<Record<Parameters>>("parameters/current").await?.value.rules;
        let mut variables = Variables::common(described, terms, form, answers.is_some());
        let mut calendars = None;
        if answers.is_none()
            && let Some(plan) = catalogue::plan(visit, part(id), terms).await?
        {
            variables
                .0
                .retain(|variable| catalogue::is_field(variable) || !removes(&plan, variable));
            calendars = Some(medveil_custodian::selection::calendars(&plan));
        }
        Ok(Self {
            id: id.parse().map_err(|_| unreadable(visit))?,
            variables,
            takes_selections: takes_documents && rules >= 3,
            calendars,
            contract,
            answers,
            datasets,
            names,
            actor,
            takes_documents,
        })
    }

    pub(super) fn terms(&self) -> &Terms {
        &self.contract.terms
    }

    pub(super) fn path(&self) -> String {
        format!("/contracts/{}/apply", self.id)
    }

    pub(super) fn has_variables(&self) -> bool {
        !self.variables.0.is_empty()
    }

    pub(super) fn needs_noise(&self) -> bool {
        self.answers.is_some_and(|rules| rules.noise)
    }
}
