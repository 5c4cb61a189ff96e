//! Finds the best generalisation of one table under privacy models: counts the table, searches and
//! writes the result.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{BufWriter, Read as _, Write};
use std::path::Path;
use std::sync::Arc;

use medveil_deid_core::code::calendar::Date;
use medveil_deid_core::detect::{ColumnFinding, Evidence};
use medveil_deid_core::error::{TableError, Trouble};
use medveil_deid_core::hierarchy::file::{FileTrouble, read_directory};
use medveil_deid_core::hierarchy::{self, Hierarchy};
use medveil_deid_core::input::headers;
use medveil_deid_core::job::Job;
use medveil_deid_core::kind::{Class, Kind};
use medveil_deid_core::metric::Metric;
use medveil_deid_core::model::Model;
use medveil_deid_core::plan::Knows;
use medveil_deid_core::search::{Attribute, Problem, Recoding};
use medveil_deid_core::utility::{self, Table as Columns, Workload, WorkloadReport};
use medveil_errors::{Coded, message};
use medveil_intake::discovery::{Discovery, only};
use medveil_intake::error::DatasetError;
use medveil_intake::inputs::parts;
use medveil_intake::packing::{Output, Packing};
use medveil_intake::released::single;
use medveil_intake::side_file::SideFile;
use medveil_intake::source::{Source, cache_heads, open};
use medveil_intake::source_error::SourceError;
use medveil_table::{Column, Counted, Distinct, Hidden, Recoded, Roles, Sought, Survey};
use sha2::{Digest as _, Sha256};

/// The input and the requirements of a generalisation.
pub struct Anonymization<'a> {
    /// The table.
    pub input: &'a Path,
    /// A table of the population that the input is a part of, with the same quasi-identifiers.
    pub population: Option<&'a Path>,
    /// A folder of hierarchy files. A missing hierarchy is drafted from the column's kind and
    /// values.
    pub hierarchies: Option<&'a Path>,
    /// Columns that an attacker may know.
    pub quasi_identifiers: &'a [String],
    /// Columns that an attacker wants to learn.
    pub sensitive: &'a [String],
    /// Columns that are left out of the release.
    pub dropped: &'a [String],
    /// Columns that are released unchanged although they look like direct identifiers.
    pub kept: &'a [String],
    /// Weights of quasi-identifiers; 1 for those that are not named.
    pub weights: BTreeMap<String, f64>,
    /// The models that every class must satisfy.
    pub models: Vec<Model>,
    /// The largest share of records that may be suppressed.
    pub suppression: f64,
    /// The quantity to be minimised.
    pub metric: Metric,
}

