//! Stage 4: binds the plan to each format, and collects the facts that tables need of each other.

use std::num::NonZeroUsize;

use medveil_deid_core::error::TableError;
use medveil_deid_core::job::Job;
use medveil_deid_core::kind::Kind;
use medveil_deid_core::pipeline as parallel;
use medveil_errors::phrase;
use medveil_intake::cluster;
use medveil_intake::error::DatasetError;
use medveil_intake::request::Request;
use medveil_intake::source::{Source, open};
use medveil_intake::terms::FileTerms;
use medveil_table::{
    Grain, SharedFacts, TableContext, TableInput, TableSummary, Terms, WantedFacts,
};

use super::schema::Schema;
use crate::earlier::EarlierReleases;
use crate::records::RecordFormats;

/// The plan, ready to be applied to every file.
pub(super) struct BoundPlan<'a> {
    pub(super) schema: &'a Schema<'a>,
    pub(super) formats: RecordFormats,
    pub(super) tables: BoundTables,
    pub(super) earlier: EarlierReleases,
}

/// Facts about all tables, collected before the first is written and while they are written.
pub(super) struct BoundTables {
    /// The unit of a record of each source, such as a person or a visit.
    grains: Vec<Grain>,
    /// The sources by index, in the order of writing.
    order: Vec<usize>,
    pub(super) shared: SharedFacts,
}

impl<'a> BoundPlan<'a> {
    pub(super) fn new(schema: &'a Schema<'a>) -> Result<Self, DatasetError> {
        let (request, sources, job) = (&schema.request(), &schema.sources.files, schema.job);
        let formats = RecordFormats::new(request, sources, job)?;
        let earlier = EarlierReleases::read(request.earlier, request.key, job)?;
        let tables = BoundTables::new(schema)?;
        Ok(BoundPlan { schema, formats, tables, earlier })
    }
}

impl BoundTables {
    /// A table that cannot be read is left to the release, which reports the first fault in the
    /// order of the files.
    fn new(schema: &Schema<'_>) -> Result<Self, DatasetError> {
        let (request, sources) = (&schema.request(), &schema.sources.files);
        let contributions = request.plan.privacy.as_ref().and_then(|privacy| privacy.contributions);
        let job = &Job { progress: &|_| (), ..*schema.job };
        let look = |source: &Source| {
            read(request, source, TableContext::default(), job, medveil_table::look)
        };
        // A cluster takes one request at a time.
        let threads = if cluster::of(sources).is_some() { NonZeroUsize::MIN } else { job.threads };
        let mut looks: Vec<TableSummary> =
            parallel::map(threads, sources, |source| look(source).unwrap_or_default());
        if request.is_partial() {
            let grains =
                medveil_drafting::meaning::grains(request, schema.extract.schema(), sources, job)?;
            looks.iter_mut().zip(grains).for_each(|(look, grain)| look.grain = grain);
        }
        let mut shared = SharedFacts::new(contributions);
        for source in sources {
            source.stored.iter().for_each(|table| shared.add_stored(&source.name, table));
        }
        let others = |at: usize| looks.iter().enumerate().filter(move |(other, _)| *other != at);
        let tables = sources.iter().filter(|source| source.format.table().is_some()).count();
        for (at, (source, look)) in sources.iter().zip(&looks).enumerate() {
            let has_one_record = tables == 1 && look.grain == Grain::Person;
            let wanted = WantedFacts {
                ages: look.ages && (!has_one_record || has_several_ages(request, source)),
                noise: look.noise && contributions.is_some(),
                changed: !look.changed.is_empty()
                    && others(at).any(|(_, other)| !other.kept.is_empty()),
            };
            if wanted != WantedFacts::default() {
                let beside = TableContext { file: &source.name, ..TableContext::default() };
                read(request, source, beside, job, |input, terms, job| match source.spread() {
                    Some(spread) => spread.gather(input, terms, wanted, &mut shared, job),
                    None => medveil_table::gather(input, terms, wanted, &mut shared, job),
                })?;
            }
        }
        if let Some(cluster) = cluster::of(sources) {
            cluster.share_facts(&mut shared).map_err(cluster::failed)?;
        }
        shared.allow(contributions).map_err(|error| fault_of_all(sources, error))?;
        let all_changed = Vec::from_iter(sources.iter().zip(&looks).flat_map(|(source, look)| {
            look.changed.iter().map(|column| (source.name.clone(), column.clone()))
        }));
        for (source, _) in sources.iter().zip(&looks).filter(|(_, look)| !look.kept.is_empty()) {
            let of_others = all_changed.iter().filter(|(file, _)| *file != source.name);
            let changed = Vec::from_iter(of_others.cloned());
            if !changed.is_empty() {
                let beside = TableContext { file: &source.name, ..TableContext::default() };
                read(request, source, beside, job, |input, terms, job| match source.spread() {
                    Some(spread) => spread.compare(input, terms, &changed, &mut shared, job),
                    None => medveil_table::compare(input, terms, &changed, &mut shared, job),
                })?;
            }
        }
        if request.is_partial() && !schema.extract.index().identifiers().is_for_selected_records() {
            refuse_repeated(&shared)?;
        }
        let grains: Vec<Grain> = looks.into_iter().map(|look| look.grain).collect();
        Ok(BoundTables { order: order(schema, &grains), grains, shared })
    }

