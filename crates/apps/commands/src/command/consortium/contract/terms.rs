//! The terms of a contract from the command line: those of a template or a file, changed by
//! options.

use std::path::{Path, PathBuf};

use clap::{Args, ValueEnum};
use medveil_deid_core::plan::Plan;
use medveil_ledger::answer_rules::{AnswerPlan, AnswerRules, FEWEST_TOGETHER, Preset};
use medveil_ledger::template::{Particulars, Template};
use medveil_ledger::terms::{Approvals, ConsentMode, OnWithdrawal, ReleaseModel, Terms};
use medveil_ledger::vocabulary::{Condition, DataClass, Purpose};
use medveil_ledger::{ChainId, Digest, OrganisationId};
use medveil_steward::command::plan_file::load_plan;
use medveil_steward::command::text_file;
use medveil_steward::command::write_new;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde::Deserialize;
use serde_json::json;

use crate::command::consortium::arguments::{
    bounded, digest_of, millionths, parse_epsilon, parse_span, vocabulary,
};
use crate::command::consortium::references::{IdOrLabel, Recipient, recipients};
use crate::signer::Signer;

/// The terms of a contract.
#[derive(Args, Debug)]
pub struct TermsArgs {
    /// The template to start from (`medveil contract templates`)
    #[arg(
        long, value_name = "NAME", value_parser = vocabulary(Template::ALL, Template::name),
        required_unless_present = "terms"
    )]
    pub template: Option<Template>,
    /// Start from a TOML or JSON file of terms, as --dry-run prints them; other options override it
    #[arg(long, value_name = "FILE", conflicts_with = "template")]
    pub terms: Option<PathBuf>,
    /// A Cedar policy file that further restricts the terms; a terms file may use `policy` or
    /// `policy-file` instead
    #[arg(long, value_name = "FILE")]
    pub policy: Option<PathBuf>,
    /// The datasets, as OWNER/LABEL or by id; other owners countersign
    #[arg(long, value_name = "DATASET", num_args = 1.., required_unless_present = "terms")]
    pub dataset: Vec<IdOrLabel>,
    /// The de-identification plan: a file, or the name of a built-in plan; the ledger gets its
    /// digest [default: the dataset's, or else the template's]
    #[arg(long, value_name = "PLAN")]
    pub plan: Option<String>,
    /// Needed columns or kinds, generalised last; `note-files` keeps note files
    #[arg(long, value_name = "COLUMN", value_delimiter = ',', conflicts_with = "answers")]
    pub need: Vec<String>,
    /// Has no effect: every contract delivers only confirmed data
    #[arg(long, hide = true)]
    pub require_confirmed: bool,
    /// Give each patient one pseudonym and one date shift in all hospitals of the study
    #[arg(long, requires = "study", conflicts_with_all = ["answers", "terms"])]
    pub link: bool,
    /// Let the rows of pooled data name their hospital, instead of its pseudonym
    #[arg(long, conflicts_with_all = ["answers", "terms"])]
    pub name_sites: bool,
    /// Give exact records only to your runner, and let researchers submit scripts; first run
    /// `contract host`
    #[arg(long, conflicts_with_all = ["answers", "release"])]
    pub hosted: bool,
    /// Also write the contract's plan to this JSON file
    #[arg(long, value_name = "FILE", conflicts_with = "answers")]
    pub plan_out: Option<PathBuf>,
    /// Release only query results instead of records, under these disclosure rules: cell-key (the
    /// default), cms, essnet, datashield or opensafely
    #[arg(
        long, value_name = "RULES", value_parser = parse_answers,
        num_args = 0..=1, default_missing_value = AnswerPlan::CELL_KEY,
        conflicts_with_all = ["plan", "release"]
    )]
    pub answers: Option<AnswersArg>,
    /// The minimum number of hospitals in a result: 1, or at least 3 [default: 3]
    #[arg(long, value_name = "N", requires = "answers", value_parser = parse_hospitals)]
    pub min_hospitals: Option<u8>,
    /// Require differential privacy for every result, charged to the budgets
    #[arg(long, requires = "answers")]
    pub noise: bool,
    /// The timeout for each step of a job, after which a hospital is dropped [default: 10m]
    #[arg(long, value_name = "SPAN")]
    #[arg(requires = "answers", value_parser = parse_span)]
    pub timeout: Option<u64>,
    /// The study, as SPONSOR/LABEL
    #[arg(long, value_name = "STUDY")]
    pub study: Option<IdOrLabel>,
    /// The purposes that the contract allows
    #[arg(
        long, value_name = "PURPOSE", value_delimiter = ',',
        value_parser = vocabulary(Purpose::ALL, Purpose::name)
    )]
    pub purpose: Vec<Purpose>,
    /// The conditions of use
    #[arg(
        long, value_name = "CONDITION", value_delimiter = ',',
        value_parser = vocabulary(Condition::ALL, Condition::name)
    )]
    pub condition: Vec<Condition>,
    /// The recipients: roles or names of organisations
    #[arg(long, value_name = "WHO", value_delimiter = ',')]
    pub recipient: Vec<Recipient>,
    /// The classes of data
    #[arg(
        long, value_name = "CLASS", value_delimiter = ',',
        value_parser = vocabulary(DataClass::ALL, DataClass::name)
    )]
    pub class: Vec<DataClass>,
    /// Allow commercial uses
    #[arg(long)]
    pub commercial: bool,
    /// The consent mode
    #[arg(long, value_enum, value_name = "MODE")]
    pub consent: Option<ConsentArg>,
    /// The decision of the ethics committee, or the legal basis, of a waiver; its SHA-256 goes on
    /// the ledger
    #[arg(long, value_name = "FILE")]
    pub ethics_of: Option<PathBuf>,
    /// What happens to releases when a consent is withdrawn: refresh or destroy
    #[arg(
        long, value_name = "WHAT", value_parser = vocabulary(OnWithdrawal::ALL, OnWithdrawal::name)
    )]
    pub on_withdrawal: Option<OnWithdrawal>,
    /// The release model: public, controlled, enclave or view-only
    #[arg(
        long, value_name = "MODEL", value_parser = vocabulary(ReleaseModel::ALL, ReleaseModel::name)
    )]
    pub release: Option<ReleaseModel>,
    /// The maximum re-identification risk, such as 0.09
    #[arg(long, value_name = "SHARE", value_parser = parse_risk)]
    pub max_risk: Option<u32>,
    /// The minimum number of patients in a release
    #[arg(long, value_name = "N")]
    pub min_cohort: Option<u32>,
    /// The maximum epsilon of one request
    #[arg(long, value_name = "EPSILON", value_parser = parse_epsilon)]
    pub epsilon: Option<u64>,
    /// The maximum total epsilon of all requests
    #[arg(long, value_name = "EPSILON", value_parser = parse_epsilon)]
    pub epsilon_total: Option<u64>,
    /// The maximum total epsilon of one recipient, over all contracts
    #[arg(long, value_name = "EPSILON", value_parser = parse_epsilon)]
    pub epsilon_per_recipient: Option<u64>,
    /// The contract's duration, such as 365d
    #[arg(long, value_name = "SPAN", value_parser = parse_span)]
    pub term: Option<u64>,
    /// The duration of granted access, such as 90d or 4h
    #[arg(long, value_name = "SPAN", value_parser = parse_span)]
    pub access: Option<u64>,
    /// The deadline for destroying data, such as 7d
    #[arg(long, value_name = "SPAN", value_parser = parse_span)]
    pub destroy_within: Option<u64>,
    /// The organisations of the data access committee
    #[arg(long, value_name = "NAME", value_delimiter = ',')]
    pub committee: Vec<OrganisationId>,
    /// The number of committee approvals that a request needs [default: half]
    #[arg(long, value_name = "N")]
    pub approvals: Option<u8>,
    /// The maximum number of requests per account and day
    #[arg(long, value_name = "N")]
    pub requests_per_day: Option<u32>,
}

