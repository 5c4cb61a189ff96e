//! The first pass over all tables: collects cross-table facts and orders the output.

use std::collections::BTreeMap;

use medveil_deid_core::error::TableError;
use medveil_deid_core::job::Job;
use medveil_errors::phrase;
use medveil_table::{Alike, Beside, Grain, LocalRecoding, Look, Terms, Wanted};

use crate::cluster;
use crate::deidentify::{Request, open};
use crate::error::DatasetError;
use crate::recoding::{PatientTable, Recoded};
use crate::records::RecordFormats;
use crate::source::Source;
use crate::terms::FileTerms;

/// Facts about all tables, collected before the first is written and while they are written.
pub(super) struct Together {
    /// The unit of a record of each source, such as a person or a visit.
    grains: Vec<Grain>,
    pub(super) alike: Alike,
    /// The result of local recoding for the other formats, by their names.
    pub(super) recoded: BTreeMap<&'static str, Recoded>,
}

impl Together {
    /// Reads all tables. A table that cannot be read is left to the run, which reports the first
    /// fault in the order of the files.
    pub(super) fn new(
        request: &Request<'_>,
        sources: &[Source],
        job: &Job<'_>,
    ) -> Result<Together, DatasetError> {
        let contributions = request.plan.privacy.as_ref().and_then(|privacy| privacy.contributions);
        let job = &Job { progress: &|_| (), ..*job };
        let looks: Vec<Look> =
            sources.iter().map(|source| look(request, source, job).unwrap_or_default()).collect();
        let mut alike = Alike::new(contributions);
        let others = |at: usize| looks.iter().enumerate().filter(move |(other, _)| *other != at);
        let tables = sources.iter().filter(|source| source.format.table().is_some()).count();
        for (at, (source, look)) in sources.iter().zip(&looks).enumerate() {
            let wanted = Wanted {
                // A person with a single record has only one age.
                ages: look.ages && (tables > 1 || look.grain != Grain::Person),
                noise: look.noise && contributions.is_some(),
                changed: !look.changed.is_empty()
                    && others(at).any(|(_, other)| !other.kept.is_empty()),
            };
            if wanted != Wanted::default() {
                gather(request, source, wanted, &mut alike, job)?;
            }
        }
        if let Some(cluster) = cluster::of(sources) {
            cluster.share_facts(&mut alike).map_err(cluster::failed)?;
        }
        alike.allow(contributions).map_err(|error| of_all(sources, error))?;
        for (at, (source, look)) in sources.iter().zip(&looks).enumerate() {
            let changed: Vec<(String, String)> = others(at)
                .flat_map(|(other, look)| {
                    let file = &sources[other].name;
                    look.changed.iter().map(move |column| (file.clone(), column.clone()))
                })
                .collect();
            if !look.kept.is_empty() && !changed.is_empty() {
                compare(request, source, &changed, &mut alike, job)?;
            }
        }
        let in_parts = request.settled.values().any(|settled| !settled.positions.is_empty());
        if let Some(repeated) = alike.repeated().next().filter(|_| in_parts) {
            // An auditor of single records could not tell how the same number was changed
            // elsewhere.
            return Err(DatasetError::Repeated {
                file: repeated.file.clone(),
                column: repeated.column.clone(),
                of: repeated
                    .of
                    .iter()
                    .map(|(file, column)| {
                        phrase!("`{column}` of {file}", "{file} 的 `{column}`").into()
                    })
                    .collect(),
            });
        }
        let grains = looks.into_iter().map(|look| look.grain).collect();
        Ok(Together { grains, alike, recoded: BTreeMap::new() })
    }

