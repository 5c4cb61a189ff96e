//! Says what is in the data, and drafts a plan.

use std::collections::BTreeMap;
use std::sync::atomic::AtomicBool;

use medveil_deid_core::detect::{Options, Thoroughness, draft_extract_plan};
use medveil_deid_core::plan::ReleaseModel;
use medveil_run as dataset;
use serde::Deserialize;
use serde_json::{Value, json};

use super::schema::declared;
use super::{Reading, Run};
use crate::fault::Fault;
use crate::inputs::Inputs;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Scan {
    full: bool,
    schema: Option<String>,
    reading: Reading,
}

impl Run for Scan {
    fn run(&self, inputs: &Inputs, cancelled: &AtomicBool) -> Result<Value, Fault> {
        let thoroughness = if self.full { Thoroughness::Full } else { Thoroughness::Sample };
        let options = Options { thoroughness, ..Options::default() };
        let (declared, job) = (declared(self.schema.as_deref())?, self.reading.job(cancelled)?);
        let extract = dataset::scan_extract(inputs.paths(), &declared, options, &job)?;
        let plan =
            draft_extract_plan(&extract.tables(), ReleaseModel::Controlled, &BTreeMap::new());
        let joins = extract.joins.iter().map(|join| {
            json!({
                "file": join.file, "column": join.column, "parent": join.parent,
                "rows": join.rows, "orphans": join.orphans, "is_estimate": join.is_estimate,
            })
        });
        let files = &extract.files;
        let kinds: BTreeMap<&str, Value> = files
            .iter()
            .flat_map(|file| &file.columns)
            .filter_map(|column| column.kind)
            .map(|kind| (kind.name(), json!({ "title": kind.title().en, "class": kind.class() })))
            .collect();
        let unreadable = extract.inputs.unreadable.iter();
        let unreadable: Vec<_> =
            unreadable.map(|loss| (&loss.file, loss.cause.to_string())).collect();
        Ok(json!({
            "files": files, "kinds": kinds, "plan": plan, "unreadable": unreadable,
            "schema": extract.schema.to_toml(), "joins": joins.collect::<Vec<_>>(),
        }))
    }
}