/// A counted table, ready for the search.
pub struct Table {
    /// The search.
    pub problem: Problem,
    /// Quasi-identifiers whose hierarchy was drafted, with the method.
    pub drafted: Vec<(String, &'static str)>,
    source: Source,
    roles: Roles,
    /// The number of records that belong to no person.
    nobody: u64,
    /// Columns that nobody named, and that are remarks or are not understood.
    unnamed: Vec<String>,
}

/// The most distinct values of a column for which a hierarchy is drafted, since they are held in
/// memory.
const MOST_VALUES: usize = 1_000_000;

/// Counts a table. `subject` names the column that identifies the patients; the default is the one
/// that looks most like a patient's number. Drafted hierarchies pool the births of all who are very
/// old at `day`.
///
/// # Errors
/// Faults of the table, of the hierarchies or of the named columns. Also a column that is not named
/// and looks like an identifier or demographics, and patients' numbers that a spreadsheet has
/// rounded.
pub fn count_at(
    request: &Anonymization<'_>,
    subject: Option<&str>,
    day: Date,
    job: &Job<'_>,
) -> Result<Table, DatasetError> {
    let found = Discovery::as_stated(&[request.input.to_owned()], &Default::default())?;
    let mut source = single(request.input, found.without_hidden().report_skipped())?;
    source.codec()?;
    parts::require_all(&source)?;
    cache_heads(std::slice::from_mut(&mut source), job);
    let job = &source.job(job);
    let columns = columns(&source, job)?;
    let mut spelt = ResolvedColumns::new(request, &columns);
    source
        .keep_hidden(&[request.quasi_identifiers, request.sensitive, request.kept].concat(), job)?;
    spelt.drop_unnamed(source.hidden_headers(job)?);
    let request = &spelt.request(request);
    check_roles(request)?;
    let subject = subject.or(medveil_table::subject_of(&columns)).map(str::to_owned);
    if let Some(subject) = &subject {
        let rounded = medveil_table::refuse_rounded(open(&source)?, subject, job);
        rounded.map_err(|error| in_file(&source.path, error))?;
    }
    check_identifiers(request, &source, &columns)?;
    let population = request.population.map(table_source).transpose()?;
    let given = |name: &String| Ok((name.clone(), from_files(request.hierarchies, name)?));
    let given: Vec<Column> =
        request.quasi_identifiers.iter().map(given).collect::<Result<_, DatasetError>>()?;
    let sensitive = sensitive(request)?;
    let sought = Sought {
        quasi_identifiers: &given,
        sensitive: &sensitive,
        subject: subject.as_deref(),
        // A sample tells the kind of a column. The survey searches all records of what
        // leaves as it is.
        watched: &|name| {
            let parts = [request.quasi_identifiers, request.dropped, request.kept];
            !parts.iter().any(|names| names.iter().any(|other| other == name))
        },
    };
    let surveyed = match source.spread() {
        Some(spread) => spread.survey(open(&source)?, &sought, job),
        None => medveil_table::survey(open(&source)?, &sought, job),
    };
    let (survey, hidden) = surveyed.map_err(|error| in_file(&source.path, error))?;
    if let Some(Hidden { name, kind, cells }) = hidden.into_iter().next() {
        return Err(in_file(
            &source.path,
            TableError::new(Trouble::HiddenIdentifier { name, kind, cells }),
        ));
    }
    check_demographics(request, &source, &columns)?;
    let (hierarchies, drafted) =
        hierarchies(&given, &survey, &columns, population.as_ref(), day, job)?;
    let roles = Roles {
        quasi_identifiers: request.quasi_identifiers.iter().cloned().zip(hierarchies).collect(),
        sensitive,
        dropped: request.dropped.to_vec(),
        subject,
    };
    let counted = count_tuples(&source, &survey, population.as_ref(), &roles, job)?;
    let attribute = |(name, hierarchy): &(String, Arc<Hierarchy>)| Attribute {
        name: name.clone(),
        hierarchy: Arc::clone(hierarchy),
        weight: request.weights.get(name).copied().unwrap_or(1.0),
    };
    let problem = Problem {
        attributes: roles.quasi_identifiers.iter().map(attribute).collect(),
        sensitive: counted.sensitive,
        tuples: counted.tuples,
        models: request.models.clone(),
        suppression: request.suppression,
        metric: request.metric,
    };
    let unnamed =
        without_role(request, &columns, |kind| matches!(kind, None | Some(Kind::FreeText)));
    Ok(Table { problem, drafted, source, roles, nobody: counted.nobody, unnamed })
}

impl Table {
    /// The column that identifies the patients; `None` if each record counts as a person.
    pub fn subject(&self) -> Option<&str> {
        self.roles.subject.as_deref()
    }

    /// Remarks and unrecognised columns that leave as they are, since nobody gave them a role.
    pub fn unnamed(&self) -> &[String] {
        &self.unnamed
    }

    /// What the steward should check about the way the table was read.
    pub fn warnings(&self) -> Vec<medveil_words::Words> {
        let of_parts = parts::warnings(&self.source).map(|warning| warning.words);
        of_parts.chain(self.source.hidden.notes()).collect()
    }

    /// Whether the hierarchies span so many combinations of levels that a search needs a deadline.
    /// The frontier of a larger lattice alone may not fit into memory.
    pub fn is_large(&self) -> bool {
        self.problem.lattice_size() > 50_000_000
    }

