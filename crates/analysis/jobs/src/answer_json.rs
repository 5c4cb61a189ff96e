//! The layout of `answer.json`. It puts the [precision](crate::precision) of a figure beside it,
//! for which the public types of a table have no field.

use std::collections::BTreeMap;

use serde::ser::SerializeMap as _;
use serde::{Serialize, Serializer};

use crate::answer::{Answer, Found};
use crate::inference::Inference;
use crate::input::Attrition;
use crate::joint::Joint;
use crate::learning::Convergence;
use crate::noise::Noise;
use crate::notes::Note;
use crate::precision::CellPrecision;
use crate::rules::Rules;
use crate::strength::Strength;
use crate::study::Analysis;
use crate::table::{Cell, Figures};
use crate::table_one::TableOne;

#[derive(Serialize)]
#[serde(rename_all = "kebab-case")]
struct Layout<'a> {
    title: &'a str,
    question: &'a str,
    rules: Rules,
    #[serde(skip_serializing_if = "Option::is_none")]
    strength: Option<&'a Strength>,
    #[serde(skip_serializing_if = "Option::is_none")]
    joint: Option<&'a Joint>,
    #[serde(skip_serializing_if = "Option::is_none")]
    noise: Option<&'a Noise>,
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    notes: &'a [Note],
    #[serde(flatten)]
    found: Results<'a>,
    #[serde(skip_serializing_if = "Option::is_none")]
    inference: Option<&'a Inference>,
    #[serde(skip_serializing_if = "Option::is_none")]
    table_one: Option<&'a TableOne>,
    #[serde(skip_serializing_if = "Option::is_none")]
    convergence: Option<Convergence>,
    attrition: &'a Attrition,
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    analyses: &'a [Analysis],
}

#[derive(Serialize)]
#[serde(untagged)]
enum Results<'a> {
    Plain(&'a Found),
    NoisyTable {
        groups: &'a [String],
        cells: Vec<NoisyCell<'a>>,
        unnamed: &'a [usize],
        #[serde(skip_serializing_if = "Option::is_none")]
        nobody: Option<u64>,
    },
}

struct NoisyCell<'a>(&'a Cell, Option<&'a CellPrecision>);

/// The fields of two objects in one.
#[derive(Serialize)]
struct Merged<A, B> {
    #[serde(flatten)]
    figures: A,
    #[serde(flatten)]
    precision: Option<B>,
}

impl Serialize for Answer {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let found = match &self.found {
            Found::Table(table) if table.cells.len() == self.precision.len() => {
                let cells = table.cells.iter().zip(&self.precision);
                Results::NoisyTable {
                    groups: &table.groups,
                    cells: cells
                        .map(|(cell, precision)| NoisyCell(cell, precision.as_ref()))
                        .collect(),
                    unnamed: &table.unnamed,
                    nobody: (table.nobody > 0).then_some(table.nobody),
                }
            }
            found => Results::Plain(found),
        };
        let layout = Layout {
            title: &self.title,
            question: &self.question,
            rules: self.rules,
            strength: self.strength.as_ref(),
            joint: self.joint.as_ref(),
            noise: self.noise.as_ref(),
            notes: &self.notes,
            found,
            inference: self.inference.as_ref(),
            table_one: self.table_one.as_ref(),
            convergence: self.convergence,
            attrition: &self.attrition,
            analyses: &self.analyses,
        };
        layout.serialize(serializer)
    }
}

impl Serialize for NoisyCell<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let NoisyCell(Cell { by, figures: Figures::Shown(shown) }, Some(precision)) = self else {
            return self.0.serialize(serializer);
        };
        let measures = BTreeMap::from_iter(shown.measures.iter().map(|(column, figures)| {
            (column, Merged { figures, precision: precision.measures.get(column) })
        }));
        let mut map = serializer.serialize_map(None)?;
        map.serialize_entry("by", by)?;
        map.serialize_entry("patients", &shown.patients)?;
        map.serialize_entry("patients-interval", &precision.patients_interval)?;
        map.serialize_entry("records", &shown.records)?;
        map.serialize_entry("records-noise-sd", &precision.records_noise_sd)?;
        if !measures.is_empty() {
            map.serialize_entry("measures", &measures)?;
        }
        if !shown.quantiles.is_empty() {
            map.serialize_entry("quantiles", &shown.quantiles)?;
        }
        map.end()
    }
}
