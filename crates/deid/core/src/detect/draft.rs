//! Drafts a first plan from findings. It has one rule for each column, with the evidence beside it,
//! for a person to read and change.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;

use medveil_detect::{ColumnFinding, Language};
use serde_json::Value;

use crate::action::{Cell, Secret, Site};
use crate::confirmation::{DRAFTED_PLAN, DRAFTED_RULE};
use crate::effect::{Change, Effect};
use crate::hierarchy;
use crate::kind::{Class, Kind};
use crate::plan::Plan;
use crate::prf::Suite;
use crate::recipient::ReleaseModel;
use crate::study::{MasterKey, Study};

/// Drafts a plan in TOML for the columns in each of `tables`. [`Plan::from_toml`] can read it.
///
/// Columns without a kind get no rule, and the plan drops anything without a rule.
/// Quasi-identifiers are listed only if there is one table, because a listed column must be in
/// every table of a run. With several tables, they are found by kind in each.
///
/// `values` has the distinct values of quasi-identifiers by column, as far as they are known. Their
/// hierarchies are drafted for the values that the drafted rule releases. Without the values, the
/// kind alone decides. The plan contains no value of the data, except for words in an order of
/// education.
pub fn draft_plan(
    tables: &[&[ColumnFinding]],
    release_model: ReleaseModel,
    values: &BTreeMap<String, Vec<String>>,
) -> String {
    let model = match release_model {
        ReleaseModel::Public => "public",
        ReleaseModel::Controlled => "controlled",
        ReleaseModel::Enclave => "enclave",
    };
    let mut out = format!(
        "# Drafted from a scan. Read each rule before use: detection is a heuristic.\n\
         # 由扫描结果生成的草稿；识别为启发式方法，使用前请逐条核对。\n\
         # These rules confirm no column: use `medveil review`. 这些规则不构成对列的确认。\n\n\
         [plan]\nname = \"{DRAFTED_PLAN}\"\nversion = 1\nrelease-model = \"{model}\"\n\
         # What no rule names is not released. 未列出的列不予发布。\nunmatched = \"drop\"\n\
         # A record's position can reveal its date. 记录的位置可能泄露日期。\norder = \"random\"\n"
    );
    let mut written = Vec::new();
    let mut quasi = Vec::new();
    let mut sensitive = Vec::new();
    let mut hierarchies = String::new();
    for finding in tables.iter().copied().flatten() {
        let name = finding.name.as_str();
        if written.contains(&name) {
            continue;
        }
        written.push(name);
        let Some(kind) = finding.kind else {
            let _ = write!(
                out,
                "\n# Column {}: nothing was recognised; dropped. 未能识别，不发布。\n",
                quote(name)
            );
            continue;
        };
        let action = action(kind, release_model);
        out.push('\n');
        explain(&mut out, finding, kind);
        let _ =
            write!(out, "[[rule]]\nmatch = {{ column = {} }}\naction = {action}\n", quote(name));
        let _ = writeln!(out, "source = \"{DRAFTED_RULE}\"");
        match kind.class() {
            Class::QuasiIdentifier if action != REDACT => {
                quasi.push(quote(name));
                let released = released(action, kind, values.get(name).map_or(&[], Vec::as_slice));
                let released: Vec<&str> = released.iter().map(String::as_str).collect();
                let drafted = hierarchy::draft(Some(kind), &released).to_json();
                let _ = writeln!(hierarchies, "{} = {}", quote(name), inline(&drafted));
            }
            Class::Sensitive if matches!(kind, Kind::Diagnosis | Kind::DiagnosisCode) => {
                sensitive.push(quote(name))
            }
            _ => {}
        }
    }
    if !quasi.is_empty() {
        // GB/T 42460-2023, Annex D: a class of k records limits the risk of each to 1/k.
        let k = match release_model {
            ReleaseModel::Public => 20,
            ReleaseModel::Controlled => 5,
            ReleaseModel::Enclave => 3,
        };
        out.push_str("\n[privacy]\n");
        if tables.len() == 1 {
            let (quasi, sensitive) = (quasi.join(", "), sensitive.join(", "));
            let _ = write!(out, "quasi-identifiers = [{quasi}]\nsensitive = [{sensitive}]\n");
        }
        let _ = write!(out, "models = [\"k={k}\"]\nsuppression = 0.05\nmetric = \"loss\"\n");
        let _ = write!(
            out,
            "\n# How what the rules release may be generalised further. \
             规则处理后的值可如何进一步泛化。\n[privacy.hierarchies]\n{hierarchies}"
        );
    }
    out
}

