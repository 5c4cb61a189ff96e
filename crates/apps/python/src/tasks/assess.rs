//! Measures the risk of a table as it stands.

use std::sync::atomic::AtomicBool;

use medveil_deid_core::plan::ReleaseModel;
use medveil_deid_core::risk::Population;
use medveil_run as dataset;
use medveil_table::Attributes;
use serde::Deserialize;
use serde_json::{Value, json};

use super::{Reading, Run};
use crate::fault::Fault;
use crate::inputs::Inputs;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Assess {
    quasi_identifiers: Vec<String>,
    sensitive: Vec<String>,
    subject: Option<String>,
    release_model: ReleaseModel,
    population: Option<u64>,
    reading: Reading,
}

impl Run for Assess {
    fn run(&self, inputs: &Inputs, cancelled: &AtomicBool) -> Result<Value, Fault> {
        let attributes = Attributes {
            quasi_identifiers: &self.quasi_identifiers,
            sensitive: &self.sensitive,
            subject: self.subject.as_deref(),
        };
        let measured =
            dataset::measure(inputs.only()?, &attributes, &self.reading.job(cancelled)?)?;
        let measured = match self.population {
            Some(persons) => measured.in_population(Population::Size(persons))?,
            None => measured,
        };
        let model = self.release_model;
        Ok(json!({ "figures": measured.figures(model), "lines": measured.lines(model, false) }))
    }
}
