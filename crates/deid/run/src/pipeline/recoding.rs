//! Stage 5: recodes all tables and the patients of the other formats together.

use std::collections::BTreeMap;

use medveil_deid_core::plan::Privacy;
use medveil_table::{LocalRecoding, Observations};

use super::bound_plan::{BoundPlan, fault_of_all, read};
use crate::cluster;
use crate::error::DatasetError;
use crate::recoding::{PatientTable, Recoded, replay};

/// The bound plan with the labels that replace quasi-identifiers.
pub(super) struct Recoding<'a> {
    pub(super) bound: BoundPlan<'a>,
    /// `None` unless the plan asks for local recoding.
    pub(super) local: Option<LocalRecoding>,
    /// The result for the formats other than tables, by their names.
    pub(super) of_formats: BTreeMap<&'static str, Recoded>,
}

impl<'a> Recoding<'a> {
    pub(super) fn new(bound: BoundPlan<'a>) -> Result<Self, DatasetError> {
        let plan = bound.schema.request().plan;
        let mut recoding = Recoding { bound, local: None, of_formats: BTreeMap::new() };
        if let Some(privacy) = plan.privacy.as_ref().filter(|_| plan.recodes_locally()) {
            recoding.local = Some(recoding.solve(privacy)?);
        } else {
            for (name, format) in recoding.bound.formats.recodable() {
                replay(name, format, &recoding.bound.schema.extract);
            }
        }
        Ok(recoding)
    }

    fn solve(&mut self, privacy: &Privacy) -> Result<LocalRecoding, DatasetError> {
        let mut tables = self.observe_tables()?;
        let schema = self.bound.schema;
        let (request, sources, job) = (&schema.request(), &schema.sources.files, schema.job);
        if let Some(cluster) = cluster::of(sources) {
            let named = |at: usize| Some((sources[at].name.as_str(), sources[at].spread()?));
            let tables: Vec<_> = self.bound.tables.order().into_iter().filter_map(named).collect();
            return cluster.recode_locally(&tables).map_err(cluster::failed);
        }
        let mut others = Vec::new();
        let formats = self.bound.formats.recodable();
        // An auditor can repeat single records only with the labels of a journal.
        let has_journal = schema.extract.index().identifiers().journal().is_some();
        for (name, format) in formats.into_iter().filter(|_| has_journal || !request.is_partial()) {
            let own = sources.iter().filter(|source| source.format.facts().name == name);
            let patients = PatientTable::collect(format, request, own, job)?;
            let title = format!("{name} patients");
            tables.extend(patients.observations(&title));
            others.push((name, title, format, patients));
        }
        let privacy = &privacy.for_study(request.study);
        let has_tables = !tables.is_empty();
        let mut local = LocalRecoding::new(tables, privacy, request.folder, request.study, job)
            .map_err(|error| fault_of_all(sources, error))?;
        if has_tables && local.refusals().is_empty() {
            for (name, title, format, patients) in others {
                let found = local.take(&title);
                let recoded = patients.apply(found.as_ref(), name, format, &schema.extract);
                self.of_formats.insert(name, recoded);
            }
        }
        Ok(local)
    }

    /// Collects what the rules release in the quasi-identifiers of each table.
    fn observe_tables(&mut self) -> Result<Vec<Observations>, DatasetError> {
        let (schema, tables) = (self.bound.schema, &mut self.bound.tables);
        let (request, sources) = (&schema.request(), &schema.sources.files);
        let mut all = Vec::new();
        for at in tables.order().into_iter().filter(|at| sources[*at].format.table().is_some()) {
            let (source, beside) = (&sources[at], tables.beside(at, &sources[at]));
            let mut observed =
                read(request, source, beside, schema.job, |table, file, terms, job| {
                    table.observe(file, terms, job)
                })?;
            tables.alike.leave_out(observed.take_left_out());
            all.push(observed);
        }
        Ok(all)
    }
}
