//! Measures the risk of a table without changing it.

use std::path::Path;

use medveil_deid_core::assess::{
    Assessment, BENCHMARKS, Census, Estimate, InPopulation, OverallRisk, Recipient, Risk, evaluate,
};
use medveil_deid_core::error::TableError;
use medveil_deid_core::job::Job;
use medveil_deid_core::plan::ReleaseModel;
use medveil_deid_core::risk::{Population, PopulationRisk, SampleError};
use medveil_intake::discovery::only;
use medveil_intake::error::DatasetError;
use medveil_intake::source::open;
use medveil_table::{Attributes, TableInput};
use medveil_words::Language;
use serde_json::{Value, json};

/// A table that has been measured.
pub struct Assessed {
    file: String,
    format: String,
    assessment: Assessment,
}

/// Measures a table. Columns are named by their headers.
pub fn assess(
    path: &Path,
    quasi_identifiers: &[String],
    sensitive: &[String],
    job: &Job<'_>,
) -> Result<Assessed, DatasetError> {
    measure(path, &Attributes { quasi_identifiers, sensitive, subject: None }, job)
}

/// Measures a table; `attributes` gives the roles of its columns.
pub fn measure(
    path: &Path,
    attributes: &Attributes<'_>,
    job: &Job<'_>,
) -> Result<Assessed, DatasetError> {
    let (format, assessment) =
        read(path, job, |input, job| medveil_table::measure(input, attributes, job))?;
    Ok(Assessed { file: path.display().to_string(), format, assessment })
}

/// Reads the only table of a file.
fn read<T>(
    path: &Path,
    job: &Job<'_>,
    reader: impl FnOnce(TableInput<'_>, &Job<'_>) -> Result<T, TableError>,
) -> Result<T, DatasetError> {
    let source = only(path)?;
    let read = reader(open(&source)?, &source.job(job));
    read.map_err(|error| DatasetError::Table { file: path.display().to_string(), error })
}

impl Assessed {
    /// The format of the file; empty for Parquet.
    pub fn format(&self) -> &str {
        &self.format
    }

    /// Adds the estimates for a population of known size.
    pub fn in_population(mut self, population: Population) -> Result<Assessed, DatasetError> {
        let done = self.assessment.estimate_population(population);
        self.or_refuse(done)
    }

    /// Adds the counts from a table of the population. It must have the same quasi-identifiers, and
    /// the same job reads it.
    pub fn in_table(mut self, population: &Path, job: &Job<'_>) -> Result<Assessed, DatasetError> {
        let counted = read(population, job, |input, job| {
            medveil_table::count_in(input, &self.assessment, job)
        })?;
        let done = self.assessment.count_in(&counted);
        self.or_refuse(done)
    }

    fn or_refuse(self, done: Result<(), SampleError>) -> Result<Assessed, DatasetError> {
        match done {
            Ok(()) => Ok(self),
            Err(error) => Err(DatasetError::Population { file: self.file, error }),
        }
    }

    /// The figures, judged by the requirements of the release model.
    pub fn figures(&self, model: ReleaseModel) -> Value {
        let evaluation = evaluate(&self.assessment, None, model, None);
        let risk = self.assessment.after.as_ref();
        let overall = risk.map(|risk| OverallRisk::new(risk, model, &Recipient::default()));
        json!({ "figures": self.assessment.risk_json()["before"], "records":
            self.assessment.records, "subject": self.assessment.subject,
                "empty_records": self.assessment.empty, "suppressed_records":
                    self.assessment.suppressed_records,
                "quasi_identifiers": self.assessment.quasi_identifiers, "sensitive":
                    self.assessment.sensitive, "evaluation": evaluation, "overall_risk": overall })
    }

