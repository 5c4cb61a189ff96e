//! The verdict on a release and the table of what leaves, for those who decide on it without
//! receiving it: committees and regulators.

use std::collections::BTreeSet;
use std::path::Path;

use medveil_deid_core::assess::{Accuracy, Grade, PatientCount};
use medveil_deid_core::kind::{Class, Kind};
use medveil_deid_core::plan::{Plan, ReleaseModel};
use medveil_deid_core::study::Handover;
use medveil_ledger::ReleaseId;
use medveil_ledger::state::hosting::Hosting;
use medveil_ledger::state::request::Request;
use medveil_protocol::{ReleaseStatement, build};
use medveil_report::{ManifestColumn, ManifestEntry, NextStep, Statement, Treatment};
use serde_json::json;

use crate::amendments::action;
use crate::classes::scope::Scope;
use crate::custodian::releases_folder;
use crate::layout::{Layout, SchemaFile};
use crate::ledger::{LedgerError, Reader, latest};

/// A committee's figures are rounded up to so many percentage points.
pub(crate) const RISK_STEP: u32 = 5;

/// The statement on a version of a release in a custodian's `folder`. `None` if its files are
/// destroyed, or its report has no conclusion.
pub fn release_statement(
    folder: &Path,
    release: ReleaseId,
    version: u64,
) -> Option<ReleaseStatement> {
    read(&releases_folder(folder, release).join(version.to_string())).map(to_message)
}

/// The organisation that gets a request's records: the applicant, or a hosted contract's host.
pub(crate) fn holder(
    ledger: &dyn Reader,
    request: &Request,
) -> Result<medveil_ledger::OrganisationId, LedgerError> {
    let hosting = latest::<Hosting>(ledger, &request.ask.contract)?;
    Ok(hosting.map_or(request.organisation, |found| found.value.host))
}

/// The recipient and the purposes of a request, by their names on the ledger.
pub(crate) fn handover(ledger: &dyn Reader, request: &Request) -> Result<Handover, LedgerError> {
    let recipient = holder(ledger, request)?;
    let purposes = Vec::from_iter(request.ask.purposes.iter().map(|purpose| purpose.name()));
    Ok(Handover::new(Some(recipient.to_string()), Some(purposes.join(", "))))
}

pub(crate) fn read(release: &Path) -> Option<Statement> {
    serde_json::from_slice(&std::fs::read(release.join("report.json")).ok()?).ok()
}

/// Only tables keep their names, because other files may be named after patients.
pub(crate) fn to_message(mut statement: Statement) -> ReleaseStatement {
    let contents = &mut statement.manifest.contents;
    let others = contents.iter_mut().filter(|entry| !entry.is_table).map(|entry| &mut entry.files);
    for files in others.chain([&mut statement.conclusion.not_measured]) {
        *files = BTreeSet::from_iter(files.iter().map(|file| pattern(file))).into_iter().collect();
    }
    let mut seen = BTreeSet::new();
    contents.retain(|entry| {
        entry.records.is_some() || seen.insert((entry.files.clone(), entry.columns.clone()))
    });
    let (conclusion, manifest) = (json!(statement.conclusion), json!(statement.manifest));
    build!(ReleaseStatement { conclusion, manifest })
}

/// `*.json` for a JSON file. The last part of a UID is no extension.
fn pattern(file: &str) -> String {
    let extension = file.rsplit_once('.').map(|(_, extension)| extension);
    let is_usual =
        |text: &&str| text.len() <= 7 && text.starts_with(|c: char| c.is_ascii_alphabetic());
    extension.filter(is_usual).map_or_else(|| "*".to_owned(), |extension| format!("*.{extension}"))
}

/// Rounds the risks, and replaces all sizes by the noisy number of `patients`.
pub(crate) fn blur(mut statement: Statement, patients: Option<u64>) -> Statement {
    let limit = statement.conclusion.limit;
    let exact = statement.conclusion.grade(statement.conclusion.knows).copied();
    statement.conclusion = statement.conclusion.rounded_up(RISK_STEP);
    for grade in &mut statement.conclusion.grades {
        (grade.sought, grade.complete, grade.guess) = (0, true, grade.interval[1]);
    }
    // Rounding must not make it seem that the plan's limit is exceeded.
    if let Some((limit, exact)) = limit.zip(exact)
        && exact.lower_guess.unwrap_or(exact.guess) < limit + 0.01
    {
        cap_assumed(&mut statement, limit);
    }
    let manifest = &mut statement.manifest;
    manifest.patients = patients.map(|count| PatientCount { count, accuracy: Accuracy::Estimate });
    for entry in &mut manifest.contents {
        entry.records = None;
        // One patient's cell can decide it.
        entry.columns.iter_mut().for_each(|column| column.in_part = false);
    }
    statement
}