/// Modes of consent on the command line.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum ConsentArg {
    /// Only patients who consented.
    Required,
    /// All patients who did not object.
    OptOut,
    /// All patients, under the waiver given by --ethics-of.
    Waiver,
}

/// Presets for answers on the command line.
#[derive(Clone, Copy, Debug)]
pub enum AnswersArg {
    /// Noise keyed by the patients of each figure.
    CellKey,
    /// Thresholds on exact figures.
    Exact(Preset),
}

fn parse_answers(text: &str) -> Result<AnswersArg, String> {
    if text == AnswerPlan::CELL_KEY {
        return Ok(AnswersArg::CellKey);
    }
    let preset = vocabulary(Preset::ALL, Preset::name)(text);
    preset.map(AnswersArg::Exact).map_err(|error| format!("{error}, {}", AnswerPlan::CELL_KEY))
}

/// Parses a share such as 0.09 to parts per million.
fn parse_risk(text: &str) -> Result<u32, String> {
    let ppm =
        millionths(text).filter(|ppm| *ppm <= 1_000_000).and_then(|ppm| u32::try_from(ppm).ok());
    ppm.ok_or_else(|| "expected a share from 0 to 1, such as 0.09".to_owned())
}

/// Parses the minimum number of hospitals of a job. Of two, each would learn the sums of the other.
fn parse_hospitals(text: &str) -> Result<u8, String> {
    let fits = |number: &u8| *number == 1 || (FEWEST_TOGETHER..=32).contains(number);
    text.parse().ok().filter(fits).ok_or_else(|| "expected 1, or 3 to 32".to_owned())
}