    /// The figures in words.
    pub fn lines(&self, model: ReleaseModel, chinese: bool) -> Vec<String> {
        let language = if chinese { Language::Zh } else { Language::En };
        let say = |en: &str, zh: &str| language.say(en, zh).to_owned();
        let Some(risk) = &self.assessment.before else {
            return vec![say("the table has no records", "表中没有记录")];
        };
        let evaluation = evaluate(&self.assessment, None, model, None);
        let estimated =
            if risk.exact { String::new() } else { say(" (estimated)", "（估计值）") };
        let mut lines = vec![
            format!("{}: {}", say("records", "记录数"), risk.records),
            match &self.assessment.subject {
                Some(column) => format!(
                    "{} `{}`: {}",
                    say(
                        "distinct patients per class, identified by",
                        "患者人数（每个等价类内每人计一次），依据列"
                    ),
                    column.escape_debug(),
                    risk.persons
                ),
                None => say(
                    "no patient column was found, so each record counts as one person; name it \
                     with --subject COLUMN",
                    "没有可识别患者的列：每条记录视为一人（可用 --subject COLUMN 指定）",
                ),
            },
            format!(
                "{}: {:.0}{estimated}",
                say("equivalence classes", "等价类数"),
                risk.classes.value
            ),
            format!(
                "{}: {} - {}",
                say("smallest and largest class", "最小与最大等价类"),
                risk.min_class,
                risk.max_class
            ),
            format!(
                "{}: {}{estimated}",
                say("sample uniques", "样本唯一者"),
                percent(risk.uniques.value)
            ),
            format!(
                "{}: {}",
                say("highest prosecutor risk", "检察官风险（最高）"),
                percent(risk.prosecutor.maximum)
            ),
            format!(
                "{}: {}",
                say("average prosecutor risk", "检察官风险（平均）"),
                percent(risk.prosecutor.average.value)
            ),
        ];
        lines.extend(population_lines(risk, &say));
        match evaluation.journalist_within {
            Some(true) => {
                lines.push(say("the journalist risk meets the threshold", "记者风险未超过阈值"))
            }
            Some(false) => {
                lines.push(say("the journalist risk exceeds the threshold", "记者风险超过阈值"))
            }
            None => {}
        }
        lines.extend(uncounted_lines(&self.assessment, &say));
        lines.extend(class_lines(risk, &say));
        lines.push(format!(
            "{}: {}",
            say("overall risk with an unknown recipient", "接收方未知时的总体风险"),
            overall_risk(&OverallRisk::new(risk, model, &Recipient::default()))
        ));
        let title = evaluation.level.title();
        lines.push(format!(
            "{}: {} ({})",
            say("level (GB/T 42460-2023)", "级别（GB/T 42460-2023）"),
            evaluation.level.number(),
            title.in_language(language)
        ));
        lines
    }
}

/// Chooses the English or the Chinese text.
type TextSelector<'a> = dyn Fn(&str, &str) -> String + 'a;

fn population_lines(risk: &Risk, say: &TextSelector<'_>) -> Vec<String> {
    let mut lines = Vec::new();
    let population = risk.population.as_deref();
    if let Some(InPopulation::Size(population)) = population {
        lines.extend(estimated_lines(population, say));
    } else {
        // Counted in the population table if there is one. Otherwise the table is its own
        // population.
        lines.push(format!(
            "{}: {}",
            say("highest journalist risk", "记者风险（最高）"),
            percent(risk.journalist.maximum)
        ));
        lines.push(format!(
            "{}: {}",
            say("marketer risk", "营销者风险"),
            percent(risk.marketer.value)
        ));
    }
    if let Some(InPopulation::Table(census)) = population {
        lines.extend(census_lines(census, say));
    }
    lines
}

fn uncounted_lines(assessment: &Assessment, say: &TextSelector<'_>) -> Vec<String> {
    let mut lines = Vec::new();
    for (count, what) in [
        (
            assessment.suppressed_records,
            say("suppressed records, not counted", "已抑制的记录（不计入）"),
        ),
        (assessment.empty, say("records without any value, not counted", "空记录（不计入）")),
    ] {
        if count > 0 {
            lines.push(format!("{what}: {count}"));
        }
    }
    lines
}

/// The shares of small classes, and the diversity within classes.
fn class_lines(risk: &Risk, say: &TextSelector<'_>) -> Vec<String> {
    let mut lines = Vec::new();
    for benchmark in BENCHMARKS {
        let share = risk.share_above(benchmark.threshold).value;
        lines.push(format!(
            "{} {} ({}): {}",
            say("persons in classes smaller than", "所在等价类小于该值的人"),
            benchmark.cell_size,
            benchmark.source,
            percent(share)
        ));
    }
    for diverse in &risk.distinct_l {
        lines.push(format!(
            "{} `{}`: {}",
            say("distinct values per class, at least, of", "每类不同取值数下限"),
            diverse.column.escape_debug(),
            diverse.min
        ));
    }
    lines
}