    /// Writes the generalised table. It appears at `out` once its file is published.
    ///
    /// # Errors
    /// Files that cannot be read or written, and a table that has changed since it was counted.
    pub fn write(
        &self,
        recoding: &Recoding,
        out: &Path,
        overwrite: bool,
        job: &Job<'_>,
    ) -> Result<(Recoded, SideFile), DatasetError> {
        let failed = |error| DatasetError::File { file: out.display().to_string(), error };
        let unusable = |reason| DatasetError::Unusable { file: out.display().to_string(), reason };
        let staged = SideFile::shared(out, overwrite)?;
        let file = staged.path();
        let scratch = staged.scratch_folder();
        let packing = match self.source.format.facts().is_delimited {
            true => Packing::of_name(out),
            false => Packing::Plain,
        };
        let place = File::options().read(true).write(true).open(&file).map_err(failed)?;
        let mut place = Output::new(place, packing, scratch).map_err(failed)?;
        let mut output = BufWriter::with_capacity(1 << 20, place.text());
        let (input, job) = (open(&self.source)?, &self.source.job(job));
        let recoded = match self.source.spread() {
            Some(spread) => spread.recode(input, &self.roles, recoding),
            None => medveil_table::recode(input, &mut output, &self.roles, recoding, job),
        };
        let mut recoded = recoded.map_err(|error| in_file(&self.source.path, error))?;
        if recoded.rows + recoded.empty_rows != self.problem.tuples.rows() + self.nobody {
            return Err(unusable(message!(
                "input.changed",
                "the input changed while it was read",
                "输入在读取期间被修改"
            )));
        }
        output.flush().map_err(failed)?;
        drop(output);
        let path = || out.display().to_string();
        place.finish(scratch).map_err(|error| SourceError::Sheet { path: path(), error })?;
        if packing != Packing::Plain {
            recoded.output_sha256 = sha256_of(&file).map_err(failed)?;
        }
        Ok((recoded, staged))
    }
}

impl Table {
    /// Carries out the tasks of a workload on the table and on the file `released`. Of long tables
    /// only a sample is read.
    ///
    /// # Errors
    /// Files that cannot be read, and tasks that the table itself does not allow.
    pub fn measure(
        &self,
        released: &Path,
        workload: &Workload,
        job: &Job<'_>,
    ) -> Result<WorkloadReport, DatasetError> {
        let stride =
            self.problem.tuples.rows().div_ceil(2 * workload.max_records.max(1) as u64).max(1);
        let wanted = |name: &str| !self.roles.dropped.iter().any(|dropped| dropped == name);
        let read = |source: &Source, job: &Job<'_>| {
            let rows = (stride, &medveil_table::Filter::default());
            let columns = medveil_table::select(open(source)?, &wanted, rows, job);
            let selected = columns.map_err(|error| in_file(&source.path, error))?;
            Columns::new(selected.columns).map_err(DatasetError::Workload)
        };
        let job = &self.source.job(job);
        let raw = read(&self.source, job)?;
        let hints = medveil_table::release_hints(open(&self.source)?, job);
        let hints = hints.map_err(|error| in_file(&self.source.path, error))?;
        let released = only(released)?;
        let released = read(&released, &Job { hints, ..*job })?;
        utility::workload(&raw, &released, workload).map_err(DatasetError::Workload)
    }
}

fn sha256_of(path: &Path) -> std::io::Result<[u8; 32]> {
    let (mut file, mut hash, mut buffer) = (File::open(path)?, Sha256::new(), vec![0; 1 << 16]);
    loop {
        match file.read(&mut buffer)? {
            0 => return Ok(hash.finalize().into()),
            read => hash.update(&buffer[..read]),
        }
    }
}

fn in_file(path: &Path, error: TableError) -> DatasetError {
    DatasetError::Table { file: path.display().to_string(), error }
}

fn table_source(path: &Path) -> Result<Source, DatasetError> {
    let source = only(path)?;
    source.codec()?;
    parts::require_all(&source)?;
    Ok(source)
}

/// Checks that each column has only one role.
fn check_roles(request: &Anonymization<'_>) -> Result<(), DatasetError> {
    let parts = [
        ("quasi-identifier", request.quasi_identifiers),
        ("sensitive", request.sensitive),
        ("dropped", request.dropped),
        ("kept", request.kept),
    ];
    let named: Vec<(&str, &String)> = parts
        .iter()
        .flat_map(|(part, names)| names.iter().map(move |name| (*part, name)))
        .collect();
    for (i, (part, name)) in named.iter().enumerate() {
        if let Some((other, _)) = named[..i].iter().find(|(_, earlier)| earlier == name) {
            let error = Trouble::TwoParts { name: (*name).clone(), parts: Box::new((other, part)) };
            return Err(in_file(request.input, TableError::new(error)));
        }
    }
    if let Some(name) =
        request.weights.keys().find(|name| !request.quasi_identifiers.contains(name))
    {
        let error = Trouble::NotQuasiIdentifier { name: name.clone() };
        return Err(in_file(request.input, TableError::new(error)));
    }
    Ok(())
}

/// The kinds of values in the columns of a table.
fn columns(source: &Source, job: &Job<'_>) -> Result<Vec<ColumnFinding>, DatasetError> {
    let found = medveil_intake::kinds::thorough(source, job);
    found.map_err(|error| in_file(&source.path, error))
}

/// The named columns, spelt as in the table.
struct ResolvedColumns {
    quasi_identifiers: Vec<String>,
    sensitive: Vec<String>,
    dropped: Vec<String>,
    kept: Vec<String>,
    weights: BTreeMap<String, f64>,
}