/// The time that a hospital has for a step of a job, unless the contract names another.
const DEFAULT_TIMEOUT_MS: u64 = 600_000;

impl TermsArgs {
    /// The terms for a publisher at a given time. The ledger checks whether they are consistent.
    ///
    /// # Errors
    /// A file cannot be read, or the number of named values is out of bounds.
    pub(super) fn terms(
        &self,
        plan: Option<&Plan>,
        chain: ChainId,
        owner: OrganisationId,
        now_ms: u64,
    ) -> Result<Terms, Failure> {
        let ethics = self.ethics_of.as_deref().map(digest_of).transpose()?;
        if plan.is_none() && (!self.need.is_empty() || self.plan_out.is_some()) {
            return Err(Failure::unusable("with --terms, --need and --plan-out need --plan"));
        }
        let is_own_plan = plan.is_some() && self.plan.is_none();
        let defaults = if is_own_plan { Template::terms_for_own_plan } else { Template::terms };
        let links = plan.is_some_and(Plan::links);
        let plan = plan.map(|plan| Digest(plan.digest()));
        let datasets = self.dataset.iter().map(|dataset| dataset.dataset(chain));
        let mut terms = match (&self.terms, self.template) {
            (Some(file), _) => read(file)?,
            (None, Some(template)) => defaults(
                template,
                &Particulars {
                    owner,
                    datasets: bounded("dataset", datasets.clone())?,
                    plan: plan.unwrap_or(Digest([0; 32])),
                    ethics: ethics.unwrap_or(Digest([0; 32])),
                    now_ms,
                    committee: bounded("committee", self.committee.iter().copied())?,
                },
            ),
            (None, None) => return Err(Failure::unusable("--template or --terms is needed")),
        };
        if !self.dataset.is_empty() {
            terms.datasets = bounded("dataset", datasets)?;
        }
        if let Some(plan) = plan {
            terms.plan = plan;
        }
        if let Some(answers) = self.answers() {
            let patience_s = self.timeout.unwrap_or(DEFAULT_TIMEOUT_MS).div_ceil(1000).max(1);
            let rules = |preset| AnswerRules {
                preset,
                hospitals: self.min_hospitals.unwrap_or(FEWEST_TOGETHER),
                noise: self.noise,
                patience_s: u32::try_from(patience_s).unwrap_or(u32::MAX),
            };
            let plan = match answers {
                AnswersArg::CellKey => AnswerPlan::CellKey(rules(Preset::Cms)),
                AnswersArg::Exact(preset) => AnswerPlan::Exact(rules(preset)),
            };
            (terms.plan, terms.release) = (plan.to_digest(), ReleaseModel::Enclave);
        }
        if self.hosted {
            (terms.release, terms.max_risk_ppm) = (ReleaseModel::Enclave, 1_000_000);
        }
        if let Some(study) = self.study {
            terms.study = Some(study.study(chain));
        }
        if links && terms.study.is_none() {
            return Err(Failure::unusable(
                "the plan asks for the pseudonyms of a study; name it with --study SPONSOR/LABEL",
            ));
        }
        if !self.purpose.is_empty() {
            terms.purposes = bounded("purpose", self.purpose.iter().copied())?;
        }
        if !self.condition.is_empty() {
            terms.conditions = bounded("condition", self.condition.iter().copied())?;
        }
        if !self.recipient.is_empty() {
            terms.recipients = recipients(&self.recipient)?;
        }
        if !self.class.is_empty() {
            terms.classes = bounded("class", self.class.iter().copied())?;
        }
        terms.commercial |= self.commercial;
        terms.consent = self.consent_mode(terms.consent, ethics)?;
        self.replace_figures(&mut terms, now_ms);
        if !self.committee.is_empty() {
            let committee = bounded("committee", self.committee.iter().copied())?;
            terms.approvals = Approvals { needed: committee.len().div_ceil(2) as u8, committee };
        }
        if let Some(needed) = self.approvals {
            terms.approvals.needed = needed;
        }
        Ok(terms)
    }

