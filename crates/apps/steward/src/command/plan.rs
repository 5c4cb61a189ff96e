//! `medveil plan`.

use std::path::Path;

use medveil_deid_core::action::{METHODS, Method, method};
use medveil_deid_core::codes::CodeTable;
use medveil_deid_core::plan::{Plan, builtin, microsoft, schema};
use medveil_deid_core::study::{MasterKey, Study};
use medveil_dicom as dicom;
use medveil_fhir::FhirExecutor;
use medveil_hl7 as hl7;
use serde_json::json;

use super::age_day;
use super::plan_file::load_plan;
use crate::args::{ImportFrom, PlanArgs, PlanCommand};
use crate::console::Console;
use crate::failure::Failure;

/// Lists, shows, checks and imports plans.
pub fn run(args: &PlanArgs, console: &Console) -> Result<(), Failure> {
    match &args.command {
        PlanCommand::List { json } => list(*json, console),
        PlanCommand::Show { name, json } => show(name, *json, console),
        PlanCommand::Check { file, json } => check(file, *json, console),
        PlanCommand::Import { from: ImportFrom::Microsoft, file } => import(file, console),
        PlanCommand::Schema => console.print(schema::schema_text().trim_end()),
        PlanCommand::Actions { name } => actions(name.as_deref(), console),
    }
}

fn list(json: bool, console: &Console) -> Result<(), Failure> {
    if json {
        let plans: Vec<_> = builtin::all()
            .map(|plan| {
                json!(
                    { "name": plan.name, "title": plan.title.en, "title_zh": plan.title.zh }
                )
            })
            .collect();
        return console.json(&json!({ "plans": plans }));
    }
    for plan in builtin::all() {
        console.print(format_args!(
            "{:24} {}",
            plan.name,
            console.text(plan.title.en, plan.title.zh)
        ))?;
    }
    Ok(())
}

fn show(name: &str, json: bool, console: &Console) -> Result<(), Failure> {
    let Some(text) = builtin::text(name) else {
        return Err(Failure::unusable(format!(
            "unknown built-in plan `{name}`; see `medveil plan list`"
        )));
    };
    if json {
        return console.json(&load_plan(name)?.to_json());
    }
    console.print(text.trim_end())
}

fn check(file: &Path, json: bool, console: &Console) -> Result<(), Failure> {
    let name = file.display().to_string();
    let plan = load_plan(&name)?;
    // Binding the rules checks FHIR paths, places of messages and images, and actions. The key does
    // not matter for that.
    let study = check_study(&plan).for_receipt();
    FhirExecutor::new(&plan, &study)
        .map_err(|error| Failure::unusable(format!("{name}: {error}")))?;
    hl7::Executor::new(&plan, &study, None)
        .map_err(|error| Failure::unusable(format!("{name}: {error}")))?;
    dicom::Executor::new(&plan, &study, 0)
        .map_err(|error| Failure::unusable(format!("{name}: {error}")))?;
    if let Some(model) = plan.population_model() {
        let said = console.text(
            "needs a table of the population, so `deid` refuses this plan",
            "需要总体的表，因此 `deid` 会拒绝此方案",
        );
        console.note(format_args!("`{model}` {said}"));
    }
    if let Some(place) = plan.stale(age_day()) {
        let said = console.text(
            "`as-of` is in an earlier year, so `deid` refuses this plan",
            "`as-of` 早于今年，因此 `deid` 会拒绝此方案",
        );
        console.note(format_args!("{place}: {said}"));
    }
    let digest = hex::encode(plan.digest());
    if json {
        return console.json(
            &json!({ "name": plan.head.name, "rules": plan.rules.len(), "plan_sha256": digest }),
        );
    }
    console.print(format_args!(
        "{} v{}: {}",
        plan.head.name,
        plan.head.version,
        console.count(plan.rules.len(), ["rule, valid", "rules, valid", "条规则，有效"])
    ))?;
    console.print(format_args!("sha256 {digest}"))
}

/// A study for binding a plan. Its keys and codes do not matter.
fn check_study(plan: &Plan) -> Study {
    let codes = CodeTable::new("", [0; 32], Box::new(|_| Ok(()))).expect("an empty table is one");
    Study::new(&MasterKey::from_bytes([0; 32]).with_codes(codes), "check", plan.head.suite, None)
}

fn import(file: &Path, console: &Console) -> Result<(), Failure> {
    let fail =
        |error: &dyn std::fmt::Display| Failure::unusable(format!("{}: {error}", file.display()));
    let text = super::text_file::read(file)?;
    let imported = microsoft::import(&text).map_err(|error| fail(&error))?;
    let plan = &imported.plan;
    let study = check_study(plan);
    FhirExecutor::new(plan, &study).map_err(|error| fail(&error))?;
    for note in &imported.notes {
        console.note(note);
    }
    console.print(imported.text.trim_end())
}

fn actions(name: Option<&str>, console: &Console) -> Result<(), Failure> {
    let chosen: Vec<&Method> = match name {
        Some(name) => {
            vec![method(name).ok_or_else(|| {
                Failure::unusable(format!("unknown action `{name}`; see `medveil plan actions`"))
            })?]
        }
        None => METHODS.to_vec(),
    };
    for method in &chosen {
        console.print(format_args!(
            "{:16} {}",
            method.name,
            console.text(method.summary.en, method.summary.zh)
        ))?;
        if name.is_some() {
            for parameter in method.parameters {
                let default = parameter.default.map(|d| format!(" [{d}]")).unwrap_or_default();
                let doc = console.text(parameter.doc.en, parameter.doc.zh);
                console.print(format_args!("  {}{default}: {doc}", parameter.name))?;
            }
            let guarantee = console.text(method.guarantee.en, method.guarantee.zh);
            console.print(format_args!("  {}: {guarantee}", console.text("guarantee", "保证")))?;
            console.print(format_args!(
                "  {}: {}",
                console.text("source", "出处"),
                method.citation
            ))?;
        }
    }
    Ok(())
}
