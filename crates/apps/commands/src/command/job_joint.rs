//! The hospitals and the combiner of a job, all in this process.

use std::path::{Path, PathBuf};

use medveil_jobs::joint::{self, Hospital, MOST_HOSPITALS, Terms};
use medveil_jobs::{JobError, Query, Reply};
use medveil_steward::command::{job, random, total_size};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use medveil_steward::signals::interruptible;

use super::job_account::Recipient;
use super::job_args::RunJobArgs;
use super::job_failure::{failed, held_or_failed};

/// A hospital on this machine.
pub(super) struct Site {
    name: String,
    data: Vec<PathBuf>,
    /// The folder for its record of the answer.
    pub(super) told: PathBuf,
    /// The other folders with answers about its patients.
    others: Vec<PathBuf>,
}

impl Site {
    /// One hospital with all the data.
    pub(super) fn one(args: &RunJobArgs, recipient: &Recipient) -> Result<Site, Failure> {
        let (told, others) = recipient.folders(None)?;
        Ok(Site { name: "hospital".to_owned(), data: args.data.clone(), told, others })
    }

    /// A hospital for each input. It is called as its folder, or as the folder of its file.
    pub(super) fn each(args: &RunJobArgs, recipient: &Recipient) -> Result<Vec<Site>, Failure> {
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
            let (told, others) = recipient.folders(Some(&name))?;
            sites.push(Site { name, data: vec![path.clone()], told, others });
        }
        Ok(sites)
    }
}

/// The reply, and the name of its entry in the hospitals' records.
pub(super) fn answer(
    (args, query): (&RunJobArgs, &Query),
    recipient: &mut Recipient,
    sites: &[Site],
    console: &Console,
) -> Result<(Reply, String), Failure> {
    let (rules, budget) = (args.applied(), Some(args.budget));
    let terms =
        Terms { job: *random()?, question: query.question.clone(), rules, least: 1, budget };
    let cancelled = interruptible();
    let bar = console.progress(total_size(&args.data));
    let progress = |bytes| bar.inc(bytes);
    let job = job(&args.run, &cancelled, &progress);

    let (mut hospitals, names) =
        (Vec::new(), Vec::from_iter(sites.iter().map(|own| own.name.clone())));
    for Site { name, data, told, others } in sites {
        let named = |error| match error {
            JobError::Data(_) => failed(error),
            _ if sites.len() == 1 => failed(error),
            _ => failed(JobError::At { hospital: name.clone(), error: Box::new(error) }),
        };
        let records = query.read(data, &job).map_err(named)?;
        let released = recipient.meet(args, &records)?;
        let (seed, key, told) = (random()?, recipient.key.clone(), Some(told.clone()));
        let hospital =
            Hospital::for_query(terms.clone(), query.clone(), name, &seed, records, key, told)
                .and_then(|hospital| hospital.recalling(&names, &args.release))
                .map_err(named)?
                .with_released(released.iter().map(String::as_str));
        hospitals.push(hospital.with_other_histories(others.clone()));
    }
    bar.finish_and_clear();

    let entry = hex::encode(terms.job);
    let reply = joint::run_or_repeat(terms, &mut hospitals, &args.release);
    Ok((reply.map_err(held_or_failed)?, entry))
}
