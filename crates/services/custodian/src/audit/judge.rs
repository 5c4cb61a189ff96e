//! Judges a challenge from its openings.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use medveil_decisions::{Disclosed, Opening};
use medveil_deid_core::known_list::KnownList;
use medveil_deid_core::linked_codes::LinkedCode;
use medveil_deid_core::plan::Plan;
use medveil_deid_core::study::day_of_run;
use medveil_ledger::state::challenge::{Challenge, Verdict, row};
use medveil_ledger::state::contract::Contract;
use medveil_ledger::state::dataset::Dataset as Registered;
use medveil_ledger::state::parameters::Parameters;
use medveil_ledger::state::release::{DECISION_RULES, Release};
use medveil_ledger::state::request::{Request, RequestStatus};
use medveil_ledger::{AccountId, ChallengeId, Digest, ReleaseId, Versioned};
use medveil_protocol::document::Document;
use medveil_schema::table_name;
use medveil_table::Order;
use medveil_vault::committee::OneTimeSecret;

use super::context::{Context, Places, Row, header_holds, names, sides};
use super::exclusions::{Circumstances, review};
use super::fates::{self, Admitted};
use super::links::proven_codes;
use super::parents;
use super::parts::Checker;
use super::selection::{Shown, repeat};
use super::{AuditError, Checked, Fault, Finding, Judgement, MAX_FINDINGS, Soundness, Unproven};
use crate::case::plan_for;
use crate::classes::scope::Scope;
use crate::common_model;
use crate::eligibility::includes_everyone;
use crate::exclusions::Witness;
use crate::grant::Grant;
use crate::keys::{ReleaseKeys, suite};
use crate::layout::{Layout, SchemaFile};
use crate::ledger::{LedgerError, Reader, at, latest, version};
use crate::linkage::study_of;
use crate::linked_codes::Codes;
use crate::models::Models;
use crate::openings::{Attachments, Fate, IMAGE_BYTES, OpenedFile, OpenedRow, Openings, digest};
use crate::persons::{Issuer, StoredIssuer as _};
use crate::plans::{named_by, omits_entries, suppression_limit};
use crate::project::continuation;
use crate::project::precedent::implied_precedent;
use crate::proven_consents::{Claim, Moment, ProvenConsents, height_before};
use crate::register::OpenedRegister;
use crate::run::Purpose;
use crate::selection::Selection;
use crate::selection::evidence::{MAX_ROWS, row_limit};
use crate::selection::needs::with_needs;
use crate::source::{place, root};

/// The verdicts, the gravest first. If there are several faults, the gravest one counts.
const GRAVEST: [Verdict; 7] = [
    Verdict::NoConsent,
    Verdict::UnmaskedField,
    Verdict::InventedRows,
    Verdict::DroppedRows,
    Verdict::OtherPlan,
    Verdict::AlteredValue,
    Verdict::ForeignNoise,
];

/// Judges an answered challenge. Opens `sealed` with the secret of the challenge's key, and checks
/// the rows against the contract's plan. `scratch` is a folder that only the auditor can read, and
/// nothing is left in it.
///
/// # Errors
/// [`AuditError`] if there is nothing to judge, or the release is too old for a verdict. A fault in
/// an answer is a finding and not an error.
pub fn judge(
    ledger: &dyn Reader,
    id: ChallengeId,
    sealed: &[u8],
    secret: &OneTimeSecret,
    scratch: &Path,
) -> Result<Judgement, AuditError> {
    let case = Case::load(ledger, id)?;
    if Some(digest(sealed)) != case.challenge.answer {
        return Err(AuditError::NotTheAnswer);
    }
    if secret.key().0 != case.challenge.reader.0 {
        return Err(AuditError::OtherSecret);
    }
    let (findings, checked, draws) = (BTreeSet::new(), Checked::default(), case.challenge.rows);
    let mut audit = Audit {
        ledger,
        case: &case,
        findings,
        differences: BTreeSet::new(),
        checked,
        draws,
        unproven: BTreeSet::new(),
        is_decided: case.needs_decisions,
        attachments: Attachments::default(),
    };
    match Openings::open_with(sealed, id, secret) {
        Err(_) => audit.find(Verdict::DroppedRows, Fault::Unreadable, None, None, None),
        Ok((openings, attachments)) => {
            audit.is_decided |= attachments.decisions.is_some();
            audit.attachments = attachments;
            audit.check(&openings, scratch)?;
        }
    }

    // A release without decisions has followed earlier rules, which may explain a difference.
    if audit.is_decided {
        audit.findings.append(&mut audit.differences);
    } else if audit.findings.is_empty() && !audit.differences.is_empty() {
        return Err(AuditError::OtherRules { engine: case.posted.value.figures.engine });
    }
    Ok(audit.conclude(id))
}

