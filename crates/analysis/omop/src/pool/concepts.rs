//! Gives each code of the pooled tables its concepts.
//!
//! A code that no vocabulary has gets a concept of its own, above two billion as OMOP provides.
//! That is how its rows keep their code system.

use std::path::Path;

use foldhash::HashMap;
use medveil_deid_core::job::Job;
use medveil_errors::Message;

use super::output::Output;
use super::site::Site;
use crate::model::{CODE_SYSTEM, Domain, UNIT};
use crate::systems::{Code, System};
use crate::vocabulary::{Vocabulary, Wanted};

const FIRST_OWN: usize = 2_000_000_001;
const UCUM: &str = "UCUM";

pub(super) struct Concepts {
    vocabulary: Vocabulary,
    /// The source concept and the standard one, by system and code.
    known: HashMap<String, [String; 2]>,
    key: String,
    own: Vec<(Domain, Code)>,
}

impl Concepts {
    pub(super) fn new(
        sites: &[Site],
        folder: Option<&Path>,
        job: &Job<'_>,
    ) -> Result<Self, Message> {
        let load = |folder| Vocabulary::load(folder, &wanted(sites, job)?, job);
        let vocabulary = folder.map(load).transpose()?.unwrap_or_default();
        Ok(Concepts { vocabulary, known: HashMap::default(), key: String::new(), own: Vec::new() })
    }

    /// The ids of a code's own concept and of its standard one.
    pub(super) fn of_code(&mut self, domain: Domain, system: &str, code: &str) -> &[String; 2] {
        self.key.clear();
        self.key.extend([system, ":", code]);
        if !self.known.contains_key(&self.key) {
            let code = Code { system: system.to_owned(), code: code.to_owned() };
            let (mut id, standard) =
                (self.vocabulary.id(&code) as usize, self.vocabulary.standard_id(&code));
            if id == 0 && !system.is_empty() && !code.code.is_empty() {
                id = FIRST_OWN + self.own.len();
                self.own.push((domain, code));
            }
            self.known.insert(self.key.clone(), [id.to_string(), standard.to_string()]);
        }
        &self.known[&self.key]
    }

    /// The concept of a unit: 0 if the vocabulary lacks it, and empty if there is no unit.
    pub(super) fn of_unit(&self, unit: &str) -> String {
        let id = || self.vocabulary.id(&Code { system: UCUM.to_owned(), code: unit.to_owned() });
        if unit.is_empty() { String::new() } else { id().to_string() }
    }

    pub(super) fn write(&self, output: &Output<'_>) -> Result<(), Message> {
        let columns = [
            "concept_id",
            "concept_name",
            "domain_id",
            "vocabulary_id",
            "concept_class_id",
            "concept_code",
            "valid_start_date",
            "valid_end_date",
        ];
        let mut writer = output.table("concept", &columns)?;
        for (id, (domain, Code { system, code })) in (FIRST_OWN..).zip(&self.own) {
            let domain =
                format!("{:?}", if *domain == Domain::Death { &Domain::Condition } else { domain });
            // The vocabulary must exist in the recipient's database, and OMOP always has `None`.
            let system = System::find(system).map_or("None", |known| known.id);
            writer.write(&[
                &id.to_string(),
                code,
                &domain,
                system,
                "Undefined",
                code,
                "1970-01-01",
                "2099-12-31",
            ])?;
        }
        writer.finish()
    }
}

/// All codes and units of the releases.
fn wanted(sites: &[Site], job: &Job<'_>) -> Result<Wanted, Message> {
    let mut wanted = Wanted::default();
    for (site, domain) in sites.iter().flat_map(|site| Domain::ALL.map(|domain| (site, domain))) {
        let Some(columns) = domain.code_columns() else { continue };
        site.each_row(domain, &[CODE_SYSTEM, columns.code, UNIT], job, &mut |row| {
            let code =
                |(system, code): (&str, &str)| Code { system: system.into(), code: code.into() };
            wanted.codes.extend([(row[0], row[1]), (UCUM, row[2])].map(code));
            Ok(())
        })?;
    }
    Ok(wanted)
}