/// The statement on a cohort that is too small for a trial. It depends on no patient's values.
pub(crate) fn worst_case(
    patients: Option<u64>,
    limit: f64,
    plan: &Plan,
    scope: Scope<'_>,
) -> Statement {
    let mut keeps_identifiers = false;
    for file in scope.schema.iter().filter(|file| scope.covers_file(file) != Some(false)) {
        let kinds = file.kinds();
        for column in planned(file, plan, scope).columns {
            let class = kinds.get(column.name.as_str()).copied().flatten().map(Kind::class);
            keeps_identifiers |=
                column.treatment == Treatment::Unchanged && class == Some(Class::DirectIdentifier);
        }
    }
    let mut statement = blur(Statement::worst_case(plan), patients);
    statement.conclusion.keeps_identifiers = keeps_identifiers;
    let limit = match statement.conclusion.limit {
        _ if keeps_identifiers => 1.0,
        Some(of_plan) => of_plan.min(limit),
        None => limit,
    };
    bound(&mut statement, limit, plan, scope);
    statement
}

/// Replaces what was measured by what holds for any cohort within the contract's `limit`. Criteria
/// could be chosen so that one patient decides a figure, or whether a column has values.
pub(crate) fn bound(statement: &mut Statement, limit: f64, plan: &Plan, scope: Scope<'_>) {
    let conclusion = &mut statement.conclusion;
    for grade in &mut conclusion.grades {
        let [guess, certain, highest, exposed] = [1.0; 4];
        *grade = Grade { guess, certain, highest, exposed, interval: [0.0, 1.0], ..*grade };
    }
    conclusion.usefulness.clear();
    let is_public = plan.head.release_model == ReleaseModel::Public;
    conclusion.next_steps =
        vec![if is_public { NextStep::JudgePublication } else { NextStep::RequireControls }];
    let files = scope.schema.iter().filter(|file| scope.covers_file(file) != Some(false));
    let contents: Vec<_> = files.map(|file| planned(file, plan, scope)).collect();
    let others = contents.iter().filter(|entry| !entry.is_table);
    conclusion.not_measured = others.flat_map(|entry| entry.files.clone()).collect();
    statement.manifest.contents = contents;
    cap_assumed(statement, limit);
}

/// Lowers the figure to which limits apply.
fn cap_assumed(Statement { conclusion, .. }: &mut Statement, limit: f64) {
    let knows = conclusion.knows;
    let Some(grade) = conclusion.grades.iter_mut().find(|grade| grade.knows == knows) else {
        return;
    };
    match &mut grade.lower_guess {
        Some(lower) => *lower = lower.min(limit),
        None => {
            (grade.guess, grade.certain) = (grade.guess.min(limit), grade.certain.min(limit));
            grade.interval = grade.interval.map(|end| end.min(limit));
        }
    }
    (conclusion.guess, conclusion.lower_guess) = (Some(grade.guess), grade.lower_guess);
}

/// The most that the plan's rules release of a file. Recoding may hide more.
fn planned(file: &SchemaFile, plan: &Plan, scope: Scope<'_>) -> ManifestEntry {
    let kinds = file.kinds();
    let unmodelled = medveil_schema::Table { file: file.path.clone(), ..Default::default() };
    let table = file.model().unwrap_or(&unmodelled);
    let column = |name: &str| {
        let entry = table.position(name).map(|at| &table.columns[at]);
        let mut entry = entry.cloned().unwrap_or_default();
        (entry.name, entry.kind) = (name.to_owned(), kinds.get(name).copied().flatten());
        let treatment = Treatment::from_action(action(plan, table, &entry));
        ManifestColumn::new(name.to_owned(), treatment, false)
    };
    let names = file.column_names().filter(|name| scope.covers_column(file, name));
    let is_table = file.layout().is_some_and(Layout::is_table);
    ManifestEntry::new(&file.path, is_table.then(|| names.filter_map(column).collect()))
}