impl ResolvedColumns {
    fn new(request: &Anonymization<'_>, columns: &[ColumnFinding]) -> ResolvedColumns {
        let spelt = |name: &String| {
            headers::find(columns, name).map_or_else(|| name.clone(), |column| column.name.clone())
        };
        let all = |names: &[String]| names.iter().map(spelt).collect();
        ResolvedColumns {
            quasi_identifiers: all(request.quasi_identifiers),
            sensitive: all(request.sensitive),
            dropped: all(request.dropped),
            kept: all(request.kept),
            weights: request.weights.iter().map(|(name, weight)| (spelt(name), *weight)).collect(),
        }
    }

    /// Leaves out the hidden columns for which nobody has answered by giving them a role.
    fn drop_unnamed(&mut self, mut hidden: Vec<String>) {
        let named = [&self.quasi_identifiers, &self.sensitive, &self.dropped, &self.kept];
        hidden.retain(|name| !named.iter().any(|names| names.contains(name)));
        self.dropped.extend(hidden);
    }

    fn request<'a>(&'a self, request: &Anonymization<'a>) -> Anonymization<'a> {
        Anonymization {
            quasi_identifiers: &self.quasi_identifiers,
            sensitive: &self.sensitive,
            dropped: &self.dropped,
            kept: &self.kept,
            weights: self.weights.clone(),
            models: request.models.clone(),
            ..*request
        }
    }
}

/// Refuses to release columns that nobody named and that `deid` would remove: identifiers, texts
/// that may name people, and columns that may be either.
fn check_identifiers(
    request: &Anonymization<'_>,
    source: &Source,
    columns: &[ColumnFinding],
) -> Result<(), DatasetError> {
    let among = |names: &[String], name: &str| names.iter().any(|other| other == name);
    let parts = [request.quasi_identifiers, request.sensitive, request.dropped, request.kept];
    let named = |name: &str| parts.iter().any(|names| among(names, name));
    let identifier = |column: &ColumnFinding| {
        if column.kind.is_none() && tells_records_apart(column) {
            return Some((column.name.clone(), Kind::UniqueId));
        }
        let kind = column.kind.or(column.alternatives.first().map(|(kind, _)| *kind))?;
        // Sentences may name people. The cells of a column with short notes are checked one by one
        // later, like those of the other columns.
        let sentences =
            || column.evidence.iter().any(|evidence| matches!(evidence, Evidence::Pattern { .. }));
        let removed =
            kind.class() == Class::DirectIdentifier || kind == Kind::FreeText && sentences();
        removed.then(|| (column.name.clone(), kind))
    };
    let mut unnamed: Vec<(String, Kind)> =
        columns.iter().filter(|column| !named(&column.name)).filter_map(identifier).collect();
    let refused = |trouble| Err(in_file(&source.path, TableError::new(trouble)));
    match unnamed.len() {
        0 => {}
        1 => {
            let (name, kind) = unnamed.remove(0);
            return refused(Trouble::UnnamedIdentifier { name, kind: kind.to_string().into() });
        }
        _ => return refused(Trouble::UnnamedIdentifiers { columns: unnamed }),
    }
    Ok(())
}

/// Whether a column has another text for nearly every record, as streets and names have in any
/// language. Measurements may all differ too, so plain numbers do not count.
fn tells_records_apart(column: &ColumnFinding) -> bool {
    let figures = &column.statistics;
    figures.examined >= 20 && figures.numeric_share < 0.5 && figures.uniqueness() >= 0.8
}

/// Refuses demographics that nobody named. Beside an exact birth date, the classes hide nobody.
fn check_demographics(
    request: &Anonymization<'_>,
    source: &Source,
    columns: &[ColumnFinding],
) -> Result<(), DatasetError> {
    let is_demographic = |kind: Option<Kind>| kind.is_some_and(|kind| Knows::Demographics.of(kind));
    let names = without_role(request, columns, is_demographic);
    if names.is_empty() {
        return Ok(());
    }
    Err(in_file(&source.path, TableError::new(Trouble::UnnamedDemographics { names })))
}

/// The columns without a role whose kind is `wanted`.
fn without_role(
    request: &Anonymization<'_>,
    columns: &[ColumnFinding],
    wanted: impl Fn(Option<Kind>) -> bool,
) -> Vec<String> {
    let parts = [request.quasi_identifiers, request.sensitive, request.dropped, request.kept];
    let named = |name: &String| parts.iter().any(|names| names.contains(name));
    let found = columns.iter().filter(|column| wanted(column.kind) && !named(&column.name));
    found.map(|column| column.name.clone()).collect()
}

