//! The fingerprint of a dataset, which binds the dataset on a ledger and reveals none of its data.

use std::path::PathBuf;

use medveil_deid_core::cell::same_header;
use medveil_deid_core::detect::Options;
use medveil_deid_core::job::{Job, Side};
use medveil_deid_core::kind::{Class, Kind};
use medveil_deid_core::merkle::Hash;
use medveil_deid_core::receipt::files_root;
use medveil_deid_core::study::Study;
use medveil_drafting::input_tables::InputTables;
use medveil_intake::error::DatasetError;
use medveil_intake::inputs as intake;
use medveil_intake::inputs::Scope;
use medveil_intake::scanned::scan_sources;
use medveil_intake::source::Sources;
use medveil_intake::statements::Layouts;
use medveil_schema::{Index, Schema, Table};
use medveil_table::Written;
use serde::Serialize;

/// The fingerprint of a dataset.
#[derive(Clone, Debug)]
pub struct Fingerprint {
    /// The root over the files: the input root that a receipt of the same study would name.
    /// For Parquet it also binds the stored types, so it differs from that root.
    pub root: Hash,
    /// Records of all files, headers not counted.
    pub records: u64,
    /// The files, in the order of their names.
    pub files: Vec<FilePrint>,
    /// The dictionary by whose layouts they were read.
    dictionary: Schema,
}

/// One file of a dataset.
#[derive(Clone, Debug)]
pub struct FilePrint {
    /// The file's name in the inputs.
    pub path: String,
    /// The format, such as `csv (utf-8, comma)`.
    pub format: String,
    /// Columns or FHIR paths, with the kinds that were recognised.
    pub columns: Vec<(String, Option<Kind>)>,
    /// Records, bytes and root.
    pub side: Side,
}

#[derive(Serialize)]
struct SchemaFile<'a> {
    path: &'a str,
    format: &'a str,
    columns: Vec<SchemaColumn<'a>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    model: Option<&'a Table>,
}

#[derive(Serialize)]
struct SchemaColumn<'a> {
    name: &'a str,
    kind: Option<&'a str>,
    #[serde(rename = "common-dates", skip_serializing_if = "Vec::is_empty")]
    common_dates: Vec<String>,
}

impl Fingerprint {
    /// The schema as text: the files in source order with their formats, columns (for FHIR: paths)
    /// and kinds. The ledger stores its digest, and the text opens that digest.
    ///
    /// It has all that is needed to release single records: each table's model, and the dates that
    /// many patients share. `inputs` are those of the fingerprint. `patient` names the patient's
    /// column, if it is known.
    ///
    /// # Errors
    /// An input cannot be read.
    pub fn schema(
        &self,
        inputs: &[PathBuf],
        patient: Option<&str>,
        job: &Job<'_>,
    ) -> Result<String, DatasetError> {
        let sources = list(inputs, &self.dictionary)?.files;
        let tables = InputTables::new(&sources, |source| source.job(job));
        let mut columns = self.files.iter().flat_map(|file| &file.columns);
        let patient = patient.filter(|patient| columns.any(|(name, _)| same_header(name, patient)));
        let schema = tables.infer(&Schema::default(), patient)?;
        let index = tables.index(&schema, None)?.finish();

        let files = self.files.iter().map(|file| file.entry(schema.table(&file.path), &index));
        let files: Vec<SchemaFile<'_>> = files.collect();
        Ok(serde_json::to_string(&files).expect("a schema has string keys only"))
    }

    /// Whether some column seems to identify a person by itself.
    pub fn has_direct_identifiers(&self) -> bool {
        let direct = |(_, kind): &(String, Option<Kind>)| {
            kind.is_some_and(|kind| kind.class() == Class::DirectIdentifier)
        };
        self.files.iter().any(|file| file.columns.iter().any(direct))
    }
}

impl FilePrint {
    fn entry<'a>(&'a self, model: Option<&'a Table>, index: &Index) -> SchemaFile<'a> {
        let columns = self.columns.iter().map(|(name, kind)| SchemaColumn {
            name,
            kind: kind.map(Kind::name),
            common_dates: model.map(|model| common_dates(model, name, index)).unwrap_or_default(),
        });
        SchemaFile { path: &self.path, format: &self.format, columns: columns.collect(), model }
    }
}

/// The dates that many patients share in a column, in ascending order.
fn common_dates(table: &Table, name: &str, index: &Index) -> Vec<String> {
    let Some(at) = table.position(name) else { return Vec::new() };
    let dates = index.common_dates(&table.columns[at]);
    let mut dates: Vec<String> = dates.iter().map(|date| date.to_iso()).collect();
    dates.sort_unstable();
    dates
}

