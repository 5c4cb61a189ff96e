//! Concept ids from a folder of OHDSI's standardised vocabularies, as Athena delivers it.
//!
//! Its tables have millions of rows. They are streamed, and only the wanted concepts are kept.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use medveil_deid_core::job::Job;
use medveil_errors::{Message, message};
use medveil_schema::table_name;

use crate::csv::file_error;
use crate::source::Table;
use crate::systems::Code;

/// The concepts to look up.
#[derive(Default)]
pub(crate) struct Wanted {
    pub(crate) codes: BTreeSet<Code>,
    pub(crate) ids: BTreeSet<u32>,
}

#[derive(Default)]
pub(crate) struct Vocabulary {
    ids: BTreeMap<Code, u32>,
    codes: BTreeMap<u32, Code>,
    /// The standard concept of each wanted one, if it has exactly one.
    standard: BTreeMap<u32, u32>,
}

/// A row of the table `concept`.
pub(crate) struct Concept<'a> {
    pub(crate) id: u32,
    pub(crate) name: &'a str,
    pub(crate) domain: &'a str,
    pub(crate) system: &'a str,
    pub(crate) code: &'a str,
    pub(crate) is_standard: bool,
}

impl Vocabulary {
    pub(crate) fn load(folder: &Path, wanted: &Wanted, job: &Job<'_>) -> Result<Self, Message> {
        let codes: BTreeSet<(&str, &str)> =
            wanted.codes.iter().map(|code| (code.code.as_str(), code.system.as_str())).collect();
        let mut found = Vocabulary::default();
        each_concept(folder, job, &mut |Concept { id, system, code, is_standard, .. }| {
            if wanted.ids.contains(&id) || codes.contains(&(code, system)) {
                let code = Code { system: system.to_owned(), code: code.to_owned() };
                found.ids.insert(code.clone(), id);
                found.codes.insert(id, code);
                found.standard.extend(is_standard.then_some((id, id)));
            }
        })?;
        if found.standard.len() < found.codes.len()
            && let Some(path) = find(folder, "concept_relationship")?
        {
            found.follow_relationships(&path, job)?;
        }
        Ok(found)
    }

    /// The id of a code's own concept; 0 if the vocabulary lacks it.
    pub(crate) fn id(&self, code: &Code) -> u32 {
        self.ids.get(code).copied().unwrap_or(0)
    }

    /// The id of the standard concept that a code maps to; 0 if there is none.
    pub(crate) fn standard_id(&self, code: &Code) -> u32 {
        self.standard.get(&self.id(code)).copied().unwrap_or(0)
    }

    pub(crate) fn code(&self, id: u32) -> Option<&Code> {
        self.codes.get(&id)
    }

    fn follow_relationships(&mut self, path: &Path, job: &Job<'_>) -> Result<(), Message> {
        let table = Table::open(path, job)?;
        let names = ["concept_id_1", "concept_id_2", "relationship_id", "invalid_reason"];
        let mut targets = BTreeMap::<u32, BTreeSet<u32>>::new();
        table.each_row(&table.require(&names)?, job, &mut |row| {
            if row[2] == "Maps to"
                && row[3].is_empty()
                && let (Ok(from), Ok(to)) = (row[0].parse(), row[1].parse())
                && self.codes.contains_key(&from)
            {
                targets.entry(from).or_default().insert(to);
            }
            Ok(())
        })?;
        // Either half of a combination code would misstate it, and two rows would count it twice.
        for (from, all) in targets.iter().filter(|(_, all)| all.len() == 1) {
            self.standard.extend(all.first().map(|to| (*from, *to)));
        }
        Ok(())
    }
}

/// Passes every concept of a vocabulary to `each`.
pub(crate) fn each_concept(
    folder: &Path,
    job: &Job<'_>,
    each: &mut (dyn FnMut(Concept<'_>) + Send),
) -> Result<(), Message> {
    let path = find(folder, "concept")?.ok_or_else(|| {
        message!(
            "mapping.vocabulary",
            "{}: a vocabulary folder needs the table CONCEPT",
            "{}：词表文件夹须包含 CONCEPT 表",
            folder.display()
        )
    })?;
    let table = Table::open(&path, job)?;
    let columns = table.require(&[
        "concept_id",
        "concept_name",
        "domain_id",
        "vocabulary_id",
        "concept_code",
        "standard_concept",
    ])?;
    table.each_row(&columns, job, &mut |row| {
        let [id, name, domain, system, code, standard] = std::array::from_fn(|at| row[at]);
        if let Ok(id) = id.parse() {
            each(Concept { id, name, domain, system, code, is_standard: standard == "S" });
        }
        Ok(())
    })
}

fn find(folder: &Path, table: &str) -> Result<Option<PathBuf>, Message> {
    let files = std::fs::read_dir(folder).map_err(file_error(folder))?.flatten();
    let is_table = |file: &std::fs::DirEntry| {
        table_name(&file.file_name().to_string_lossy()).eq_ignore_ascii_case(table)
    };
    Ok(files.filter(is_table).map(|file| file.path()).min())
}