    /// The named plan, or else the dataset's or the template's; `None` if the terms come with
    /// theirs.
    pub(super) fn plan(&self, signer: &Signer, console: &Console) -> Result<Option<Plan>, Failure> {
        if self.answers().is_some() && self.describes_records() {
            return Err(Failure::unusable(console.text(
                "this template gives only counts; to give records, name their plan with --plan",
                "此模板只提供计数；如须提供明细数据，请用 --plan 指定方案",
            )));
        }
        let plan = match (&self.plan, self.template.filter(|_| self.answers().is_none())) {
            (Some(name), _) => load_plan(name)?,
            (None, Some(_)) if self.hosted => medveil_enclave::plan::exact(),
            (None, Some(template)) => {
                let datasets = self.dataset.iter().map(|dataset| dataset.dataset(signer.chain()));
                super::plan::usual(template, &datasets.collect::<Vec<_>>(), signer, console)?
            }
            (None, None) => return Ok(None),
        };
        self.with_need(self.for_pooling(plan)?).map(Some)
    }

    /// The rules for answers, if recipients get those instead of records.
    fn answers(&self) -> Option<AnswersArg> {
        let asks_for_records = self.plan.is_some() || self.hosted;
        let is_usual = self.template.is_some_and(Template::gives_statistics) && !asks_for_records;
        self.answers.or(is_usual.then_some(AnswersArg::CellKey))
    }

    /// Whether an option is given that has a meaning only for records.
    fn describes_records(&self) -> bool {
        let changes_plan = !self.need.is_empty() || self.link || self.name_sites;
        changes_plan || self.plan_out.is_some() || self.release.is_some()
    }

    /// The plan with the rules of `--link` and `--name-sites` in front. They change its digest.
    fn for_pooling(&self, plan: Plan) -> Result<Plan, Failure> {
        let action = json!({ "pseudonymize": { "linkage": "consortium" } });
        let link = json!({ "match": { "kind": "patient-id" }, "action": action });
        let names = json!({ "match": { "column": "care_site_name" }, "action": "keep" });
        let wanted = [(self.link && !plan.links(), link), (self.name_sites, names)];
        let rules =
            Vec::from_iter(wanted.into_iter().filter_map(|(is_on, rule)| is_on.then_some(rule)));
        let mut text = plan.to_json();
        let Some(own) = text["rule"].as_array_mut().filter(|_| !rules.is_empty()) else {
            return Ok(plan);
        };
        own.splice(..0, rules);
        Plan::from_json(&text.to_string()).map_err(|error| Failure::unusable(error.message))
    }

    /// The plan with the needed columns. They change its digest.
    fn with_need(&self, plan: Plan) -> Result<Plan, Failure> {
        let plan = plan.with_need(&self.need);
        let plan = plan.map_err(|error| Failure::unusable(format!("--need: {}", error.message)))?;
        let Some(path) = &self.plan_out else { return Ok(plan) };
        if path.extension().is_none_or(|extension| extension != "json") {
            return Err(Failure::unusable("--plan-out: the file name must end in .json"));
        }
        let text = format!("{:#}\n", plan.to_json());
        // Another plan in this file may belong to an earlier contract, so it is never replaced.
        match std::fs::read(path) {
            Ok(old) if old == text.as_bytes() => {}
            Ok(_) => return Err(Failure::unusable("--plan-out: the file holds another plan")),
            Err(_) => write_new(path, text.as_bytes(), false, false)?,
        }
        Ok(plan)
    }

