//! Local recoding of all tables of a run together.
//!
//! ```text
//!   pass 1: rules -> observations of each table
//!           patients are partitioned, then the visits within each class of patients
//!   pass 2: rules -> the labels of each record -> output
//! ```
//!
//! A patient's attributes are recoded once, and appear alike in every row. Together with all that
//! one visit shows, in whichever table, they fit at least k patients.
//!
//! | module | job |
//! |---|---|
//! | `observe`, `stay`, `echoes` | collect the quasi-identifiers and the length of each stay |
//! | `visits` | does so for formats that have no tables |
//! | `cohort` | number the patients and visits |
//! | `attributes`, `companions` | find the columns that hold the same fact |
//! | `entries` | line up the values of each visit |
//! | `scale`, `icd9` | arrange an attribute's values, and label a class |
//! | `bands` | keep labels true, let newcomers join classes, and name conflicts |
//! | `sensitive` | prepare the models for sensitive columns |
//! | `solve`, `parallel` | partition patients and visits |
//! | `recoder`, `preparation` | keep what does not change from one try to the next |
//! | `runs` | finds the neighbouring records that need to be read only once |
//! | `finish`, `column`, `labels` | label each table, check its classes, and write the labels |
//! | `lists` | finds the tables of diagnoses and procedures, whose rows may be omitted |
//! | `omissions` | hide which visits had an entry omitted |
//! | `births`, `timeline` | keep births before visits; move dates with recoded stays |
//! | `dates` | finds the columns of dates, and the first day of each record |
//! | `tightening` | gives up more when the risk is too high |
//! | `group`, `public` | recode some tables together; cut the links of a public release |
//! | `shards`, `spill` | recode the demographics of a large cohort in parts, which wait in files |
//! | `settings` | what the plan and the run ask of a recoding |
//! | `frozen`, `returning` | keep the labels of a study's earlier deliveries |
//! | `need` | advise when a needed column is lost |

mod attributes;
mod bands;
mod births;
mod categories;
mod cohort;
mod column;
mod companions;
mod dates;
mod echoes;
mod entries;
mod finish;
mod frozen;
mod group;
mod labels;
mod lists;
mod need;
mod observe;
mod omissions;
mod parallel;
mod preparation;
mod public;
mod recoder;
mod returning;
mod runs;
mod scale;
mod sensitive;
mod settings;
mod shards;
mod solve;
mod spill;
mod stay;
mod tightening;
mod timeline;
mod visits;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::Path;

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_anonymity::partition::Requirement;
use medveil_deid_core::assess::{Joined, Knowledge};
use medveil_deid_core::error::TableError;
use medveil_deid_core::job::Job;
use medveil_deid_core::model::Model;
use medveil_deid_core::plan::Plan;
use medveil_deid_core::search::SearchResult;
use medveil_deid_core::study::Study;
use medveil_risk::Place;
use medveil_words::Words;

pub use self::bands::{Band, Conflict, TraitOutcome, WayOut};
use self::finish::LabelledTable;
pub use self::frozen::{Labelling, Waiting};
use self::group::SolvedTables;
pub(super) use self::labels::TableLabels;
pub use self::observe::{Observations, observe};
pub use self::recoder::Recoder;
use self::settings::RecodingSettings;
pub use self::settings::Tightening;
pub use self::timeline::Timelines;
use crate::generalise::{Generalisation, asked};

use crate::register::CategoryColumn;

/// The local recoding of a run.
#[derive(Debug, Default, BorshSerialize, BorshDeserialize)]
pub struct LocalRecoding {
    tables: BTreeMap<String, Generalisation>,
    joined: Option<Joined>,
    #[borsh(serialize_with = "write_words", deserialize_with = "read_words")]
    refusals: Vec<Words>,
    /// The class size of the plan's models, and the number of patients who are recoded.
    least_class: usize,
    patients: usize,
    /// Whether any table has shifted dates that are not recoded.
    has_dates: bool,
    left_out: BTreeSet<Place>,
    labelling: Option<Labelling>,
    traits: Vec<TraitOutcome>,
    conflicts: Vec<Conflict>,
    pub(crate) categories: Vec<CategoryColumn>,
}

impl LocalRecoding {
    /// Recodes these tables, of which those of patients and visits come first. The plan comes with
    /// the folder of its hierarchy files.
    ///
    /// # Errors
    /// The plan names a column that no table has, a hierarchy does not fit, or the run was stopped.
    pub fn new(
        tables: Vec<Observations>,
        plan: (&Plan, Option<&Path>),
        study: &Study,
        tightening: &Tightening,
        job: &Job<'_>,
    ) -> Result<LocalRecoding, TableError> {
        Recoder::new(tables).for_last_try().recode(plan, study, tightening, job)
    }

    fn solve(
        tables: Vec<Observations>,
        settings: &RecodingSettings<'_>,
        job: &Job<'_>,
    ) -> Result<LocalRecoding, TableError> {
        Ok(LocalRecoding::finish(recoder::solve(tables, settings, job)?, settings))
    }

