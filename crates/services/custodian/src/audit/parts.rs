//! Writes the opened rows of a file and their released records as parts, and has them checked.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use medveil_checker::{Proof, Scope};
use medveil_decisions::Disclosed;
use medveil_deid_core::record_set::RecordSet;
use medveil_run::{DatasetError, Settled, check_release};
use medveil_schema::Identifiers;
use medveil_scratch::Storage;

use super::AuditError;
use super::context::{Context, Row};
use crate::models::Facts;
use crate::openings::Fate;
use crate::records::{positions, write_opened};
use crate::run::{Purpose, with_request};
use crate::settings::Settings;
use crate::stated_shifts::StatedShifts;

/// All that the check of a release's rows needs beside them.
pub(super) struct Checker<'a> {
    pub(super) context: &'a Context<'a>,
    pub(super) purpose: &'a Purpose<'a>,
    /// `None` for a release that has recorded none.
    pub(super) decisions: Option<&'a Disclosed>,
    pub(super) shifts: &'a StatedShifts,
    pub(super) scratch: &'a Path,
}

impl Checker<'_> {
    /// Checks rows of one file, which come in the order of the source. Returns `None` if the plan
    /// cannot be applied to them.
    ///
    /// # Errors
    /// The fault lies with the auditor's machine, and says nothing about the release.
    pub(super) fn check(
        &self,
        file: usize,
        rows: &[&Row<'_>],
    ) -> Result<Option<Proof>, AuditError> {
        let Context { schema, layouts, .. } = self.context;
        let (schema, layout) = (&schema[file], layouts[file]);
        let work = tempfile::Builder::new().prefix("audit-").tempdir_in(self.scratch);
        let work = work.map_err(|error| self.unusable(error))?;
        let [input, output] = ["in", "out"].map(|side| work.path().join(side));
        for folder in [&input, &output] {
            let path = folder.join(&schema.path);
            let parent = path.parent().unwrap_or(folder);
            std::fs::create_dir_all(parent).map_err(|error| self.unusable(error))?;
        }
        if let Err(fault) = self.write(file, rows, &input, &output) {
            tracing::warn!(file = %schema.path, "opened rows cannot be written: {fault}");
            return Ok(None);
        }

        // Each row keeps its position, from which its noise, its rank and its decisions follow.
        let numbers = Vec::from_iter(rows.iter().map(|row| row.record));
        let is_chosen =
            |path: &str, record: u64| path == schema.path && numbers.binary_search(&record).is_ok();
        let decisions = self.decisions.map(|all| all.select(is_chosen)).transpose();
        let decisions = decisions.map_err(|error| self.unusable(std::io::Error::other(error)))?;
        let settled = Settled {
            format: Some(layout.format()),
            hints: layout.hints(),
            kinds: schema.kinds(),
            patient: Some(self.purpose.scope.patient.to_owned()),
            positions: positions(layout, numbers.as_slice().into()),
            recoded: self.recoded(&schema.path),
        };
        let settled = BTreeMap::from([(schema.path.clone(), settled)]);

        let (facts, settings) = (self.facts(file, rows), Settings::default());
        let proof =
            with_request(&input, &settled, facts, self.purpose, &settings, |request, job| {
                check_release(request, &output, decisions.as_ref(), Scope::Sample, job)
            });
        match proof {
            Ok(proof) => Ok(Some(proof)),
            Err(DatasetError::TemporaryFolder(error)) => Err(self.unusable(error)),
            Err(error) => {
                let rules = &self.purpose.plan.rules;
                let installed = rules.iter().try_for_each(|rule| rule.action.check_installed());
                installed.map_err(|cause| AuditError::NotInstalled { cause: cause.to_string() })?;
                tracing::warn!(file = %schema.path, "the plan fails on opened rows: {error}");
                Ok(None)
            }
        }
    }

    /// The columns of a table that may hold labels. Without decisions, the owner only states them.
    pub(super) fn recoded(&self, path: &str) -> Vec<String> {
        if let Some(decisions) = self.decisions {
            return decisions.of_file(path).recoded;
        }
        let stated = self.context.openings.generalised.iter().find(|(name, _)| name == path);
        stated.map(|(_, columns)| columns.clone()).unwrap_or_default()
    }

    /// Writes both sides. The released records are in the order of their places.
    fn write(
        &self,
        file: usize,
        rows: &[&Row<'_>],
        input: &Path,
        output: &Path,
    ) -> Result<(), String> {
        let context = self.context;
        let (name, layout) = (&context.schema[file].path, context.layouts[file]);
        let raw = Vec::from_iter(rows.iter().map(|row| row.opened.raw.record.as_slice()));
        write_opened(layout, context.header(file), &raw, &input.join(name), &Storage::Temporary)?;

        let Some(posted) = context.openings.output.iter().find(|posted| posted.path == *name)
        else {
            return Ok(());
        };
        let mut by_place = BTreeMap::new();
        for row in rows {
            if let Fate::Released { place, released } = &row.opened.fate {
                by_place.insert(*place, released.record.as_slice());
            }
        }
        let header = posted.header.as_ref().map(|header| header.record.as_slice());
        let released = Vec::from_iter(by_place.into_values());
        write_opened(layout, header, &released, &output.join(name), &Storage::Temporary)
    }

    /// What the owner's run has known of these rows from others.
    fn facts(&self, file: usize, rows: &[&Row<'_>]) -> Facts {
        let context = self.context;
        let name = &context.schema[file].path;
        let patients = Vec::from_iter(rows.iter().map(|row| context.patient(row)));
        let attributed = patients.iter().zip(rows).filter_map(|(patient, row)| {
            Some((patient.as_deref()?, row.opened.raw.record.as_slice()))
        });
        let described = (name.as_str(), context.layouts[file], context.header(file));
        let numbers: RecordSet = rows.iter().map(|row| row.record).collect();
        Facts {
            owners: self.purpose.models.owners(described, attributed),
            identifiers: Some(Arc::new(Identifiers::of_group_shifts(self.shifts.for_check()))),
            selected: BTreeMap::from([(name.clone(), Arc::new(numbers))]),
            ..Facts::default()
        }
    }

    fn unusable(&self, error: std::io::Error) -> AuditError {
        AuditError::File { path: self.scratch.display().to_string(), error }
    }
}
