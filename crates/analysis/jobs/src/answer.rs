//! A query's checked answer and its output formats.

use medveil_deid_core::study::Prf;
use medveil_errors::phrase;
use medveil_run::TableColumns;
use serde::Serialize;
use sha2::{Digest, Sha256};

use crate::doubt::{Doubt, Review};
use crate::error::JobError;
use crate::inference::Inference;
use crate::input::{Attrition, Preparation, Prepared, Records};
use crate::joint::Joint;
use crate::learning::{Convergence, Model};
use crate::model_answer;
use crate::noise::Noise;
use crate::notes::Note;
use crate::output::Reply;
use crate::people::People;
use crate::precision::CellPrecision;
use crate::query::Query;
use crate::question::{Kind, Question};
use crate::regression::Regression;
use crate::rules::Rules;
use crate::strength::Strength;
use crate::study::{self, Analysis};
use crate::survival::Survival;
use crate::table::{Figures, Hidden, Table};
use crate::table_one::{self, TableOne};
use crate::told::Told;
use crate::told::repetition::Basis;

/// A checked answer.
#[derive(Clone)]
pub struct Answer {
    /// The title of the question.
    pub title: String,
    /// The SHA-256 digest of the question.
    pub question: String,
    /// The rules that were applied.
    pub rules: Rules,
    /// The reasons for the minimum number of patients of these rules, if they follow from a case.
    pub strength: Option<Strength>,
    /// The hospitals, if the answer was made in rounds.
    pub joint: Option<Joint>,
    /// The noise in the figures.
    pub noise: Option<Noise>,
    /// The result.
    pub found: Found,
    pub(crate) inference: Option<Inference>,
    pub(crate) table_one: Option<TableOne>,
    pub(crate) convergence: Option<Convergence>,
    /// The rows that were read, left out and used.
    pub attrition: Attrition,
    /// The patients behind each figure, for the record of what was told. The name is that of the
    /// measured column, or empty for counts.
    pub(crate) people: Vec<(String, People)>,
    pub(crate) doubts: Vec<Doubt>,
    pub(crate) notes: Vec<Note>,
    /// For each cell of a table with noise.
    pub(crate) precision: Vec<Option<CellPrecision>>,
    /// The further analyses of a study.
    pub(crate) analyses: Vec<Analysis>,
    /// In a study, the doubts about the first analysis. `doubts` has those about all.
    pub(crate) first_doubts: Vec<Doubt>,
    /// What the record needs in order to repeat it.
    pub(crate) basis: Option<Basis>,
}

/// The result of a question.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(untagged)]
pub enum Found {
    /// Counts and means.
    Table(Table),
    /// Coefficients.
    Regression(Regression),
    /// Curves.
    Survival(Survival),
    /// A trained model.
    Learning(Model),
}

impl Answer {
    /// Answers a question from its tables. `key` makes the fingerprints by which answers are
    /// compared, so it must be the same for all answers of an owner.
    ///
    /// # Errors
    /// A part of the question that does not fit the data, a regression that tells about few
    /// patients, and a full disk. Noise and learning need [rounds](crate::joint), also at one
    /// hospital.
    pub fn new(
        question: &Question,
        tables: &[TableColumns],
        key: &Prf,
        rules: Rules,
        told: &Told,
    ) -> Result<Answer, JobError> {
        let query = question.clone().into();
        Answer::from_prepared(
            &query,
            tables,
            &Preparation::plain(&query, tables)?,
            key,
            rules,
            told,
        )
    }

    /// Like [`new`](Answer::new), for a query and the records that it has [read](Query::read).
    ///
    /// # Errors
    /// As for [`new`](Answer::new).
    pub fn for_query(
        query: &Query,
        records: Records,
        key: &Prf,
        rules: Rules,
        told: &Told,
    ) -> Result<Answer, JobError> {
        query.check()?;
        Answer::from_analyses(query, &records.prepare_all(query, key)?, key, rules, told)
    }

