//! Explains a refusal, and works out what would help.

use medveil_anonymity::partition::{Domain, Requirement};
use medveil_deid_core::cell::same_header;
use medveil_deid_core::error::TableError;
use medveil_deid_core::plan::Privacy;
use medveil_treatment::names;
use medveil_words::Words;

use super::observe::{ColumnHeader, Observations};
use crate::problem::RecodingProblem;
use crate::solution::RecodingSolution;

/// A needed column must keep at least this percentage of its information.
const ENOUGH: u32 = 50;

/// The class sizes of the release models below `public`.
const RELEASE_MODELS: [(usize, &str, &str); 2] =
    [(5, "a controlled release", "受控公开共享"), (3, "an enclave", "领地公开共享")];

/// Checks that every column that the plan names is in some table. Returns the refusals for needed
/// columns that the rules remove.
pub(super) fn check_names(
    privacy: &Privacy,
    tables: &[Observations],
) -> Result<Vec<Words>, TableError> {
    let headers = || tables.iter().flat_map(|table| &table.headers);
    let all: Vec<String> = headers().map(|header| header.name.clone()).collect();
    let mut refusals = Vec::new();
    if all.is_empty() {
        return Ok(refusals);
    }
    for name in privacy.quasi_identifiers.iter().chain(&privacy.sensitive) {
        names::find(&all, name)?;
    }
    for name in privacy.need() {
        let is_meant =
            |h: &&ColumnHeader| same_header(&h.name, name) || h.kind.as_deref() == Some(name);
        if !headers().any(|header| is_meant(&header)) {
            names::find(&all, name)?;
        }
        if !headers().filter(is_meant).all(|header| header.is_removed) {
            continue;
        }
        if headers().filter(is_meant).any(|header| header.is_open) {
            refusals.push(Words {
                en: format!(
                    "`{name}` is needed, but the column is open: it may identify, and nobody has \
                     answered for it; answer with `medveil review INPUT --schema DICTIONARY --by \
                     NAME --set TABLE.COLUMN=keep`"
                ),
                zh: format!(
                    "“{name}”是必需列，但该列可能识别个人，且尚无人答复；请用 `medveil review \
                     输入 --schema 源数据字典 --by 姓名 --set 表.列=keep` 答复"
                ),
            });
        } else {
            refusals.push(Words {
                en: format!(
                    "`{name}` is needed, but the plan's rules remove it because it can identify a \
                     patient; take it off the needed columns, or give it a rule of its own"
                ),
                zh: format!(
                    "“{name}”是必需列，但因可识别患者而被方案规则删除；\
                     请将其移出必需列，或为其单独设置规则"
                ),
            });
        }
    }
    Ok(refusals)
}

/// The refusal if all patients together do not meet the models.
pub(super) fn unsatisfiable(patients: usize, k: usize) -> Words {
    if patients < k {
        return Words {
            en: format!(
                "the plan hides each patient among {k}, and the input has only {patients}; add \
                 patients, or use a plan without a class size, such as hipaa-limited-data-set"
            ),
            zh: format!(
                "方案要求每个等价类至少 {k} 名患者，而输入仅有 {patients} 名；请增加患者，\
                 或改用不要求等价类大小的方案，如 hipaa-limited-data-set"
            ),
        };
    }
    Words {
        en: "the sensitive columns fail their models even with all patients in one class; weaken \
             the models, or remove those columns"
            .to_owned(),
        zh: "即使全部患者同属一个等价类，敏感列仍不满足模型；请放宽模型，或删除这些列".to_owned(),
    }
}

/// Whether enough is left of each column that is needed without a stated precision.
pub(super) fn are_met(
    problem: &RecodingProblem<'_>,
    solution: &RecodingSolution,
    given_up: Option<usize>,
) -> bool {
    let attributes = problem.attributes.iter().enumerate();
    attributes
        .filter(|(at, own)| own.is_needed && !own.is_strict() && Some(*at) != given_up)
        .all(|(at, _)| kept(problem, solution, at) >= ENOUGH)
}

/// A refusal for each needed column that is lost. Its figures come from recoding again.
pub(super) fn advice(
    problem: &RecodingProblem<'_>,
    requirement: &Requirement,
    solution: &RecodingSolution,
) -> Vec<Words> {
    // The measured risk may have enlarged the classes beyond the plan's k.
    let (k, least) = (requirement.k(), Requirement::class_size(&problem.settings.models));
    let needed = || (0..problem.attributes.len()).filter(|at| problem.attributes[*at].is_needed);
    let name = |at: usize| {
        let (table, column) = problem.attributes[at].columns[0];
        &problem.tables[table].columns[column].name
    };
    let refusal = |at: usize| {
        let (column, now) = (name(at), kept(problem, solution, at));
        if now >= ENOUGH || problem.attributes[at].is_strict() {
            return None;
        }
        let helps = |k: usize, given_up: Option<usize>| {
            let solution = problem.solve(&problem.requirement(k).ok()?, given_up)?;
            Some(kept(problem, &solution, at)).filter(|kept| *kept >= ENOUGH)
        };
        let mut en =
            format!("`{column}` is needed, but keeps {now} % of its information at k = {k}");
        let mut zh = format!("必需列“{column}”在 k = {k} 时仅保留 {now}% 的信息");
        let others = needed().filter(|other| *other != at);
        for (other, kept) in others.filter_map(|other| Some((name(other), helps(k, Some(other))?)))
        {
            en += &format!("; up to {kept} % if `{other}` is not needed");
            zh += &format!("；若不要求“{other}”，最多可保留 {kept}%");
        }
        let mut models = RELEASE_MODELS.into_iter().filter(|model| model.0 < least);
        if let Some((model, kept)) =
            models.find_map(|model| Some((model, helps((model.0 * k).div_ceil(least), None)?)))
        {
            en += &format!("; {kept} % in {} (k = {})", model.1, model.0);
            zh += &format!("；改为{}（k = {}）可保留 {kept}%", model.2, model.0);
        }
        // More patients of the same kind act like a smaller k.
        let mut smaller = [2, 4, 8].into_iter().map(|times| k / times).filter(|k| *k > 1);
        if let Some((smaller, kept)) = smaller.find_map(|k| Some((k, helps(k, None)?))) {
            let patients = problem.cohort.persons.len() * (k - 1) / (smaller - 1);
            en += &format!("; about {kept} % with {patients} patients");
            zh += &format!("；患者增至 {patients} 名时约可保留 {kept}%");
        }
        en += "; or take it off the needed columns";
        zh += "；也可将其移出必需列";
        Some(Words { en, zh })
    };
    needed().filter_map(refusal).collect()
}

/// The percentage of its information that an attribute keeps in the main value of each owner, or
/// in all entries of a list.
fn kept(problem: &RecodingProblem<'_>, solution: &RecodingSolution, at: usize) -> u32 {
    let (attribute, recoded) = (&problem.attributes[at], &solution.recoded[at]);
    let cohort = &problem.cohort;
    let owners = if attribute.of_patient { cohort.persons.len() } else { cohort.patients.len() };
    let counted = if problem.is_listed(attribute) { usize::MAX } else { 1 };
    let items = (0..owners as u32).flat_map(|owner| attribute.items_of(owner).take(counted));
    let filled = items.filter(|item| {
        let node = attribute.entries.nodes[*item];
        node != Domain::ABSENT && !attribute.scale.is_missing(node)
    });
    let loss: f64 = filled.clone().map(|item| recoded.labels[recoded.items[item] as usize].1).sum();
    (100.0 - 100.0 * loss / filled.count().max(1) as f64) as u32
}