    /// The mode of consent. A waiver must name the committee that decided it, which a template does
    /// not know.
    fn consent_mode(
        &self,
        mode: ConsentMode,
        ethics: Option<Digest>,
    ) -> Result<ConsentMode, Failure> {
        let waived = matches!(mode, ConsentMode::Waiver { .. });
        match (self.consent, ethics) {
            (Some(ConsentArg::Required), _) => Ok(ConsentMode::Required),
            (Some(ConsentArg::OptOut), _) => Ok(ConsentMode::OptOut),
            (None, _) if !waived => Ok(mode),
            (_, Some(ethics)) => Ok(ConsentMode::Waiver { ethics }),
            (_, None) if waived && self.terms.is_some() => Ok(mode),
            (_, None) => Err(Failure::unusable(
                "a waiver needs its ethics decision or legal basis: use --ethics-of FILE",
            )),
        }
    }

    fn replace_figures(&self, terms: &mut Terms, now_ms: u64) {
        fn replace<T>(term: &mut T, said: Option<T>) {
            if let Some(said) = said {
                *term = said;
            }
        }
        replace(&mut terms.on_withdrawal, self.on_withdrawal);
        replace(&mut terms.release, self.release);
        replace(&mut terms.max_risk_ppm, self.max_risk);
        replace(&mut terms.min_cohort, self.min_cohort);
        replace(&mut terms.epsilon.per_request, self.epsilon);
        replace(&mut terms.epsilon.total, self.epsilon_total);
        replace(&mut terms.epsilon.per_recipient, self.epsilon_per_recipient);
        if let Some(term_ms) = self.term {
            terms.term.from_ms = now_ms;
            terms.term.until_ms = now_ms.saturating_add(term_ms);
        }
        replace(&mut terms.term.access_ms, self.access);
        replace(&mut terms.term.destroy_ms, self.destroy_within);
        if let Some(requests) = self.requests_per_day {
            terms.rate.per_account = requests;
            terms.rate.per_organisation = terms.rate.per_organisation.max(requests);
        }
    }
}

/// Reads terms from a file in TOML or JSON.
fn read(path: &Path) -> Result<Terms, Failure> {
    // If the file contains no policy, a fault is reported with its line and column.
    let has_policy = policy_source(path)?.is_given();
    let (text, is_json) = load(path)?;
    let fail =
        |error: &dyn std::fmt::Display| Failure::unusable(format!("{}: {error}", path.display()));
    match (is_json, has_policy) {
        (_, false) => medveil_deid_core::input::parse(&text).map_err(text_file::invalid(path)),
        (true, true) => {
            let mut fields: serde_json::Map<String, serde_json::Value> =
                serde_json::from_str(&text).map_err(|error| fail(&error))?;
            fields.retain(|name, _| !PolicySource::NAMES.contains(&name.as_str()));
            serde_json::from_value(fields.into()).map_err(|error| fail(&error))
        }
        (false, true) => {
            let mut fields: toml::Table = toml::from_str(&text).map_err(|error| fail(&error))?;
            fields.retain(|name, _| !PolicySource::NAMES.contains(&name));
            fields.try_into().map_err(|error| fail(&error))
        }
    }
}

/// The policy of a file of terms.
pub(super) fn policy_source(path: &Path) -> Result<PolicySource, Failure> {
    text_file::parse(path)
}

/// The text of a file of terms, and whether it is JSON.
fn load(path: &Path) -> Result<(String, bool), Failure> {
    let text = text_file::read(path)?;
    let is_json = text.trim_start().starts_with('{');
    Ok((text, is_json))
}

/// The policy of a file of terms: its text, or the name of another file.
#[derive(Default, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) struct PolicySource {
    policy: Option<String>,
    /// The path, relative to the folder of the file of terms.
    policy_file: Option<String>,
}

impl PolicySource {
    /// The fields of the file that do not belong to the terms.
    pub const NAMES: [&str; 2] = ["policy", "policy-file"];

    /// Whether the file contains or names a policy.
    pub fn is_given(&self) -> bool {
        self.policy.is_some() || self.policy_file.is_some()
    }

    /// The text of the policy. `file` is the file of terms.
    pub fn text(self, file: &Path) -> Result<Option<String>, Failure> {
        match (self.policy, self.policy_file) {
            (Some(_), Some(_)) => Err(Failure::unusable(format!(
                "{}: both `policy` and `policy-file`",
                file.display()
            ))),
            (None, Some(name)) => {
                read_text(&file.parent().unwrap_or(Path::new("")).join(name)).map(Some)
            }
            (text, None) => Ok(text),
        }
    }
}

/// Reads a file of text.
pub(super) fn read_text(path: &Path) -> Result<String, Failure> {
    text_file::read(path)
}