/// Like [`draft_plan`], for tables with their file names and the kinds of their schema. A name that
/// means different things gets one rule for each table, and study content is kept.
pub fn draft_extract_plan(
    tables: &[(&str, &[ColumnFinding])],
    release_model: ReleaseModel,
    values: &BTreeMap<String, Vec<String>>,
) -> String {
    let mut kinds: BTreeMap<&str, BTreeSet<Option<Kind>>> = BTreeMap::new();
    for finding in tables.iter().flat_map(|(_, findings)| *findings) {
        kinds.entry(&finding.name).or_default().insert(finding.kind);
    }
    let rules = |(file, findings): &(&str, &[ColumnFinding])| {
        let mut findings = findings.to_vec();
        findings.retain(|finding| finding.kind.is_some());
        for finding in findings.iter_mut().filter(|finding| kinds[&*finding.name].len() > 1) {
            finding.name = format!("{}.{}", medveil_schema::table_name(file), finding.name);
        }
        findings
    };
    let tables: Vec<Vec<ColumnFinding>> = tables.iter().map(rules).collect();
    let tables: Vec<&[ColumnFinding]> = tables.iter().map(Vec::as_slice).collect();
    let mut content =
        String::from("\n# Study content, judged by its values. 按取值判定的研究内容。\n");
    for (name, _) in kinds.iter().filter(|(_, kinds)| kinds.contains(&None)) {
        let _ = writeln!(content, "#   {}", quote(name));
    }
    content.push_str("[[rule]]\nmatch = { column = \"*\" }\n");
    content.push_str("action = { infer = { content = \"keep\" } }\n");
    let mut plan = draft_plan(&tables, release_model, values);
    plan.insert_str(plan.find("\n[privacy]\n").unwrap_or(plan.len()), &content);
    plan
}

fn explain(out: &mut String, finding: &ColumnFinding, kind: Kind) {
    let title = kind.title();
    let _ =
        writeln!(out, "# {} {} ({}), confidence {}", title.en, title.zh, kind, finding.confidence);
    for evidence in &finding.evidence {
        let _ = writeln!(
            out,
            "#   {} | {}",
            evidence.explain(Language::En),
            evidence.explain(Language::Zh)
        );
    }
    if !finding.also_contains.is_empty() {
        let kinds: Vec<_> = finding.also_contains.iter().map(|(kind, _)| kind.name()).collect();
        let _ = writeln!(out, "#   some values also contain: {}", kinds.join(", "));
    }
}

/// The first action that this build supports. The last choice is always supported.
fn action(kind: Kind, model: ReleaseModel) -> &'static str {
    choices(kind, model)
        .iter()
        .copied()
        .find(|action| Plan::from_toml(&plan_of(action)).is_ok())
        .unwrap_or(REDACT)
}

const REDACT: &str = "\"redact\"";

