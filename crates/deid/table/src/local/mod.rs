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
//! | `cohort` | number the patients and visits |
//! | `attributes`, `companions` | find the columns that hold the same fact |
//! | `entries` | line up the values of each visit |
//! | `scale`, `icd9` | arrange an attribute's values, and label a class |
//! | `sensitive` | prepare the models for sensitive columns |
//! | `solve` | partition patients and visits |
//! | `finish`, `column`, `labels` | label each table, check its classes, and write the labels |
//! | `lists`, `names` | find the tables of diagnoses and procedures, whose rows may be omitted |
//! | `omissions` | hide which visits had an entry omitted |
//! | `births` | keep mean birth dates before deaths |
//! | `dates` | measure what shifted dates give away |
//! | `check` | tell an auditor whether a label can stand for a value |
//! | `need` | advise when a needed column is lost |

mod attributes;
mod births;
mod check;
mod cohort;
mod column;
mod companions;
mod dates;
mod echoes;
mod entries;
mod finish;
mod icd9;
mod labels;
mod lists;
mod names;
mod need;
mod observe;
mod omissions;
mod scale;
mod sensitive;
mod solve;
mod stay;

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_anonymity::partition::Requirement;
use medveil_deid_core::assess::Joined;
use medveil_deid_core::code::calendar::Date;
use medveil_deid_core::error::TableError;
use medveil_deid_core::job::Job;
use medveil_deid_core::model::Model;
use medveil_deid_core::plan::Privacy;
use medveil_deid_core::search::SearchResult;
use medveil_deid_core::study::Study;
use medveil_words::Words;

pub use self::check::LabelCheck;
pub(super) use self::labels::Labels;
pub use self::lists::may_omit_rows;
pub use self::observe::Observations;
pub(super) use self::observe::observe;
use self::solve::Problem;
use crate::alike::Terms;
use crate::generalise::{Generalisation, asked};
use crate::reader::Reader;

/// The local recoding of a run.
#[derive(Debug, Default, BorshSerialize, BorshDeserialize)]
pub struct LocalRecoding {
    tables: BTreeMap<String, Generalisation>,
    joined: Option<Joined>,
    #[borsh(serialize_with = "write_words", deserialize_with = "read_words")]
    refusals: Vec<Words>,
}

/// Shifted dates enlarge the classes to at most this multiple of the plan's k.
const MOST_GROWTH: usize = 8;

/// What the plan and the run say about the recoding.
struct Settings<'a> {
    privacy: &'a Privacy,
    /// The models as the plan writes them, and parsed.
    texts: Vec<String>,
    models: Vec<Model>,
    /// The folder of hierarchy files.
    folder: Option<&'a Path>,
    /// The day for which ages are computed.
    day: Date,
    /// Whether `omissions` and `births` apply.
    omissions_and_births: bool,
}

impl LocalRecoding {
    /// Recodes these tables, of which those of patients and visits come first. `folder` has the
    /// plan's hierarchy files.
    ///
    /// # Errors
    /// The plan names a column that no table has, a hierarchy does not fit, or the run was stopped.
    pub fn new(
        mut tables: Vec<Observations>,
        privacy: &Privacy,
        folder: Option<&Path>,
        study: &Study,
        job: &Job<'_>,
    ) -> Result<LocalRecoding, TableError> {
        let (texts, models) = asked(privacy).unwrap_or_default().into_iter().unzip();
        let (day, omissions_and_births) = (study.day(), study.recodes_omissions_and_births());
        let settings = Settings { privacy, texts, models, folder, day, omissions_and_births };
        let mut recoding =
            LocalRecoding { refusals: need::check_names(privacy, &tables)?, ..Self::default() };
        tables.retain(Observations::takes_part);
        if tables.is_empty() {
            return Ok(recoding);
        }
        let problem = Problem::new(tables, &settings)?;
        let least = Requirement::class_size(&settings.models);
        let (mut k, mut last) = (least, None);
        loop {
            let requirement = problem.requirement(k)?;
            let Some(mut solution) = problem.solve(&requirement, None) else { break };
            let mut joined = std::mem::take(&mut solution.refined);
            let mut growth = 1.0_f64;
            for (at, table) in problem.tables.iter().enumerate() {
                job.check()?;
                let finished = finish::table(&problem, &requirement, &solution, at, &mut joined);
                growth = growth.max(finished.growth);
                if !finished.figures.columns.is_empty() {
                    let result = SearchResult::Found(Box::new(finished.figures));
                    recoding
                        .tables
                        .insert(table.file.clone(), Generalisation::local(finished.labels, result));
                }
            }
            last = Some((requirement, solution));
            let most = (MOST_GROWTH * least).min(problem.cohort.count());
            if growth <= 1.0 || k >= most {
                break;
            }
            k = ((k as f64 * growth).ceil() as usize).min(most);
        }
        let Some((requirement, solution)) = last else {
            recoding.refusals.push(need::unsatisfiable(problem.cohort.count(), least));
            return Ok(recoding);
        };
        recoding.refusals.extend(need::advice(&problem, &requirement, &solution));
        recoding.joined = Some(solution.joined(&problem)).filter(|joined| joined.parts.len() > 1);
        Ok(recoding)
    }

    /// Takes the recoding of one table; `None` if it has no quasi-identifier.
    pub fn take(&mut self, file: &str) -> Option<Generalisation> {
        self.tables.remove(file)
    }

    pub(crate) fn get_mut(&mut self, file: &str) -> Option<&mut Generalisation> {
        self.tables.get_mut(file)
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

/// Recodes a table that is the only one of its run.
pub(super) fn search<R: Reader>(
    input: R::Input,
    terms: &Terms<'_>,
    folder: Option<&Path>,
    job: &Job<'_>,
) -> Result<Option<Generalisation>, TableError> {
    let Some(privacy) = &terms.plan.privacy else { return Ok(None) };
    let privacy = &privacy.for_study(terms.study);
    let tables = vec![observe::<R>(input, terms, job)?];
    let mut recoding = LocalRecoding::new(tables, privacy, folder, terms.study, job)?;
    Ok(recoding.take(terms.beside.file))
}

fn write_words<W: io::Write>(all: &[Words], writer: &mut W) -> io::Result<()> {
    all.iter().map(|words| (&words.en, &words.zh)).collect::<Vec<_>>().serialize(writer)
}

fn read_words<R: io::Read>(reader: &mut R) -> io::Result<Vec<Words>> {
    let all = Vec::<(String, String)>::deserialize_reader(reader)?;
    Ok(all.into_iter().map(|(en, zh)| Words { en, zh }).collect())
}