/// Reads all inputs twice: for the kinds of their columns, and for the keyed leaves of their
/// records. A run of the study makes the same leaves from these inputs.
///
/// # Errors
/// An input that cannot be read, with the place of the fault.
pub fn fingerprint(
    inputs: &[PathBuf],
    dictionary: &Schema,
    study: &Study,
    job: &Job<'_>,
) -> Result<Fingerprint, DatasetError> {
    // Registered data is copied and opened record by record in its own file, so it must not be
    // packed.
    let sources = list(inputs, dictionary)?.files;
    let scanned = scan_sources(&sources, Options::default(), job)?;
    let mut files = Vec::with_capacity(scanned.len());
    for (source, scanned) in sources.iter().zip(scanned) {
        let key = study.prf(&["input-leaves", &source.name]);
        let written = Written::Source(&scanned.format);
        let side = source.format.hash(source, written, &key, study.suite(), job);
        let side = side.map_err(|fault| fault.in_file(source.path.display().to_string()))?;
        let side = side.expect("a scan describes what it read");
        let columns =
            scanned.columns.into_iter().map(|column| (column.name, column.kind)).collect();
        files.push(FilePrint { path: scanned.path, format: scanned.format, columns, side });
    }
    let root = files_root(study.suite(), files.iter().map(|file| (file.path.as_str(), &file.side)));
    let records = files.iter().map(|file| file.side.records).sum();
    Ok(Fingerprint { root, records, files, dictionary: dictionary.clone() })
}

/// The files of a dataset's copy, in which each table with a stated layout is converted.
pub(super) fn list(inputs: &[PathBuf], dictionary: &Schema) -> Result<Sources, DatasetError> {
    Ok(intake::list_stated(inputs, Scope::Registered, Layouts::of_copy(dictionary))?.strict()?)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::num::NonZeroUsize;
    use std::sync::atomic::AtomicBool;

    use medveil_deid_core::csv::dialect::Hints;
    use medveil_deid_core::detect::Language;
    use medveil_deid_core::plan::Plan;
    use medveil_deid_core::study::{MasterKey, Suite};

    use super::*;
    use crate::{Request, deidentify};

    #[test]
    fn the_root_is_the_input_root_of_a_receipt_of_the_study() {
        let folder = tempfile::tempdir().unwrap();
        let raw = folder.path().join("raw");
        std::fs::create_dir(&raw).unwrap();
        std::fs::write(raw.join("a.csv"), "\u{feff}姓名,age\r\n张伟,3\r\n李娜,4\r\n").unwrap();
        std::fs::write(raw.join("b.csv"), "city;age\nx;1\ny;2\nz;3").unwrap();
        std::fs::write(
            raw.join("p.ndjson"),
            "{\"resourceType\":\"Patient\",\"id\":\"1\"}\n\
             {\"resourceType\":\"Patient\",\"id\":\"2\"}\n",
        )
        .unwrap();
        std::fs::write(raw.join("v.hl7"), "MSH|^~\\&|A\rPID|1||1\rMSH|^~\\&|A\rPID|1||2").unwrap();
        let cancelled = AtomicBool::new(false);
        let job = Job {
            threads: NonZeroUsize::MIN,
            memory: 1 << 24,
            max_record: 1 << 20,
            hints: Hints::default(),
            cancelled: &cancelled,
            progress: &|_| (),
        };
        let plan = r#"{"plan":{"name":"t","version":1,"release-model":"controlled","unmatched":"keep"},"rule":[{"match":{"column":"x"},"action":"keep"}]}"#;
        let (plan, key) = (Plan::from_json(plan).unwrap(), MasterKey::from_bytes([3; 32]));
        let inputs = [raw];
        for suite in [Suite::International, Suite::National] {
            let study = Study::new(&key, "visits", suite, None);
            let found = fingerprint(&inputs, &Schema::default(), &study, &job).unwrap();
            let request = Request {
                inputs: &inputs,
                plan: &plan,
                key: &key,
                study: &study,
                folder: None,
                earlier: &[],
                output_leaf_key: [1; 32],
                time: "",
                language: Language::En,
                settled: &BTreeMap::new(),
                trial: None,
            };
            let released = deidentify(&request, &folder.path().join("out"), true, &job).unwrap();
            assert_eq!(found.root, released.receipt.input_root);
            assert_eq!(found.records, 2 + 3 + 2 + 2);
            assert!(found.has_direct_identifiers());
            let schema = found.schema(&inputs, None, &job).unwrap();
            assert!(schema.contains(r#"{"name":"姓名","kind":"person-name"}"#), "{schema}");
        }
    }
}