/// The actions of the built-in plans for this kind, the most useful first.
fn choices(kind: Kind, model: ReleaseModel) -> &'static [&'static str] {
    const PREFECTURE: &str = "{ generalize = { to = \"prefecture\" } }";
    const PROVINCE: &str = "{ generalize = { to = \"province\" } }";
    const KEEP: &str = "\"keep\"";
    const PSEUDONYMIZE: &str = "\"pseudonymize\"";
    let public = model == ReleaseModel::Public;
    match kind {
        Kind::CnResidentId
        | Kind::InsuranceNumber
        | Kind::PatientId
        | Kind::MedicalRecordNumber
        | Kind::InpatientNumber
        | Kind::VisitNumber
        | Kind::UniqueId => &[PSEUDONYMIZE, REDACT],
        Kind::BirthDate => &["{ generalize = { to = \"year\", top = 90 } }", REDACT],
        // A year long ago shows that a person is very old, whatever happened in it.
        Kind::EventDate if public => &["{ generalize = { to = \"year\", top = 90 } }", REDACT],
        Kind::EventDate => &["\"shift-date\"", REDACT],
        Kind::Age if model == ReleaseModel::Enclave => &["{ generalize = { top = 90 } }", REDACT],
        Kind::Age => &["{ generalize = { to = \"5\", top = 90 } }", REDACT],
        Kind::Geography | Kind::DivisionCode if public => &[PROVINCE, REDACT],
        Kind::Geography | Kind::DivisionCode => &[PREFECTURE, REDACT],
        Kind::Sex => &[KEEP],
        Kind::Ethnicity | Kind::Nationality | Kind::MaritalStatus | Kind::Education if !public => {
            &[KEEP]
        }
        Kind::Occupation if model == ReleaseModel::Enclave => &[KEEP],
        Kind::Diagnosis
        | Kind::DiagnosisCode
        | Kind::Procedure
        | Kind::Drug
        | Kind::LaboratoryValue
        | Kind::Department
        | Kind::Amount
        | Kind::Measure => &[KEEP],
        Kind::FreeText if model == ReleaseModel::Enclave => &["\"clean-text\"", REDACT],
        _ => &[REDACT],
    }
}

/// The values of a column after the drafted action, each once. Only `generalize` turns the values
/// of a quasi-identifier into new ones of the same kind. The other actions keep them, or shift
/// dates.
fn released(action: &str, kind: Kind, values: &[String]) -> Vec<String> {
    let coarsens = |plan: &Plan| plan.rules[0].action.method().change == Change::Coarser;
    let plan = Plan::from_toml(&plan_of(action)).ok().filter(coarsens);
    let study = Study::new(&MasterKey::from_bytes([0; 32]), "draft", Suite::International, None);
    let site = Site { study: &study, kind: Some(kind), label: "draft" };
    let transform = plan.and_then(|plan| plan.rules[0].action.prepare(&site).ok());
    let Some(transform) = transform else { return values.to_vec() };
    let noise = study.noise("draft");
    let record = noise.record(0, [0; 32]);
    let mut released: Vec<String> = Vec::with_capacity(values.len());
    let mut out = String::new();
    for value in values {
        if value.is_empty() {
            released.push(String::new());
            continue;
        }
        out.clear();
        let cell = Cell { value: Secret(value), subject: None, record: &record, occurrence: 0 };
        match transform.apply(&cell, &mut out) {
            Ok(Effect::Kept) => released.push(value.clone()),
            Ok(Effect::Replaced) => released.push(out.clone()),
            Ok(Effect::Removed | Effect::DropRecord) | Err(_) => {}
        }
    }
    released.sort_unstable();
    released.dedup();
    released
}

/// A plan with a single rule.
fn plan_of(action: &str) -> String {
    format!(
        "[plan]\nname = \"x\"\nversion = 1\nrelease-model = \"public\"\n[[rule]]\nmatch = {{ \
         column = \"x\" }}\naction = {action}\n"
    )
}

/// Writes a value as TOML on one line.
fn inline(value: &Value) -> String {
    match value {
        Value::String(text) => quote(text),
        Value::Array(items) => {
            let items: Vec<String> = items.iter().map(inline).collect();
            format!("[{}]", items.join(", "))
        }
        Value::Object(map) => {
            let entries: Vec<String> =
                map.iter().map(|(name, value)| format!("{name} = {}", inline(value))).collect();
            format!("{{ {} }}", entries.join(", "))
        }
        // Numbers and booleans are written as in JSON. A hierarchy has no null.
        other => other.to_string(),
    }
}

/// Writes a TOML basic string on one line.
fn quote(text: &str) -> String {
    let mut out = String::from("\"");
    for c in text.chars() {
        match c {
            '"' => out.push_str("\\\""),
            '\\' => out.push_str("\\\\"),
            c if c.is_control() => {
                let _ = write!(out, "\\u{:04X}", u32::from(c));
            }
            c => out.push(c),
        }
    }
    out.push('"');
    out
}
