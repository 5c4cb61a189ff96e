//! Which samples are cases, and which are controls.

use std::collections::{BTreeMap, HashMap};
use std::fmt;
use std::path::Path;

use medveil_deid_core::cell;
use medveil_deid_core::detect::ColumnFinding;
use medveil_deid_core::input::{ReadReport, headers};
use medveil_errors::phrase;
use medveil_run as dataset;
use medveil_table::Job;

use crate::error::{Fault, GenomicsError};

/// The usual names of the columns.
const SAMPLE: &[&str] = &["sample", "sampleid", "iid", "样本", "样本号", "样本编号"];
const STATUS: &[&str] = &["status", "phenotype", "pheno", "group", "状态", "表型", "分组"];
const PATIENT: &[&str] = &["patient", "patientid", "患者", "患者编号", "患者id"];

/// How a table says it.
#[derive(Clone, Debug, Default)]
pub struct Labels {
    /// The column of the samples' names; by default one with a usual name, or the first.
    pub sample: Option<String>,
    /// The column of their status; by default one with a usual name, or the second.
    pub status: Option<String>,
    /// The status of cases; `case` or `病例` by default. Numbers are never guessed: 1 is a case in
    /// most tables, and a control in those of PLINK.
    pub case: Option<String>,
    /// The status of controls; `control` or `对照` by default.
    pub control: Option<String>,
}

/// For each sample that takes part, whether it is a case.
pub struct Phenotypes(pub(crate) HashMap<String, bool>, ReadReport);

impl Phenotypes {
    /// Reads a table. Samples with another status take no part.
    ///
    /// # Errors
    /// It cannot be read, lacks a column, or has a sample as case and as control.
    pub fn read(path: &Path, labels: &Labels, job: &Job<'_>) -> Result<Self, GenomicsError> {
        let is = |value: &str, label: &Option<String>, usual: [&str; 3]| match label {
            Some(label) => {
                let (label, meaning) = (cell::identity(label), cell::meaning(value));
                value == label || !meaning.is_empty() && meaning == cell::meaning(&label)
            }
            None => usual.contains(&&*cell::meaning(value)),
        };
        let (mut groups, mut report) = (HashMap::new(), ReadReport::default());
        for table in pairs(path, [(&labels.sample, SAMPLE), (&labels.status, STATUS)], job)? {
            let mut others = Vec::new();
            for (row, [sample, status]) in table.rows.into_iter().enumerate() {
                let is_case = is(&status, &labels.case, ["case", "病例", "病例组"]);
                if !is_case && !is(&status, &labels.control, ["control", "对照", "对照组"]) {
                    others.extend(row.checked_sub(1));
                } else if groups.insert(sample, is_case) == Some(!is_case) {
                    return Err(Fault::Sample.at(&path.display(), 0));
                }
            }
            let [sample, status] = &table.columns;
            report.columns(&table.file, &[("sample", sample), ("status", status)], []);
            let problem = phrase!("neither case nor control; left out", "既非病例也非对照，未纳入");
            report.cells(&table.file, status, &others, &problem);
        }
        Ok(Self(groups, report))
    }

    /// The columns that were used, and the records that were left out.
    pub fn report(&self) -> &ReadReport {
        &self.1
    }

    /// Reads a table of samples and their patients. Returns the sample of each patient. Of
    /// several, the first counts.
    ///
    /// # Errors
    /// It cannot be read, has one column, or has a sample for two patients.
    pub fn samples(path: &Path, job: &Job<'_>) -> Result<BTreeMap<String, String>, GenomicsError> {
        let (mut samples, mut patients) = (BTreeMap::new(), HashMap::new());
        let tables = pairs(path, [(&None, SAMPLE), (&None, PATIENT)], job)?;
        for [sample, patient] in tables.into_iter().flat_map(|table| table.rows) {
            if sample.is_empty() || patient.is_empty() {
                continue;
            } else if *patients.entry(sample.clone()).or_insert_with(|| patient.clone()) != patient
            {
                return Err(Fault::Sample.at(&path.display(), 0));
            }
            samples.entry(patient).or_insert(sample);
        }
        Ok(samples)
    }
}

impl FromIterator<(String, bool)> for Phenotypes {
    fn from_iter<T: IntoIterator<Item = (String, bool)>>(samples: T) -> Self {
        Self(samples.into_iter().collect(), ReadReport::default())
    }
}

/// Two columns of a table.
struct Pairs {
    file: String,
    /// Their positions, such as `#2`. A header is not shown, because it may be the first sample.
    columns: [String; 2],
    /// The header and the records.
    rows: Vec<[String; 2]>,
}

/// The values of two columns in their normal form. A column that is not named is found by one of
/// its usual names, or is the first that is left.
fn pairs(
    path: &Path,
    names: [(&Option<String>, &[&str]); 2],
    job: &Job<'_>,
) -> Result<Vec<Pairs>, GenomicsError> {
    let chosen = |findings: &[ColumnFinding]| {
        let known = names.map(|(named, usual)| {
            let found = match named {
                Some(name) => headers::find(findings, name),
                None => findings.iter().find(|it| headers::is_one_of(&it.name, usual)),
            };
            found.map(|it| it.name.clone()).or_else(|| named.clone())
        });
        let mut left = findings
            .iter()
            .map(|it| it.name.clone())
            .filter(|it| !known.contains(&Some(it.clone())));
        [0, 1].map(|at| {
            known[at].clone().or_else(|| left.next()).unwrap_or_else(|| names[at].1[0].to_owned())
        })
    };
    let tables = dataset::columns(&[path.to_owned()], &|_, findings| chosen(findings).into(), job)?;
    let mut pairs = Vec::new();
    for table in &tables {
        // A table without a header has its first sample there. A real header names no sample.
        let header = chosen(&table.findings);
        let mut rows = vec![header.each_ref().map(|name| cell::identity(name).into_owned())];
        let position = |name: &String| table.headers().take_while(|other| other != name).count();
        let columns = header.each_ref().map(|name| format!("#{}", position(name) + 1));
        let [first, second] = header.map(|name| {
            table.column(&name).ok_or_else(|| Fault::Column(name).at(&path.display(), 0))
        });
        let cells = [first?, second?];
        let pair = |row| cells.map(|column| cell::identity(column.cell(row)).into_owned());
        rows.extend((0..cells[0].rows()).map(pair));
        pairs.push(Pairs { file: table.name.clone(), columns, rows });
    }
    Ok(pairs)
}

impl fmt::Debug for Phenotypes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Phenotypes({} samples)", self.0.len())
    }
}