type ColumnHierarchies = (Vec<Arc<Hierarchy>>, Vec<(String, &'static str)>);

/// The hierarchies of the quasi-identifiers. Those that no file gave are drafted from the values of
/// the table and of its population.
fn hierarchies(
    given: &[Column],
    survey: &Survey,
    columns: &[ColumnFinding],
    population: Option<&Source>,
    day: Date,
    job: &Job<'_>,
) -> Result<ColumnHierarchies, DatasetError> {
    let missing =
        |name: &str| given.iter().any(|(other, hierarchy)| other == name && hierarchy.is_none());
    let others = population.map(|population| values_of(population, &missing, job)).transpose()?;
    let (mut hierarchies, mut drafted) = (Vec::new(), Vec::new());
    for (at, (name, hierarchy)) in given.iter().enumerate() {
        if let Some(hierarchy) = hierarchy {
            hierarchies.push(hierarchy.clone());
            continue;
        }
        let mut values: BTreeSet<&str> = survey.values_of(at).into_iter().collect();
        let others = others.iter().flat_map(|others| others.get(name)).flatten();
        values.extend(others.map(String::as_str));
        let values: Vec<&str> = values.into_iter().collect();
        let kind =
            columns.iter().find(|finding| finding.name == *name).and_then(|finding| finding.kind);
        let spec = hierarchy::draft_in_order(kind, &values, day, job.hints.dates);
        let hierarchy = spec.build(&values, None).map_err(|error| DatasetError::Hierarchy {
            column: name.clone(),
            error: error.to_message(),
        })?;
        drafted.push((name.clone(), spec.method().name));
        hierarchies.push(Arc::new(hierarchy));
    }
    drafted.sort();
    Ok((hierarchies, drafted))
}

/// The distinct values of the columns that `wanted` names, in the order of the names.
fn values_of(
    source: &Source,
    wanted: &dyn Fn(&str) -> bool,
    job: &Job<'_>,
) -> Result<BTreeMap<String, BTreeSet<String>>, DatasetError> {
    let failed = |error| in_file(&source.path, error);
    let distinct = medveil_table::distinct(open(source)?, wanted, MOST_VALUES, job);
    let of_column = |column: Distinct| match column.values {
        Some(values) => Ok((column.name, values.into_iter().collect())),
        None => {
            let trouble = Trouble::TooManyValues { limit: MOST_VALUES };
            Err(failed(TableError::at_column(column.number, &column.name, trouble)))
        }
    };
    distinct.map_err(failed)?.into_iter().map(of_column).collect()
}

/// The hierarchy of a column from a folder of files; `None` if the folder has none.
fn from_files(folder: Option<&Path>, name: &str) -> Result<Option<Arc<Hierarchy>>, DatasetError> {
    let Some(folder) = folder else { return Ok(None) };
    match read_directory(folder, &[name]) {
        Ok(hierarchies) => Ok(hierarchies.into_iter().next().map(Arc::new)),
        Err(error) if matches!(error.trouble, FileTrouble::Missing { .. }) => Ok(None),
        Err(error) => Err(DatasetError::HierarchyFile(error)),
    }
}

/// The sensitive attributes, with the hierarchies that models need.
fn sensitive(request: &Anonymization<'_>) -> Result<Vec<Column>, DatasetError> {
    let wants = |name: &String| {
        request.models.iter().any(|model| {
            matches!(model.name(), "hierarchical-t" | "ordered-t")
                && model.attribute.as_ref().is_none_or(|attribute| attribute == name)
        })
    };
    let with_hierarchy = |name: &String| {
        let hierarchy = if wants(name) { from_files(request.hierarchies, name)? } else { None };
        Ok((name.clone(), hierarchy))
    };
    request.sensitive.iter().map(with_hierarchy).collect()
}

fn count_tuples(
    source: &Source,
    survey: &Survey,
    population: Option<&Source>,
    roles: &Roles,
    job: &Job<'_>,
) -> Result<Counted, DatasetError> {
    if population.is_some_and(|population| population.format != source.format) {
        let path = source.path.display().to_string();
        return Err(
            SourceError::Later { path, format: "a population table of another format" }.into()
        );
    }
    let persons = population.map(open).transpose()?;
    medveil_table::count(survey, persons, roles, job).map_err(|error| {
        match (error.trouble, population) {
            (Trouble::Population(error), Some(population)) => in_file(&population.path, *error),
            (trouble, _) => in_file(&source.path, TableError { place: error.place, trouble }),
        }
    })
}