    /// Like [`for_query`](Answer::for_query), unless the recipient has had an answer to this very
    /// query, and too few of its patients have changed since.
    ///
    /// # Errors
    /// As for [`new`](Answer::new), and a record that cannot be read.
    pub fn or_earlier(
        query: &Query,
        records: Records,
        key: &Prf,
        rules: Rules,
        told: &mut Told,
    ) -> Result<Reply, JobError> {
        query.check()?;
        let analyses = records.prepare_all(query, key)?;
        let recall = || -> Result<_, JobError> {
            let tables = analyses.iter().map(Prepared::selecting);
            let basis = Basis::new(query, tables, (rules, key), (&[], &told.review.released))?;
            Ok((told.recall(&basis)?, basis))
        };

        // Most queries are new, so the answer is made while the earlier ones are searched.
        let (recalled, mut answer) = std::thread::scope(|scope| {
            let recalled = scope.spawn(recall);
            let answer = Answer::from_analyses(query, &analyses, key, rules, told);
            (recalled.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)), answer)
        });
        let ((found, output), basis) = recalled?;
        if let Some(output) = output.filter(|_| found.repeats(query, rules, 1)) {
            return Ok(Reply::Repeated(Box::new(output)));
        }
        if found.has_doubts() {
            found.raise(&mut told.review)?;
            answer = Answer::from_analyses(query, &analyses, key, rules, told);
        }
        Ok(Reply::New(Box::new(Answer { basis: Some(basis), ..answer? })))
    }

    fn from_analyses(
        query: &Query,
        analyses: &[Prepared],
        key: &Prf,
        rules: Rules,
        told: &Told,
    ) -> Result<Answer, JobError> {
        let answer = |own: &Prepared, told: &Told| {
            Answer::from_prepared(&own.query, &own.tables, &own.preparation, key, rules, told)
        };
        let mut analyses = analyses.iter();
        let mut whole = answer(analyses.next().expect("a query has an analysis"), told)?;
        if query.analysis.is_empty() {
            return Ok(whole);
        }

        let mut told = told.clone();
        told.remember(&whole.people);
        for analysis in analyses {
            let outcome = match answer(analysis, &told) {
                Ok(answer) => {
                    told.remember(&answer.people);
                    Ok(answer)
                }
                Err(error) => Err(study::refusal(error)?),
            };
            whole.add_analysis(analysis.query.question.clone(), outcome);
        }
        Ok(Answer { question: hex::encode(query.digest()), ..whole })
    }

    fn from_prepared(
        query: &Query,
        tables: &[TableColumns],
        preparation: &Preparation,
        key: &Prf,
        rules: Rules,
        told: &Told,
    ) -> Result<Answer, JobError> {
        let profile = preparation.profile(query, tables, key)?;
        let agreed = preparation.in_units(query, tables, &profile.agree(query, rules)?)?;
        let tables = agreed.as_deref().unwrap_or(tables);
        Ok(Answer::from_tables(query, tables, key, rules, told)?
            .with_attrition(query, Some(profile)))
    }

    fn from_tables(
        query: &Query,
        tables: &[TableColumns],
        key: &Prf,
        rules: Rules,
        told: &Told,
    ) -> Result<Answer, JobError> {
        let question = &query.question;
        told.check()?;
        if query.table_one.is_some() {
            let (mut told, mut parts) = (told.clone(), Vec::new());
            for part in (0..).map_while(|index| query.part(index)) {
                let part = Answer::from_tables(&part, tables, key, rules, &told)?;
                told.remember(&part.people);
                parts.push(part);
            }
            return Ok(table_one::combine(query, parts.remove(0), parts));
        }
        let answer = match question.kind {
            Kind::Table if question.privacy.is_none() => {
                Table::pooled(query, tables, key, rules, told)?
            }
            Kind::Table | Kind::Learning => {
                return Err(JobError::Protocol(phrase!(
                    "noise and learning are answered in rounds",
                    "加噪查询和模型训练须分轮进行",
                )));
            }
            Kind::Regression | Kind::Survival => {
                model_answer::local(query, tables, key, rules, told)?
            }
        };
        let recorded = Vec::from_iter(answer.people.iter().map(|(_, people)| people.count));
        answer.if_recorded(recorded.into_iter())
    }

    pub(crate) fn of(query: &Query, rules: Rules, found: Found) -> Answer {
        let (title, question) = (query.question.title.clone(), hex::encode(query.digest()));
        let (strength, joint, noise, people) = (None, None, None, Vec::new());
        Answer {
            title,
            question,
            rules,
            strength,
            joint,
            noise,
            found,
            inference: None,
            table_one: None,
            convergence: None,
            attrition: Attrition::default(),
            people,
            doubts: Vec::new(),
            notes: Vec::new(),
            precision: Vec::new(),
            analyses: Vec::new(),
            first_doubts: Vec::new(),
            basis: None,
        }
    }

    pub(crate) fn with_doubts(mut self, review: &Review) -> Answer {
        self.notes.extend(review.raised.contains(&Doubt::Distorted).then(Note::distorted));
        Answer { doubts: review.raised.clone(), ..self }
    }

    /// The doubts about a model. If a [holding](crate::joint::Combiner::holding) combiner returns
    /// any, the answer must not leave before the owners release it.
    pub fn doubts(&self) -> &[Doubt] {
        &self.doubts
    }

    /// Whether this is the fixed answer for a table of too few patients, or none.
    pub fn is_below_minimum(&self) -> bool {
        matches!(&self.found, Found::Table(table) if table.is_below_minimum())
    }

    /// The answer as JSON.
    pub fn to_json(&self) -> String {
        serde_json::to_string_pretty(self).expect("an answer has string keys only") + "\n"
    }

    /// The SHA-256 digest of the answer as JSON.
    pub fn digest(&self) -> String {
        hex::encode(Sha256::digest(self.to_json()))
    }

    /// The answer as a table for spreadsheets. Each further analysis of a study follows after an
    /// empty line and its title.
    pub fn to_csv(&self) -> String {
        let mut csv = self.own_csv();
        for analysis in &self.analyses {
            csv.push('\n');
            csv += &line(&[analysis.title().to_owned()]);
            csv += &match analysis {
                Analysis::Answered { answer, .. } => answer.own_csv(),
                Analysis::Refused { refused, .. } => line(std::slice::from_ref(&refused.en)),
            };
        }
        csv
    }

    fn own_csv(&self) -> String {
        match (&self.found, &self.inference) {
            (Found::Table(table), _) => self
                .table_one
                .as_ref()
                .map_or_else(|| table.to_csv(&self.precision), TableOne::to_csv),
            (Found::Learning(model), _) => model.to_csv(self.convergence),
            (Found::Survival(survival), Some(inference)) if !inference.has_model_section => {
                inference.curve_csv(survival)
            }
            (_, inference) => inference.iter().map(Inference::coefficient_csv).collect(),
        }
    }

    /// Whether it hides a cell because of an earlier answer or release. Which cells those are
    /// describes the few patients by whom the two differ.
    pub fn hides_differences(&self) -> bool {
        let is_own = match (&self.found, &self.table_one) {
            (_, Some(table)) => table.reasons().flatten().any(|why| why == Hidden::Earlier),
            (Found::Table(table), None) => table.hidden().any(|why| why == Hidden::Earlier),
            _ => false,
        };
        is_own
            || self.analyses.iter().any(|analysis| match analysis {
                Analysis::Answered { answer, .. } => answer.hides_differences(),
                Analysis::Refused { .. } => false,
            })
    }

    /// The numbers of shown and of hidden figures.
    pub fn count_figures(&self) -> (usize, usize) {
        let (all, hidden) = match (&self.found, &self.table_one) {
            (_, Some(table)) => (table.reasons().count(), table.reasons().flatten().count()),
            (Found::Table(table), None) => {
                let figures = table.cells.iter().map(|cell| &cell.figures);
                let hidden = figures.filter(|figures| matches!(figures, Figures::Hidden { .. }));
                (table.cells.len(), hidden.count())
            }
            (Found::Regression(model), _) => (model.coefficients.len(), 0),
            (Found::Learning(model), _) => (model.weights.len(), 0),
            (Found::Survival(survival), _) => {
                let points = survival.curves.iter().map(|curve| curve.points.len()).sum::<usize>();
                (points + survival.hazards.len(), 0)
            }
        };
        let further = self.analyses.iter().map(|analysis| match analysis {
            Analysis::Answered { answer, .. } => answer.count_figures(),
            Analysis::Refused { .. } => (0, 1),
        });
        further.fold((all - hidden, hidden), |sum, more| (sum.0 + more.0, sum.1 + more.1))
    }
}

/// A line of a CSV file. A spreadsheet must not take a text for a formula.
pub fn line(cells: &[String]) -> String {
    let cell = |text: &String| {
        let is_formula =
            text.starts_with(['=', '+', '-', '@', '\t', '\r']) && text.parse::<f64>().is_err();
        let text = if is_formula { format!("'{text}") } else { text.clone() };
        match text.contains([',', '"', '\n', '\r']) {
            true => format!("\"{}\"", text.replace('"', "\"\"")),
            false => text,
        }
    };
    cells.iter().map(cell).collect::<Vec<_>>().join(",") + "\n"
}