    /// Recodes all tables and the patients of `formats` together; `None` unless the plan asks for
    /// local recoding.
    pub(super) fn recode(
        &mut self,
        request: &Request<'_>,
        sources: &[Source],
        formats: &mut RecordFormats,
        job: &Job<'_>,
    ) -> Result<Option<LocalRecoding>, DatasetError> {
        let Some(privacy) =
            request.plan.privacy.as_ref().filter(|_| request.plan.recodes_locally())
        else {
            return Ok(None);
        };
        let mut tables = Vec::new();
        for at in self.order().into_iter().filter(|at| sources[*at].format.table().is_some()) {
            let source = &sources[at];
            let file = FileTerms::new(request, source, job);
            let terms = file.terms(request, self.beside(at, source));
            let observed = source.table()?.observe(open(source)?, &terms, &file.job(job));
            let mut observed = observed.map_err(|error| of_one(source, error))?;
            self.alike.leave_out(observed.take_left_out());
            tables.push(observed);
        }
        if let Some(cluster) = cluster::of(sources) {
            let named = |at: usize| Some((sources[at].name.as_str(), sources[at].spread()?));
            let tables: Vec<_> = self.order().into_iter().filter_map(named).collect();
            return cluster.recode_locally(&tables).map(Some).map_err(cluster::failed);
        }
        // An auditor repeats single records of a part, so they must not depend on other records.
        let in_parts = request.settled.values().any(|settled| !settled.positions.is_empty());
        let mut others = Vec::new();
        for (name, format) in formats.recodable().into_iter().filter(|_| !in_parts) {
            let own = sources.iter().filter(|source| source.format.facts().name == name);
            let patients = PatientTable::collect(format, request, own, job)?;
            let title = format!("{name} patients");
            tables.extend(patients.observations(&title));
            others.push((name, title, format, patients));
        }
        let privacy = &privacy.for_study(request.study);
        let has_tables = !tables.is_empty();
        let mut recoding = LocalRecoding::new(tables, privacy, request.folder, request.study, job)
            .map_err(|error| of_all(sources, error))?;
        if has_tables && recoding.refusals().is_empty() {
            for (name, title, format, patients) in others {
                self.recoded.insert(name, patients.apply(recoding.take(&title).as_ref(), format));
            }
        }
        Ok(Some(recoding))
    }

    /// The sources by index, in the order of writing. Tables of persons come first, then those of
    /// visits. So the rest knows which persons and visits they leave out.
    pub(super) fn order(&self) -> Vec<usize> {
        let mut order: Vec<usize> = (0..self.grains.len()).collect();
        order.sort_by_key(|at| self.grains[*at]);
        order
    }

    /// The facts that a table needs apart from its own content.
    pub(super) fn beside<'a>(&'a self, at: usize, source: &'a Source) -> Beside<'a> {
        Beside {
            file: &source.name,
            grain: self.grains[at],
            alike: Some(&self.alike),
            ..Beside::default()
        }
    }
}

/// A fault that belongs to no single file.
fn of_all(sources: &[Source], error: TableError) -> DatasetError {
    let files: Vec<&str> = sources.iter().map(|source| source.name.as_str()).collect();
    DatasetError::Table { file: files.join(", "), error }
}

fn of_one(source: &Source, error: TableError) -> DatasetError {
    DatasetError::Table { file: source.path.display().to_string(), error }
}

fn look(request: &Request<'_>, source: &Source, job: &Job<'_>) -> Result<Look, DatasetError> {
    let of = FileTerms::new(request, source, job);
    let (terms, job) = (of.terms(request, Beside::default()), &of.job(job));
    let look = source.table()?.look(open(source)?, &terms, job);
    look.map_err(|error| of_one(source, error))
}

fn gather(
    request: &Request<'_>,
    source: &Source,
    wanted: Wanted,
    alike: &mut Alike,
    job: &Job<'_>,
) -> Result<(), DatasetError> {
    let of = FileTerms::new(request, source, job);
    let beside = Beside { file: &source.name, ..Beside::default() };
    let (terms, job): (Terms<'_>, _) = (of.terms(request, beside), &of.job(job));
    let done = source.table()?.gather(open(source)?, &terms, wanted, alike, job);
    done.map_err(|error| of_one(source, error))
}

fn compare(
    request: &Request<'_>,
    source: &Source,
    changed: &[(String, String)],
    alike: &mut Alike,
    job: &Job<'_>,
) -> Result<(), DatasetError> {
    let of = FileTerms::new(request, source, job);
    let beside = Beside { file: &source.name, ..Beside::default() };
    let (terms, job): (Terms<'_>, _) = (of.terms(request, beside), &of.job(job));
    let done = source.table()?.compare(open(source)?, &terms, changed, alike, job);
    done.map_err(|error| of_one(source, error))
}