/// The ledger's records about a challenge.
struct Case {
    challenge: Challenge,
    posted: Versioned<Release>,
    /// The last height whose withdrawals count.
    challenged_at: u64,
    grant: Grant,
    source: Registered,
    /// The release whose key this one continues.
    first: Option<ReleaseId>,
    /// Whether it was posted under rules that demand decisions.
    needs_decisions: bool,
}

impl Case {
    /// Whether the recipient has no earlier delivery under the same key.
    fn is_first(&self) -> bool {
        self.posted.version == 1 && self.first.is_none()
    }

    fn scope<'a>(&'a self, context: &'a Context<'_>) -> Scope<'a> {
        let (schema, patient) = (&context.schema, &context.openings.patient);
        Scope {
            granted: &self.grant.request.ask.classes,
            schema,
            patient,
            selection: context.selection.as_ref(),
        }
    }

    fn purpose<'a>(
        &'a self,
        ledger: &dyn Reader,
        context: &'a Context<'_>,
        models: &'a Models,
    ) -> Result<Purpose<'a>, LedgerError> {
        Ok(Purpose {
            handover: None,
            release: self.challenge.release,
            version: self.challenge.version,
            plan: &context.plan,
            models,
            scope: self.scope(context),
            keys: &context.keys,
            codes: None,
            time_ms: ledger.time_ms(self.posted.value.figures.cohort_at)?,
        })
    }

    fn load(ledger: &dyn Reader, id: ChallengeId) -> Result<Self, AuditError> {
        let unknown = || AuditError::Unknown(id);
        let challenge = latest::<Challenge>(ledger, &id)?.ok_or_else(unknown)?.value;
        if challenge.answer.is_none() {
            return Err(AuditError::Unanswered { due: challenge.due });
        }
        let posted = version::<Release>(ledger, &challenge.release, challenge.version)?
            .ok_or_else(unknown)?;
        let (of, then) = (&posted.value, posted.height);
        // The grant may have ended in the block of the release. It held when patients were chosen.
        let request = at::<Request>(ledger, &of.request, of.figures.cohort_at)?;
        let request = request.ok_or_else(unknown)?.value;
        let contract =
            at::<Contract>(ledger, &request.ask.contract, then)?.ok_or_else(unknown)?.value;
        let source = version::<Registered>(ledger, &of.dataset, of.figures.dataset_version)?;
        let source = source.ok_or_else(unknown)?.value;
        let first = continuation::first_request(ledger, of.request, of.dataset)?;
        let first = first.map(|first| ReleaseId::derive(first, of.dataset));
        let RequestStatus::Granted(obligations) = request.status.clone() else {
            return Err(unknown());
        };
        let Contract { terms, standing, .. } = contract;
        let grant = Grant { request, terms, obligations, standing };
        let challenged_at = height_before(ledger, id)?;
        // A block runs under the rules that the one before has left.
        let parameters = at::<Parameters>(ledger, &(), then.saturating_sub(1))?;
        let needs_decisions = parameters.is_some_and(|found| found.value.rules >= DECISION_RULES);
        Ok(Case { challenge, posted, challenged_at, grant, source, first, needs_decisions })
    }
}

/// The number of records in all files. The sum is wide, since openings may contain any number.
fn all_records(files: &[OpenedFile]) -> u128 {
    files.iter().map(|file| u128::from(file.records)).sum()
}

/// The bytes of the opened images, raw and released. Each of them is checked, so an owner who makes
/// them larger to end an answer early is found out.
fn image_bytes(openings: &Openings, layouts: &[Layout]) -> u64 {
    let is_image = |row: &&OpenedRow| {
        place(row.row, openings.source.iter().map(|file| file.records))
            .is_some_and(|(file, _)| layouts.get(file).is_some_and(|it| it.format().is_folder()))
    };
    let size = |row: &OpenedRow| match &row.fate {
        Fate::Released { released, .. } => row.raw.record.len() + released.record.len(),
        Fate::Outside | Fate::Dropped => row.raw.record.len(),
    };
    let rows = openings.rows.iter().chain(openings.made_of.iter().flatten());
    rows.filter(is_image).map(|row| size(row) as u64).sum()
}

struct Audit<'a> {
    ledger: &'a dyn Reader,
    case: &'a Case,
    /// The faults that convict any release.
    findings: BTreeSet<Finding>,
    /// Those that the rules of an earlier version may explain.
    differences: BTreeSet<Finding>,
    checked: Checked,
    /// The number of draws on each side that had to be opened.
    draws: u32,
    unproven: BTreeSet<Unproven>,
    /// Whether the release has decisions, or must have. The name of its engine never counts.
    is_decided: bool,
    attachments: Attachments,
}

