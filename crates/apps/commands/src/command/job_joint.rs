//! The hospitals and the combiner of a job, all in this process.

use std::path::{Path, PathBuf};

use medveil_deid_core::study::Prf;
use medveil_jobs::joint::{self, Hospital, MOST_HOSPITALS, Terms};
use medveil_jobs::{Answer, JobError, Query, Told};
use medveil_steward::command::{job, random, total_size};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use medveil_steward::signals::interruptible;

use super::job_args::{RunJobArgs, patients_key};
use super::job_failure::{failed, held_or_failed};

/// A hospital on this machine.
pub(super) struct Site {
    name: String,
    data: Vec<PathBuf>,
    told: Option<PathBuf>,
    /// The other folders with answers about its patients.
    others: Vec<PathBuf>,
}

impl Site {
    /// One hospital with all the data.
    pub(super) fn one(args: &RunJobArgs) -> Result<Site, Failure> {
        // `job joint` keeps a folder for each hospital, and these share the history and the budget.
        let mut others = Vec::new();
        if let Some(folder) = &args.told {
            let fail = |error| Failure::unusable(format!("{}: {error}", folder.display()));
            for entry in std::fs::read_dir(folder).map_err(fail)? {
                others.extend(Some(entry.map_err(fail)?.path()).filter(|path| path.is_dir()));
            }
        }
        let (data, told) = (args.data.clone(), args.told.clone());
        Ok(Site { name: "hospital".to_owned(), data, told, others })
    }

    /// Its earlier answers to the recipient.
    pub(super) fn history(&self, key: &Prf) -> Result<Told, JobError> {
        let read = |folder| Told::read_with(folder, &self.others, key);
        self.told.as_deref().map_or_else(|| Ok(Told::default()), read)
    }

    /// A hospital for each input. It is called as its folder, or as the folder of its file.
    pub(super) fn each(args: &RunJobArgs) -> Result<Vec<Site>, Failure> {
        if args.data.len() > MOST_HOSPITALS {
            return Err(Failure::unusable(format!("at most {MOST_HOSPITALS} hospitals take part")));
        }
        let mut sites: Vec<Site> = Vec::new();
        for path in &args.data {
            let fail = |problem: &dyn std::fmt::Display| {
                Failure::unusable(format!("{}: {problem}", path.display()))
            };
            let whole = path.canonicalize().map_err(|error| fail(&error))?;
            let folder = if whole.is_dir() { Some(&*whole) } else { whole.parent() };
            let name = folder.and_then(Path::file_name).ok_or_else(|| fail(&"has no name"))?;
            let name = name.to_string_lossy().into_owned();
            if sites.iter().any(|site| site.name == name) {
                let problem = format!("another hospital is called `{name}`: give each its folder");
                return Err(fail(&problem));
            }
            let told = args.told.as_ref().map(|told| told.join(&name));
            let others = Vec::from_iter(args.told.clone());
            sites.push(Site { name, data: vec![path.clone()], told, others });
        }
        Ok(sites)
    }
}

/// The answer, and the most earlier answers that a hospital has given.
pub(super) fn answer(
    args: &RunJobArgs,
    query: &Query,
    sites: &[Site],
    console: &Console,
) -> Result<(Answer, usize), Failure> {
    let key = patients_key(args)?;
    let (rules, budget) = (args.applied(), Some(args.budget));
    let terms =
        Terms { job: *random()?, question: query.question.clone(), rules, least: 1, budget };
    let cancelled = interruptible();
    let bar = console.progress(total_size(&args.data));
    let progress = |bytes| bar.inc(bytes);
    let job = job(&args.run, &cancelled, &progress);
    let (mut hospitals, mut earlier) = (Vec::new(), 0);
    for site @ Site { name, data, told, others } in sites {
        let named = |error| match error {
            JobError::Data(_) => failed(error),
            _ if sites.len() == 1 => failed(error),
            _ => failed(JobError::At { hospital: name.clone(), error: Box::new(error) }),
        };
        earlier = earlier.max(site.history(&key).map_err(named)?.answers());
        let records = query.read(data, &job).map_err(named)?;
        let (seed, told) = (random()?, told.clone());
        let hospital = Hospital::for_query(
            terms.clone(),
            query.clone(),
            name,
            &seed,
            records,
            key.clone(),
            told,
        );
        hospitals.push(hospital.map_err(named)?.with_other_histories(others.clone()));
    }
    bar.finish_and_clear();
    let answer = joint::run_releasing(terms, &mut hospitals, &args.release);
    Ok((answer.map_err(held_or_failed)?, earlier))
}
