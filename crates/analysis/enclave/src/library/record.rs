//! The rows that a script hands to the host, as CSV:
//!
//! ```text
//! medveil-rows/1,logistic          the format and the kind; a flow chart adds its steps
//! patient,outcome,category,number  the role of each column
//! mrn,died,sex,age                 its name
//! ,,F,                             its reference level, if any
//! 7KQ2M4XA,1,M,71                  a row; an empty cell is missing
//! ```

use std::collections::BTreeSet;

use foldhash::HashMap;
use medveil_deid_core::utility::Column;
use medveil_errors::{Message, phrase};
use serde::Deserialize;
use serde::de::IntoDeserializer as _;

use crate::csv;
use crate::script::is_hidden;

const FORMAT: &str = "medveil-rows/1";
const MOST_VARIABLES: usize = 64;
const LONGEST_NAME: usize = 120;

pub(super) struct Record {
    pub(super) kind: Kind,
    pub(super) steps: Vec<String>,
    pub(super) patients: Column,
    pub(super) variables: Vec<Variable>,
}

pub(super) struct Variable {
    pub(super) name: String,
    pub(super) role: Role,
    pub(super) reference: String,
    pub(super) values: Column,
}

#[derive(Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Kind {
    TableOne,
    Table,
    Survival,
    Linear,
    Logistic,
    Poisson,
    Cox,
    Flow,
}

#[derive(Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Role {
    Patient,
    Group,
    Category,
    Cluster,
    Number,
    /// A number whose quartiles are wanted.
    Median,
    Outcome,
    Time,
    Exposure,
    Weight,
    /// The number of a step of the flow chart that the patient has passed, from 1.
    Step,
}

impl Record {
    /// No message quotes a cell.
    pub(super) fn parse(bytes: &[u8]) -> Result<Self, Message> {
        let mut reader = csv::Reader::new(bytes, b',');
        let mut line = || Some(reader.next_row().ok()??.to_vec());
        let [Some(head), Some(roles), Some(names), Some(references)] = [(); 4].map(|()| line())
        else {
            return Err(malformed());
        };
        let [format, kind, steps @ ..] = &head[..] else { return Err(malformed()) };
        let roles: Vec<Role> = roles.iter().map(|role| named(role)).collect::<Result<_, _>>()?;
        let is_aligned = [names.len(), references.len()] == [roles.len(); 2];
        if format != FORMAT
            || !is_aligned
            || roles.iter().rposition(|it| *it == Role::Patient) != Some(0)
        {
            return Err(malformed());
        }
        check_names(&names[1..], steps)?;

        let mut columns = Vec::from_iter(roles.iter().map(|_| (HashMap::default(), Vec::new())));
        while let Some(row) = reader.next_row().map_err(|_| malformed())? {
            if row.len() != roles.len() {
                return Err(malformed());
            }
            // A few rows without a group would be a hidden cell, which hides a whole group with it.
            if roles.iter().zip(row).any(|(role, cell)| *role == Role::Group && cell.is_empty()) {
                continue;
            }
            for ((known, codes), cell) in columns.iter_mut().zip(row) {
                let next = known.len() as u32;
                let code = known.get(cell).copied();
                codes.push(code.unwrap_or_else(|| *known.entry(cell.clone()).or_insert(next)));
            }
        }

        let described = columns.into_iter().zip(roles).zip(names.into_iter().zip(references));
        let mut variables = Vec::new();
        for (((known, codes), role), (name, reference)) in described {
            let mut labels = vec![String::new(); known.len()];
            known.into_iter().for_each(|(label, code)| labels[code as usize] = label);
            let variable = Variable { name, role, reference, values: Column { labels, codes } };
            variable.check()?;
            variables.push(variable);
        }
        let patients = variables.remove(0).values;
        let record = Self { kind: named(kind)?, steps: steps.to_vec(), patients, variables };
        record.check_outcome().map(|()| record)
    }

    /// R takes 1 and 2 for censored and dead, so any other coding than 0 and 1 may mean the
    /// opposite.
    fn check_outcome(&self) -> Result<(), Message> {
        let has_times = matches!(self.kind, Kind::Survival | Kind::Cox);
        if has_times && self.with_role(Role::Time).next().is_none() {
            return Err(phrase!("it needs the variable `time`", "须指定变量 `time`"));
        }
        let is_flag =
            |label: &String| label.is_empty() || [Ok(0.0), Ok(1.0)].contains(&label.parse());
        let mut outcomes =
            self.with_role(Role::Outcome).filter(|_| has_times || self.kind == Kind::Logistic);
        match outcomes.find(|outcome| !outcome.values.labels.iter().all(is_flag)) {
            Some(Variable { name, .. }) => Err(phrase!(
                "`{name}` must be true or 1 for the event, and else false or 0",
                "`{name}` 须以 TRUE 或 1 表示发生事件，以 FALSE 或 0 表示未发生"
            )),
            None => Ok(()),
        }
    }

    pub(super) fn with_role(&self, role: Role) -> impl Iterator<Item = &Variable> {
        self.variables.iter().filter(move |variable| variable.role == role)
    }
}

impl Variable {
    pub(super) fn has_labels(&self) -> bool {
        matches!(self.role, Role::Patient | Role::Group | Role::Category | Role::Cluster)
    }

    fn check(&self) -> Result<(), Message> {
        let (name, mut labels) =
            (&self.name, self.values.labels.iter().filter(|it| !it.is_empty()));
        if self.has_labels() && !labels.all(|label| is_name(label)) {
            return Err(phrase!(
                "a category of `{name}` is longer than {LONGEST_NAME} letters, or has invisible \
                 ones",
                "`{name}` 的某个类别超过 {LONGEST_NAME} 个字符，或含有不可见字符"
            ));
        }
        if !self.has_labels() && !labels.all(|label| label.parse().is_ok_and(f64::is_finite)) {
            return Err(phrase!("`{name}` must hold finite numbers", "`{name}` 须为有限的数值"));
        }
        Ok(())
    }
}

pub(super) fn too_large() -> Message {
    phrase!("the rows of a run's tables take over 256 MB", "本次运行各表的数据行合计超过 256 MB")
}

pub(super) fn malformed() -> Message {
    phrase!("the library has not written this file of rows", "该数据行文件并非由函数库写出")
}

fn named<'a, T: Deserialize<'a>>(name: &'a str) -> Result<T, Message> {
    T::deserialize(name.into_deserializer()).map_err(|_: serde::de::value::Error| malformed())
}

fn check_names(variables: &[String], steps: &[String]) -> Result<(), Message> {
    let distinct = BTreeSet::from_iter(variables.iter().map(|name| name.trim().to_lowercase()));
    let is_valid = distinct.len() == variables.len()
        && variables.len().max(steps.len()) <= MOST_VARIABLES
        && variables.iter().chain(steps).all(|name| is_name(name));
    is_valid.then_some(()).ok_or_else(|| {
        phrase!(
            "a table has at most {MOST_VARIABLES} variables or steps, each with a short name of \
             its own",
            "每张表最多 {MOST_VARIABLES} 个变量或步骤，且名称须简短、互不重复"
        )
    })
}

fn is_name(text: &str) -> bool {
    (1..=LONGEST_NAME).contains(&text.chars().count())
        && !text.contains(|letter: char| letter.is_control() || is_hidden(letter))
}