impl<'c> Audit<'c> {
    fn find(
        &mut self,
        verdict: Verdict,
        fault: Fault,
        file: Option<&str>,
        row: Option<u64>,
        column: Option<String>,
    ) {
        self.findings.insert(Finding {
            verdict,
            fault,
            file: file.map(str::to_owned),
            row,
            column,
        });
    }

    fn differ(&mut self, verdict: Verdict, fault: Fault, file: Option<&str>, row: Option<u64>) {
        let file = file.map(str::to_owned);
        self.differences.insert(Finding { verdict, fault, file, row, column: None });
    }

    fn check(&mut self, openings: &Openings, scratch: &Path) -> Result<(), AuditError> {
        let Some(context) = self.context(openings) else { return Ok(()) };
        let is_plan_as_due = self.differences.is_empty();
        let decisions = self.decisions(&context);
        let rows = self.rows(&context);
        self.check_order(&context, &rows);
        self.check_ties(&context, &rows);
        self.check_suppression(&context);
        self.check_classes(&context);
        self.check_mapping(&context, &rows);
        self.check_strength(&context)?;
        let codes = context.plan.links().then(|| self.codes(&context, &rows)).transpose()?;

        let register = std::mem::take(&mut self.attachments.register);
        let consents = self.consents(&rows, (&register, Issuer::in_schema(&context.schema)))?;
        let (mut may, mut must) = self.admitted(&context, &rows, &consents)?;
        let mut consented = may.clone();
        let is_sample_full =
            self.apply_selection(&context, &rows, (&mut may, &mut must), scratch)?;
        self.check_exclusions(&context, &consents, is_sample_full)?;

        // A sample cannot show which drugs the released orders refer to.
        let is_drug = |row: &Row<'_>| {
            let record = &row.opened.raw.record;
            crate::shared_drugs::may_include(record)
                && context.patient(row).is_none()
                && self.case.scope(&context).covers_record(&context.schema[row.file], record)
        };
        let drugs: Places =
            rows.iter().filter(|(_, row)| is_drug(row)).map(|(at, _)| *at).collect();
        may.extend(&drugs);
        consented.extend(&drugs);
        self.check_released(&context, &rows, &consented);