    /// Moves dates with their stays, and empties the columns that are given up.
    fn finish(mut solved: SolvedTables, settings: &RecodingSettings<'_>) -> LocalRecoding {
        let stays = solved.tables.values_mut().flat_map(|table| std::mem::take(&mut table.stays));
        let timelines = Timelines::new(stays.collect());
        let mut recoding = LocalRecoding {
            joined: solved.joined,
            refusals: solved.refusals,
            least_class: settings.least_class(),
            patients: solved.patients,
            labelling: solved.labelling,
            conflicts: solved.conflicts,
            ..LocalRecoding::default()
        };
        for (file, headers) in solved.headers {
            let mut table = solved.tables.remove(&file).unwrap_or_else(LabelledTable::unchanged);
            for (at, header) in headers.iter().enumerate().filter(|(_, h)| !h.is_removed) {
                let is_date = header.is_date && !settings.knows_everything;
                recoding.has_dates |= is_date;
                if is_date && settings.tightening.removes_dates {
                    table.leave_out(at, &header.name, "dates-removed");
                } else if settings.tightening.left_out.contains(&(file.clone(), at)) {
                    table.leave_out(at, &header.name, "left-out");
                } else if is_date && !timelines.is_empty() {
                    table.labels.timelines.get_or_insert_with(|| timelines.clone());
                    table.add_figure(&header.name, "moved-with-stays", 0.0);
                }
            }
            let left_out =
                Vec::from_iter(table.labels.left_out.iter().map(|at| &headers[*at].name));
            let traits = solved.traits.extract_if(.., |own| own.file == file);
            recoding.traits.extend(traits.filter(|own| !left_out.contains(&&own.column)));
            if !table.figures.columns.is_empty() {
                let result = SearchResult::Found(Box::new(table.figures));
                recoding.tables.insert(file, Generalisation::local(table.labels, result));
            }
        }
        recoding
    }

    /// The k of a plan whose labels can be frozen. Those of visits cannot be, nor those that must
    /// hide sensitive values, because later records change both.
    pub fn frozen_class_size(plan: &Plan) -> Option<u64> {
        use Knowledge::{Demographics, NamedColumns};
        let privacy = plan.privacy.as_ref().filter(|_| plan.recodes_locally())?;
        let models: Vec<Model> = asked(privacy)?.into_iter().map(|(_, model)| model).collect();
        let is_lasting = matches!(Knowledge::assumed_by(plan), Demographics | NamedColumns);
        (is_lasting && !models.iter().any(Model::is_sensitive))
            .then(|| Requirement::class_size(&models) as u64)
    }

    /// Whether a plan freezes only fixed traits, and limits the risk of the states that it passes.
    pub fn passes_states(plan: &Plan) -> bool {
        Knowledge::assumed_by(plan) == Knowledge::Demographics
            && plan.privacy.as_ref().is_some_and(|privacy| privacy.max_risk.is_some())
            && LocalRecoding::frozen_class_size(plan).is_some()
    }

    /// Takes the labels of the study after this delivery, if `tightening` has frozen them.
    pub fn take_labelling(&mut self, tightening: &Tightening) -> Option<Labelling> {
        Some(self.labelling.take()?.complete(tightening.frozen.as_deref()?))
    }

    /// The recoding of one table; `None` if nothing in it is recoded.
    pub fn get(&self, file: &str) -> Option<&Generalisation> {
        self.tables.get(file)
    }

    /// Whether the release has shifted dates, which the classes do not cover.
    pub fn has_dates(&self) -> bool {
        self.has_dates
    }

    /// Takes the recoding of one table; `None` if it has no quasi-identifier.
    pub fn take(&mut self, file: &str) -> Option<Generalisation> {
        self.tables.remove(file)
    }

    pub(crate) fn get_mut(&mut self, file: &str) -> Option<&mut Generalisation> {
        self.tables.get_mut(file)
    }

    /// The needs that are not met. Each is among the [refusals](Self::refusals) too.
    pub fn conflicts(&self) -> &[Conflict] {
        &self.conflicts
    }

    /// The bands of each column of numbers or dates.
    pub fn traits(&self) -> &[TraitOutcome] {
        &self.traits
    }

    /// The classes of the joined tables, if there are several.
    pub fn joined(&self) -> Option<&Joined> {
        self.joined.as_ref()
    }

    /// The reasons why the release must be refused, with advice.
    pub fn refusals(&self) -> &[Words] {
        &self.refusals
    }
}

fn write_words<W: io::Write>(all: &[Words], writer: &mut W) -> io::Result<()> {
    all.iter().map(|words| (&words.en, &words.zh)).collect::<Vec<_>>().serialize(writer)
}

fn read_words<R: io::Read>(reader: &mut R) -> io::Result<Vec<Words>> {
    let all = Vec::<(String, String)>::deserialize_reader(reader)?;
    Ok(all.into_iter().map(|(en, zh)| Words { en, zh }).collect())
}