    pub(super) fn order(&self) -> Vec<usize> {
        self.order.clone()
    }

    /// The facts that a table needs apart from its own content.
    pub(super) fn beside<'a>(&'a self, at: usize, source: &'a Source) -> TableContext<'a> {
        TableContext {
            file: &source.name,
            grain: self.grains[at],
            alike: Some(&self.shared),
            ..TableContext::default()
        }
    }
}

/// Tables of persons come first, then those of visits. So the rest knows which persons and visits
/// they leave out. The measure of risk samples by the first table, so that has the demographics.
fn order(schema: &Schema<'_>, grains: &[Grain]) -> Vec<usize> {
    let has_demographics = |at: usize| {
        let table = schema.extract.schema().table(&schema.sources.files[at].name);
        let mut kinds =
            table.into_iter().flat_map(|table| &table.columns).map(|column| column.kind);
        kinds.any(|kind| matches!(kind, Some(Kind::Sex | Kind::BirthDate)))
    };
    let mut order: Vec<usize> = (0..grains.len()).collect();
    order.sort_by_key(|at| (grains[*at], !has_demographics(*at)));
    order
}

/// Without a journal, an auditor of single records could not tell how the same number was changed
/// elsewhere.
fn refuse_repeated(shared: &SharedFacts) -> Result<(), DatasetError> {
    let Some(repeated) = shared.repeated().next() else { return Ok(()) };
    let others = repeated.of.iter();
    Err(DatasetError::Repeated {
        file: repeated.file.clone(),
        column: repeated.column.clone(),
        of: others
            .map(|(file, column)| phrase!("`{column}` of {file}", "{file} 的 `{column}`"))
            .collect(),
    })
}

/// Runs one pass over a table under the plan.
pub(super) fn read<T>(
    request: &Request<'_>,
    source: &Source,
    beside: TableContext<'_>,
    job: &Job<'_>,
    operation: impl FnOnce(TableInput<'_>, &Terms<'_>, &Job<'_>) -> Result<T, TableError>,
) -> Result<T, DatasetError> {
    let file = FileTerms::new(request, source, job);
    operation(open(source)?, &file.terms(request, beside), &file.job(job))
        .map_err(|error| DatasetError::Table { file: source.path.display().to_string(), error })
}

/// A fault that belongs to no single file.
pub(super) fn fault_of_all(sources: &[Source], error: TableError) -> DatasetError {
    let files: Vec<&str> = sources.iter().map(|source| source.name.as_str()).collect();
    DatasetError::Table { file: files.join(", "), error }
}

/// Whether one record may state several ages, such as those at diagnosis and at death.
fn has_several_ages(request: &Request<'_>, source: &Source) -> bool {
    let table = request.study.extract().and_then(|extract| extract.schema().table(&source.name));
    let columns = table.iter().flat_map(|table| &table.columns);
    columns.filter(|column| column.kind == Some(Kind::Age)).count() > 1
}