        // Values are judged against the plan and the decisions, so both must hold.
        if !is_plan_as_due || self.is_decided && decisions.is_none() {
            return Ok(());
        }
        let models = Models::new(&context.schema, &context.plan, &openings.patient);
        let purpose = self.case.purpose(self.ledger, &context, &models)?;
        let checker = Checker {
            context: &context,
            purpose: &Purpose { codes: codes.as_ref(), ..purpose },
            decisions: decisions.as_ref(),
            shifts: &self.attachments.shifts,
            scratch,
        };
        let admitted = Admitted { may: &may, must: &must };
        let reviewed = fates::review(&checker, &rows, admitted, &self.case.posted.value.figures)?;
        self.findings.extend(reviewed.findings);
        self.differences.extend(reviewed.differences);
        self.unproven.extend(reviewed.unproven);
        let Checked { rows, outside, .. } = self.checked;
        self.checked =
            Checked { rows, outside: outside + reviewed.checked.outside, ..reviewed.checked };
        Ok(())
    }

    /// The run's decisions about the opened rows, if they are in the tree that was committed to.
    fn decisions(&mut self, context: &Context<'_>) -> Option<Disclosed> {
        let opening = self.attachments.decisions.take();
        let disclosed = opening.and_then(|opening| opening.check(context.plan.head.suite).ok());
        if self.is_decided && disclosed.is_none() {
            self.find(Verdict::OtherPlan, Fault::Decisions, None, None, None);
        }
        if !self.attachments.shifts.is_empty() {
            self.unproven.insert(Unproven::new("patient groups", "date shifts"));
        }
        disclosed
    }

    /// The decisions of the opened patients, and of those who are said to be excluded.
    fn consents<'a>(
        &self,
        rows: &BTreeMap<(usize, u64), Row<'_>>,
        register: (&'a OpenedRegister, Issuer),
    ) -> Result<ProvenConsents<'a>, LedgerError>
    where
        'c: 'a,
    {
        let Case { posted, grant, challenged_at, .. } = self.case;
        let witnesses = self.attachments.exclusions.iter().flat_map(|it| &it.witnesses);
        let ties = rows.values().map(|row| row.opened.tie).chain(witnesses.map(|it| it.tie));
        let handles = ties.flatten().map(|(handle, _)| handle);
        ProvenConsents::new(self.ledger, (posted, grant), *challenged_at, register, handles)
    }

    /// Checks the grounds of the withheld rows.
    fn check_exclusions(
        &mut self,
        context: &Context<'_>,
        consents: &ProvenConsents<'_>,
        is_sample_full: bool,
    ) -> Result<(), LedgerError> {
        let Some(exclusions) = &self.attachments.exclusions else { return Ok(()) };
        let Grant { request, terms, .. } = &self.case.grant;
        let circumstances = Circumstances {
            consents,
            scope: self.case.scope(context),
            includes_everyone: includes_everyone(request, terms),
            is_sample_full,
        };
        let reviewed = review(context, exclusions, &circumstances)?;
        self.findings.extend(reviewed.findings);
        self.checked.rows += reviewed.accepted.len() as u64;
        self.checked.outside += reviewed.accepted.len() as u64;
        self.draws = self.draws.saturating_sub(reviewed.unchecked_draws);
        if reviewed.unchecked_draws > 0 {
            self.unproven.insert(Unproven::new("consents", "withdrawn-since"));
        }
        Ok(())
    }

    fn is_withheld(&self, row: &OpenedRow) -> bool {
        self.attachments.exclusions.as_ref().is_some_and(|it| it.grounds.contains_key(&row.row))
    }

    /// Checks that the codes and units of the opened rows are those of the registered mapping.
    fn check_mapping(&mut self, context: &Context<'_>, rows: &BTreeMap<(usize, u64), Row<'_>>) {
        let Some(binding) = common_model::binding(&context.schema) else { return };
        let Ok(binding) = binding else {
            return self.find(Verdict::AlteredValue, Fault::Source, None, None, None);
        };
        for row in rows.values() {
            let (path, cells) = (&context.schema[row.file].path, context.cells(row));
            let cell = |column: &str| cells.get(column).cloned().unwrap_or_default();
            if let Some(column) = binding.contradiction(table_name(path), &cell) {
                let (row, column) = (Some(row.opened.row), Some(column.to_owned()));
                self.find(Verdict::AlteredValue, Fault::Value, Some(path), row, column);
            }
        }
    }

    /// Checks everything in the openings except the rows against the ledger. Returns `None` if the
    /// rows cannot be judged with it.
    fn context<'a>(&mut self, openings: &'a Openings) -> Option<Context<'a>> {
        let (challenge, figures) = (&self.case.challenge, &self.case.posted.value.figures);
        let mut wrong = Vec::new();
        if openings.release != challenge.release {
            wrong.push((Verdict::DroppedRows, Fault::Unopened));
        }
        let plan = Plan::from_json(&openings.plan).ok();
        let plan = plan.filter(|plan| {
            figures.plan == self.case.grant.terms.plan && named_by(plan, figures.plan).is_some()
        });
        let (ask, evidence) = (&self.case.grant.request.ask, self.attachments.selection.as_ref());
        let selection = evidence
            .and_then(|evidence| Document::from_bytes(evidence.document.clone()))
            .filter(|document| Selection::is_bound_to(ask) && document.digest() == ask.query)
            .and_then(|document| Selection::new(document).ok())
            .filter(|selection| !selection.is_count());
        if plan.is_none() || Selection::is_bound_to(ask) && selection.is_none() {
            wrong.push((Verdict::OtherPlan, Fault::Plan));
        }
        let keys = ReleaseKeys::new(openings.key, openings.seed)
            .continuing(self.case.first)
            .knowing(openings.known.as_deref().map(KnownList::of_text));
        let print = &self.case.source.fingerprint;
        let source_suite = suite(print.suite);
        let mut schema = SchemaFile::parse(&openings.schema).unwrap_or_default();
        let layouts: Vec<Layout> = schema.iter().filter_map(SchemaFile::layout).collect();
        let as_registered = Digest::of("medveil/schema/1", &[openings.schema.as_bytes()])
            == print.schema
            && layouts.len() == schema.len()
            && openings.source.len() == schema.len()
            && openings.source.iter().zip(&schema).all(|(file, schema)| file.path == schema.path)
            && root(source_suite, sides(&openings.source)) == print.root.0
            && all_records(&openings.source) == u128::from(print.count)
            && openings
                .source
                .iter()
                .zip(&layouts)
                .all(|(file, layout)| header_holds(source_suite, file, *layout));
        if !as_registered {
            wrong.push((Verdict::AlteredValue, Fault::Source));
        }
        if let Some(plan) = &plan {
            let suite = plan.head.suite;
            let decisions = self.attachments.decisions.as_ref().map(Opening::root);
            if keys.commitment(challenge.release, suite, decisions) != figures.seed {
                wrong.push((Verdict::ForeignNoise, Fault::Commitment));
            }
            let known = |file: &OpenedFile| {
                let at = openings.source.iter().position(|source| source.path == file.path);
                at.and_then(|at| layouts.get(at))
                    .is_some_and(|layout| header_holds(suite, file, *layout))
            };
            let as_posted = root(suite, sides(&openings.output)) == figures.root.0
                && all_records(&openings.output) == u128::from(figures.records)
                && openings.output.windows(2).all(|pair| pair[0].path < pair[1].path)
                && openings.output.iter().all(known);
            if !as_posted {
                wrong.push((Verdict::AlteredValue, Fault::Output));
            }
        }
        // This must not keep the consents from being checked, whether it convicts or not.
        if plan.as_ref().is_some_and(|plan| !self.are_amendments_allowed(&schema, plan)) {
            self.differ(Verdict::OtherPlan, Fault::Plan, None, None);
        }
        self.attachments.amendments.apply(&mut schema);
        // An earlier engine states no precedent, since its plan implied one.
        if let Some((plan, first)) = plan.as_ref().zip(schema.first_mut())
            && !self.is_decided
        {
            first.precedent.get_or_insert(implied_precedent(&self.case.posted.value, plan));
        }
        if image_bytes(openings, &layouts) >= IMAGE_BYTES {
            self.draws = self.draws.min(u32::try_from(openings.rows.len()).unwrap_or(u32::MAX));
        }
        let rows = self.draws as usize;
        if openings.rows.len() != rows || openings.made_of.len() != rows {
            wrong.push((Verdict::DroppedRows, Fault::Unopened));
        }
        for (verdict, fault) in &wrong {
            self.find(*verdict, *fault, None, None, None);
        }
        let plan = plan.filter(|_| wrong.is_empty())?;
        let key_patients = BTreeMap::new();
        let mut context = Context {
            openings,
            plan,
            selection,
            keys,
            schema,
            layouts,
            source_suite,
            key_patients,
        };
        parents::prove(&mut context, &self.attachments.parents);
        Some(context)
    }

    /// Whether the plan leaves room for what the owner states beside the rows.
    fn are_amendments_allowed(&self, schema: &[SchemaFile], plan: &Plan) -> bool {
        let amendments = &self.attachments.amendments;
        amendments.are_allowed(schema, plan)
            && !(amendments.has_precedent() && self.case.is_first())
    }

    /// The drawn rows that are opened and in the source, each once.
    fn rows<'a>(&mut self, context: &Context<'a>) -> BTreeMap<(usize, u64), Row<'a>> {
        let (openings, figures) = (context.openings, &self.case.posted.value.figures);
        let (seed, count) = (self.case.challenge.seed, self.case.source.fingerprint.count);
        let mut rows: BTreeMap<(usize, u64), Row<'a>> = BTreeMap::new();
        for (number, opened) in (0..).zip(&openings.rows) {
            let drawn = row(&seed, number, count);
            if opened.row == drawn && self.is_withheld(opened) {
                continue;
            }
            match context.proven(opened).filter(|row| row.opened.row == drawn) {
                Some(row) => {
                    let before = rows.insert((row.file, row.record), row);
                    // A row that is drawn twice has one fate.
                    if before.is_some_and(|before| before.opened.fate != opened.fate) {
                        self.find(Verdict::InventedRows, Fault::NoSource, None, Some(drawn), None);
                    }
                }
                None if opened.row == drawn => {
                    self.find(Verdict::AlteredValue, Fault::Raw, None, Some(drawn), None);
                }
                None => self.find(Verdict::DroppedRows, Fault::Unopened, None, Some(drawn), None),
            }
        }
        for (number, opened) in (0..).zip(&openings.made_of) {
            let drawn = row(&seed, number, figures.records);
            let name = place(drawn, openings.output.iter().map(|file| file.records))
                .map(|(file, _)| openings.output[file].path.as_str());
            let at_place = |opened: &&OpenedRow| {
                matches!(
                    opened.fate, Fate::Released { place, .. } if place == drawn
                )
            };
            let opened = opened.as_ref().filter(at_place);
            if opened.is_some_and(|opened| self.is_withheld(opened)) {
                continue;
            }
            match opened.and_then(|opened| context.proven(opened)) {
                Some(row) => {
                    if let Some(before) = rows.get(&(row.file, row.record))
                        && before.opened.fate != row.opened.fate
                    {
                        self.find(
                            Verdict::InventedRows,
                            Fault::NoSource,
                            name,
                            Some(row.opened.row),
                            None,
                        );
                    }
                    rows.insert((row.file, row.record), row);
                }
                None => self.find(Verdict::InventedRows, Fault::NoSource, name, None, None),
            }
        }
        self.checked.rows = rows.len() as u64;
        rows
    }

    /// Checks that the records of a release are in the order of the source or of their ranks, and
    /// that each row has only one. Images are in the order of their new names instead, so only
    /// their places must differ.
    fn check_order(&mut self, context: &Context<'_>, rows: &BTreeMap<(usize, u64), Row<'_>>) {
        let order = |file: usize| {
            context.keys.order(
                self.case.challenge.release,
                &context.plan,
                &context.schema[file].path,
            )
        };
        let orders: Vec<Option<Order>> = (0..context.schema.len()).map(order).collect();
        let mut ranked: Vec<&Row<'_>> = rows.values().collect();
        ranked.sort_by_cached_key(|row| {
            let rank = match (context.layouts[row.file].format().is_folder(), &row.opened.fate) {
                (true, Fate::Released { place, .. }) => Some(u128::from(*place)),
                _ => orders[row.file].as_ref().map(|order| order.rank(row.record)),
            };
            (row.file, rank.unwrap_or(row.record.into()))
        });
        let mut last: Option<u64> = None;
        for row in ranked {
            let Fate::Released { place, .. } = row.opened.fate else { continue };
            if last.is_some_and(|last| last >= place) {
                let name = &context.schema[row.file].path;
                self.find(
                    Verdict::InventedRows,
                    Fault::NoSource,
                    Some(name),
                    Some(row.opened.row),
                    None,
                );
            }
            last = Some(place);
        }
    }

    /// Checks that each patient has one handle, and that no handle admits two patients. It may
    /// exclude several, since a person's refusal counts for all their record numbers.
    fn check_ties(&mut self, context: &Context<'_>, rows: &BTreeMap<(usize, u64), Row<'_>>) {
        let mut handle_of: BTreeMap<String, Option<(AccountId, Digest)>> = BTreeMap::new();
        let mut patient_of: BTreeMap<AccountId, String> = BTreeMap::new();
        for row in rows.values() {
            let tie = row.opened.tie;
            let Some(patient) = context.patient(row) else {
                // A row without a patient has no handle.
                if tie.is_some() {
                    let name = &context.schema[row.file].path;
                    self.find(
                        Verdict::NoConsent,
                        Fault::Tie,
                        Some(name),
                        Some(row.opened.row),
                        None,
                    );
                }
                continue;
            };
            let mut same = *handle_of.entry(patient.clone()).or_insert(tie) == tie;
            if let Some((handle, _)) = tie.filter(|_| row.opened.fate != Fate::Outside) {
                same &= *patient_of.entry(handle).or_insert_with(|| patient.clone()) == patient;
            }
            if !same {
                let name = &context.schema[row.file].path;
                self.find(Verdict::NoConsent, Fault::Tie, Some(name), Some(row.opened.row), None);
            }
        }
    }

    /// Checks that no released file or column is outside the granted classes or the selection.
    fn check_classes(&mut self, context: &Context<'_>) {
        for file in &context.schema {
            if context.selection.as_ref().is_some_and(|selection| !selection.has_file(file))
                && context.openings.output.iter().any(|output| output.path == file.path)
            {
                self.find(Verdict::NoConsent, Fault::Output, Some(&file.path), None, None);
            }
        }
        let withheld = self.case.scope(context).withheld();
        for (file, layout) in context.schema.iter().zip(&context.layouts) {
            let Some(withheld) = withheld.get(&file.path) else { continue };
            let output = context.openings.output.iter().find(|output| output.path == file.path);
            let Some(header) = output.and_then(|output| output.header.as_ref()) else { continue };
            for name in names(*layout, &header.record) {
                if withheld.contains(&name) {
                    self.find(
                        Verdict::NoConsent,
                        Fault::Header,
                        Some(&file.path),
                        None,
                        Some(name),
                    );
                }
            }
        }
    }

    /// Checks that the number of suppressed records is within the limit.
    fn check_suppression(&mut self, context: &Context<'_>) {
        let figures = &self.case.posted.value.figures;
        let drops = context.plan.rules.iter().any(|rule| rule.action.drops_records());
        let counted = context.schema.iter().zip(&context.layouts);
        let counted: Vec<&str> = counted
            .filter(|(_, layout)| layout.format().facts().counts_for_suppression)
            .map(|(file, _)| file.path.as_str())
            .collect();
        let output = context.openings.output.iter();
        let output = output.filter(|file| counted.contains(&file.path.as_str()));
        let records = output.fold(figures.suppressed, |sum, file| sum.saturating_add(file.records));
        let lists = context.schema.iter().zip(&context.openings.source);
        let omitted = lists.filter(|(file, _)| omits_entries(&context.plan, file)).filter_map(
            |(file, source)| {
                let output =
                    context.openings.output.iter().find(|output| output.path == file.path)?;
                Some(source.records.saturating_sub(output.records))
            },
        );
        let allowed = omitted
            .fold(suppression_limit(&context.plan, counted.len(), records), u64::saturating_add);
        if !drops && figures.suppressed > allowed {
            self.differ(Verdict::DroppedRows, Fault::Suppressed, None, None);
        }
    }

    /// Checks that the plan has the request's needs, and the strength for the case on the ledger.
    fn check_strength(&mut self, context: &Context<'_>) -> Result<(), LedgerError> {
        let Case { grant: Grant { request, obligations, .. }, posted, .. } = self.case;
        let figures = &posted.value.figures;
        let source = (posted.value.dataset, figures.dataset_version);
        let Some(agreed) = named_by(&context.plan, figures.plan) else { return Ok(()) };
        let due = plan_for(
            self.ledger,
            agreed,
            (request, obligations),
            self.case.challenge.release,
            source,
        )?;
        // An earlier version may have found another case. It is bound by the one that it states.
        let case = if self.is_decided { due.case() } else { context.plan.case() };
        let is_too_risky = case.is_some_and(|case| figures.risk_ppm > case.risk_ppm());
        let due = with_needs(due, context.selection.as_ref());
        if is_too_risky {
            self.find(Verdict::OtherPlan, Fault::Strength, None, None, None);
        } else if !due.is_ok_and(|due| due.digest() == context.plan.digest()) {
            self.differ(Verdict::OtherPlan, Fault::Strength, None, None);
        }
        Ok(())
    }

    /// The linked codes that are proven. The patient of each released row must have one.
    fn codes(
        &mut self,
        context: &Context<'_>,
        rows: &BTreeMap<(usize, u64), Row<'_>>,
    ) -> Result<Codes, LedgerError> {
        let secrets = context.keys.study(self.case.challenge.release, context.plan.head.suite);
        // Only an earlier delivery can have given a patient another identity than the source's.
        let is_first = self.case.is_first();
        self.attachments.pins.retain(|_, input| input.is_none() || !is_first);
        let pins = &self.attachments.pins;
        if !pins.is_empty() {
            self.unproven.insert(Unproven::new("linkage", "pseudonyms"));
        }
        let proven = match study_of(&self.case.grant.terms) {
            Ok(study) => {
                proven_codes(self.ledger, context, rows.values(), (study, &secrets), pins)?
            }
            Err(_) => BTreeMap::new(),
        };
        for row in rows.values().filter(|row| matches!(row.opened.fate, Fate::Released { .. })) {
            if context.patient(row).is_some_and(|number| !proven.contains_key(&number)) {
                let name = context.schema[row.file].path.as_str();
                self.find(Verdict::OtherPlan, Fault::Link, Some(name), Some(row.opened.row), None);
            }
        }
        let known = proven.iter().map(|(it, code)| (LinkedCode::digest(&secrets, it), *code));
        Ok(Codes { known: known.collect(), may_lack: true })
    }

    /// The rows whose patients may be in the release by the ledger's rule, and those whose patients
    /// must be. A later version may leave out patients who were in none before, since REL-5 only
    /// allows many of them together.
    fn admitted(
        &self,
        context: &Context<'_>,
        rows: &BTreeMap<(usize, u64), Row<'_>>,
        consents: &ProvenConsents<'_>,
    ) -> Result<(Places, Places), LedgerError> {
        let posted = &self.case.posted;
        let mut may = self.admitted_at(context, rows, consents, &consents.selection)?;
        let scope = self.case.scope(context);
        may.retain(|at| scope.covers_record(&context.schema[at.0], &rows[at].opened.raw.record));
        let mut must = may.clone();
        let (figures, earlier) =
            (&posted.value.figures, continuation::earlier_figures(self.ledger, posted)?);
        for moment in &consents.earlier {
            let then = self.admitted_at(context, rows, consents, moment)?;
            must.retain(|at| then.contains(at));
        }
        // Patients may also be new in the source, with consents that are older. Few of them wait.
        if figures.added == 0
            && earlier.iter().any(|earlier| earlier.dataset_version != figures.dataset_version)
        {
            let patients = |is_outside: bool| -> BTreeSet<_> {
                let rows = must.iter().map(|at| &rows[at]);
                let rows = rows.filter(|row| (row.opened.fate == Fate::Outside) == is_outside);
                rows.filter_map(|row| context.patient(row)).collect()
            };
            let waiting = &patients(true) - &patients(false);
            if (waiting.len() as u64) < u64::from(self.case.grant.terms.min_cohort) {
                must.retain(|at| {
                    context.patient(&rows[at]).is_none_or(|id| !waiting.contains(&id))
                });
            }
        }
        Ok((may, must))
    }

    /// Narrows the admitted rows to those that the request selects. Returns whether the evidence
    /// for that has reached its limit.
    fn apply_selection(
        &mut self,
        context: &Context<'_>,
        rows: &BTreeMap<(usize, u64), Row<'_>>,
        (may, must): (&mut Places, &mut Places),
        scratch: &Path,
    ) -> Result<bool, LedgerError> {
        let (Some(selection), Some(evidence)) = (&context.selection, &self.attachments.selection)
        else {
            return Ok(false);
        };
        let exclusions = self.attachments.exclusions.as_ref();
        let limit = exclusions.map_or(MAX_ROWS, |_| row_limit(self.case.challenge.rows));
        let shown = Shown { rows: &evidence.rows, limit, exclusions };
        let models = Models::new(&context.schema, &context.plan, &context.openings.patient);
        let purpose = self.case.purpose(self.ledger, context, &models)?;
        let drawn: Vec<_> = may.iter().map(|at| &rows[at]).collect();
        let Ok(found) = repeat(selection, context, &drawn, &shown, &purpose, scratch) else {
            self.differ(Verdict::OtherPlan, Fault::PlanFails, None, None);
            return Ok(true);
        };
        self.draws = self.draws.min(found.draws);
        may.retain(|at| !found.excluded.contains(at));
        must.retain(|at| may.contains(at) && !found.undecided.contains(at));
        // A patient who failed the criteria on earlier data or ages may still have to wait.
        let posted = &self.case.posted;
        for number in (1..posted.version).filter(|_| selection.has_criteria()) {
            let earlier = version::<Release>(self.ledger, &purpose.release, number)?;
            let Some(figures) = earlier.map(|earlier| earlier.value.figures) else { continue };
            let day = day_of_run(self.ledger.time_ms(figures.cohort_at)? / 1_000);
            if figures.dataset_version != posted.value.figures.dataset_version
                || day != day_of_run(purpose.time_ms / 1_000)
            {
                let inside = drawn.iter().filter(|row| row.opened.fate != Fate::Outside);
                let inside: BTreeSet<_> = inside.map(|row| context.patient(row)).collect();
                must.retain(|at| inside.contains(&context.patient(&rows[at])));
            }
        }
        Ok(found.is_full)
    }

    /// The rows whose patients are in the cohort at a moment.
    fn admitted_at(
        &self,
        context: &Context<'_>,
        rows: &BTreeMap<(usize, u64), Row<'_>>,
        consents: &ProvenConsents<'_>,
        moment: &Moment,
    ) -> Result<Places, LedgerError> {
        let everyone = includes_everyone(&self.case.grant.request, &self.case.grant.terms);
        let mut by_patient = BTreeMap::<_, Places>::new();
        for (at, row) in rows {
            let patient = Witness { tie: row.opened.tie, number: context.patient(row) };
            let is_outside = row.opened.fate == Fate::Outside;
            let claim = if is_outside { Claim::Excluded } else { Claim::Included };
            if everyone || patient.number.is_some() {
                by_patient.entry((patient, claim)).or_default().insert(*at);
            }
        }
        let mut admitted = Places::new();
        for ((patient, claim), places) in by_patient {
            if consents.admits(moment, &patient, claim)? {
                admitted.extend(places);
            }
        }
        Ok(admitted)
    }

    /// Checks that each row in the release has a consent and a grant, and is where it is said to
    /// be.
    fn check_released(
        &mut self,
        context: &Context<'_>,
        rows: &BTreeMap<(usize, u64), Row<'_>>,
        consented: &Places,
    ) {
        for (at, row) in rows {
            let Fate::Released { place, released } = &row.opened.fate else { continue };
            let (name, number) = (context.schema[row.file].path.as_str(), Some(row.opened.row));
            if !consented.contains(at) {
                self.find(Verdict::NoConsent, Fault::Consent, Some(name), number, None);
            } else if !context.is_released(name, *place, released) {
                self.find(Verdict::DroppedRows, Fault::Place, Some(name), number, None);
            }
        }
    }

    fn conclude(self, id: ChallengeId) -> Judgement {
        let rank = |verdict: Verdict| GRAVEST.iter().position(|other| *other == verdict);
        let mut findings: Vec<Finding> = self.findings.into_iter().collect();
        findings.sort_by_key(|finding| rank(finding.verdict));
        findings.truncate(MAX_FINDINGS);
        let Challenge { release, version, .. } = self.case.challenge;
        Judgement {
            challenge: id,
            release,
            version,
            verdict: findings.first().map_or(Verdict::Passed, |finding| finding.verdict),
            findings,
            checked: self.checked,
            soundness: Soundness { rows: self.draws },
            unproven: self.unproven.into_iter().collect(),
        }
    }
}
