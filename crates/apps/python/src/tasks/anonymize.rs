//! Finds the generalisation of a table that loses least under privacy models.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use medveil_deid_core::detect::Language;
use medveil_deid_core::metric::Metric;
use medveil_deid_core::model::Model;
use medveil_deid_core::search::{Effort, LocalOutcome, Outcome, solve, solve_locally};
use medveil_deid_core::study::day_of_run;
use medveil_report::SearchReport;
use medveil_run::{Anonymization, DatasetError, SideFile, count_at};
use serde::Deserialize;
use serde_json::{Value, json};

use super::{Reading, Run, cores, now};
use crate::fault::{Fault, in_python};
use crate::inputs::Inputs;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Anonymize {
    quasi_identifiers: Vec<String>,
    sensitive: Vec<String>,
    drop: Vec<String>,
    keep: Vec<String>,
    subject: Option<String>,
    models: Vec<String>,
    suppression: f64,
    metric: String,
    weights: BTreeMap<String, f64>,
    local: bool,
    hierarchies: Option<PathBuf>,
    population: Option<PathBuf>,
    deadline: Option<f64>,
    out: PathBuf,
    overwrite: bool,
    reading: Reading,
}

impl Run for Anonymize {
    fn run(&self, inputs: &Inputs, cancelled: &AtomicBool) -> Result<Value, Fault> {
        let start = Instant::now();
        let end = self.deadline.map(|seconds| {
            let time = Duration::try_from_secs_f64(seconds).ok();
            time.and_then(|time| start.checked_add(time))
                .ok_or_else(|| Fault::data("deadline: a number of seconds is needed, 0 or more"))
        });
        let end = end.transpose()?;
        let models = self.models.iter().map(|text| text.parse::<Model>().map_err(Fault::coded));
        let request = Anonymization {
            input: inputs.only()?,
            population: self.population.as_deref(),
            hierarchies: self.hierarchies.as_deref(),
            quasi_identifiers: &self.quasi_identifiers,
            sensitive: &self.sensitive,
            dropped: &self.drop,
            kept: &self.keep,
            weights: self.weights.clone(),
            models: models.collect::<Result<_, _>>()?,
            suppression: self.suppression,
            metric: self.metric.parse::<Metric>().map_err(Fault::coded)?,
        };
        let job = self.reading.job(cancelled)?;
        let day = day_of_run(chrono::Utc::now().timestamp().unsigned_abs());
        let table = count_at(&request, self.subject.as_deref(), day, &job)?;
        if table.is_large() && self.deadline.is_none() {
            return Err(Fault::data(
                "the hierarchies span too many combinations of levels to search to the end; give a \
                 deadline in seconds, or hierarchies with fewer levels",
            ));
        }
        let stop =
            || cancelled.load(Ordering::Relaxed) || end.is_some_and(|end| Instant::now() >= end);
        let effort = Effort { threads: cores(), memory: 256 << 20, stop: &stop, progress: &|_| () };
        let (mut outcome, mut local): (Option<Outcome>, Option<LocalOutcome>) = (None, None);
        match self.local {
            true => local = solve_locally(&table.problem, &effort).map_err(Fault::coded)?,
            false => outcome = Some(solve(&table.problem, &effort).map_err(Fault::coded)?),
        }
        let solution = outcome.as_ref().and_then(|outcome| outcome.solution.as_ref());
        let recoding = solution.map(|it| &it.recoding).or(local.as_ref().map(|it| &it.recoding));
        let Some(recoding) = recoding else {
            return Err(Fault::refused(
                "no generalisation that satisfies the models was found; ask for less, allow more \
                 suppression, or add levels to the hierarchies",
            ));
        };
        let (mut recoded, file) = table.write(recoding, &self.out, self.overwrite, &job)?;
        SideFile::publish(&[file]).map_err(DatasetError::from)?;
        if let Some(cluster) = &inputs.cluster {
            recoded.output_sha256 = cluster.listed();
        }
        let names = table.problem.attributes.iter().map(|attribute| attribute.name.as_str());
        let levels = solution.map(|solution| {
            let levels = solution.candidate.levels.iter().copied();
            names.clone().zip(levels).collect::<BTreeMap<_, _>>()
        });
        let losses = solution.map(|it| &it.losses).or(local.as_ref().map(|it| &it.losses));
        let losses = names.clone().zip(losses.into_iter().flatten().copied());
        let report = SearchReport {
            table: &inputs.only()?.file_name().unwrap_or_default().to_string_lossy(),
            time: &now(),
            problem: &table.problem,
            outcome: outcome.as_ref(),
            local: local.as_ref(),
            explanation: None,
            frontier: &[],
            recoded: &recoded,
        };
        let sizes = solution.map(|it| &it.class_sizes).or(local.as_ref().map(|it| &it.class_sizes));
        Ok(json!({
            "report": report.to_html(Language::En),
            "warnings": table.warnings().iter().map(|it| in_python(&it.en)).collect::<Vec<_>>(),
            "unnamed": table.unnamed(),
            "figures": {
                "rows": recoded.rows,
                "suppressed_rows": recoded.suppressed_rows,
                "persons": table.problem.tuples.persons(),
                "subject": table.subject(),
                "score": solution.map(|it| it.candidate.score)
                    .or(local.as_ref().map(|it| it.score)),
                "proven_optimal": outcome.as_ref().map(|outcome| outcome.proven),
                "levels": levels,
                "losses": losses.collect::<BTreeMap<_, _>>(),
                "min_class": sizes.and_then(|sizes| sizes.first()).map(|(size, _)| size),
                "models": solution.map(|it| &it.models).or(local.as_ref().map(|it| &it.models)),
                "drafted_hierarchies": table.drafted.iter().cloned().collect::<BTreeMap<_, _>>(),
            },
        }))
    }
}