fn estimated_lines(population: &PopulationRisk, say: &TextSelector<'_>) -> Vec<String> {
    let uniques = &population.uniques;
    let matches = &population.matches;
    let mut lines = vec![
        format!(
            "{}: {} ({} {})",
            say("population", "总体人数"),
            population.population,
            say("sampling fraction", "抽样比例"),
            percent(population.sampling_fraction)
        ),
        format!(
            "{}: {} ({})",
            say("unique in the population (estimated)", "总体唯一者占总体的比例（估计值）"),
            with_interval(&uniques.share),
            uniques.method.title()
        ),
        format!(
            "{}: {}",
            say(
                "at most unique, whatever the population is like (95 %)",
                "总体唯一者比例的上限（不依赖模型，95 %）"
            ),
            percent(population.ceiling)
        ),
        format!(
            "{}: {}",
            say(
                "highest journalist risk in the population (estimated)",
                "总体中的记者风险（最高，估计值）"
            ),
            percent(matches.journalist.maximum)
        ),
        format!(
            "{}: {}",
            say(
                "average journalist risk in the population (estimated)",
                "总体中的记者风险（平均，估计值）"
            ),
            with_interval(&matches.journalist.average)
        ),
        format!(
            "{}: {}",
            say("marketer risk in the population (estimated)", "总体中的营销者风险（估计值）"),
            with_interval(&matches.marketer)
        ),
    ];
    for outcome in &population.methods {
        let figure = match (&outcome.share, outcome.failure) {
            (Some(share), _) => with_interval(share),
            (None, Some(failure)) => format!("{} ({failure})", say("no figure", "无结果")),
            (None, None) => say("no figure", "无结果"),
        };
        lines.push(format!("  {}: {figure}", outcome.method.title()));
    }
    lines.push(say(
        "the intervals reflect sampling error, not model fit; they assume a simple random sample",
        "区间只反映抽样的偶然性，不反映模型是否合适；并假定记录是简单随机样本",
    ));
    lines
}

fn census_lines(census: &Census, say: &TextSelector<'_>) -> Vec<String> {
    let mut lines = vec![
        format!(
            "{}: {} ({} {})",
            say("population", "总体人数"),
            census.population,
            say("sampling fraction", "抽样比例"),
            percent(census.sampling_fraction)
        ),
        format!(
            "{}: {}",
            say("persons in the smallest class (k-map)", "总体中最小等价类的人数（k-map）"),
            census.k_map
        ),
        format!(
            "{}: {}",
            say("records of persons unique in the population", "总体唯一者的记录所占比例"),
            with_interval(&census.unique_records)
        ),
        format!(
            "{}: {}",
            say("unique in the population", "总体唯一者占总体的比例"),
            with_interval(&census.uniques)
        ),
    ];
    if census.beyond.value > 0.0 {
        lines.push(format!(
            "{}: {}",
            say(
                "records with too few matches in the population: not part of it, or coded \
                 differently",
                "所在等价类在总体中人数不足的记录：不属于该总体，或取值写法不同",
            ),
            with_interval(&census.beyond)
        ));
    }
    lines
}

/// The figures of GB/T 42460-2023, Annex D, as percentages like the other risks.
fn overall_risk(risk: &OverallRisk) -> String {
    // A share that rounds to zero must not look like zero, since it makes R 100 %.
    let ra = risk.ra.filter(|ra| *ra == 0.0 || *ra >= 0.0001);
    let ra = ra.map_or_else(|| "> 0".to_owned(), |ra| format!("= {}", percent(ra)));
    let [rb, rc, context, r] = [risk.rb, risk.rc, risk.context, risk.r].map(percent);
    let sign = risk.basis.sign();
    format!("R {sign} {r} (Ra {ra}, Rb = {rb}, Rc {sign} {rc}, pr(context) = {context})")
}

fn percent(value: f64) -> String {
    format!("{} %", medveil_report::percentage(value, 2))
}

fn with_interval(estimate: &Estimate) -> String {
    match (estimate.low, estimate.high) {
        (Some(low), Some(high)) => {
            format!("{} ({} - {})", percent(estimate.value), percent(low), percent(high))
        }
        _ => percent(estimate.value),
    }
}
