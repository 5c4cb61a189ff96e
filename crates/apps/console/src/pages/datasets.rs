//! The catalogue of datasets, and the page of each.

use std::collections::BTreeSet;

use axum::{Router, extract::Path, response::Response, routing::get};
use maud::{Html, html};
use medveil_ledger::{
    DatasetId, ObjectRef,
    answer_rules::AnswerPlan,
    state::{contract::Contract, dataset::Dataset},
    view::Stage,
};
use medveil_protocol::{
    CatalogueEntry, Description, Empty, List, ListedContract, Record, UnmappedShare, build,
};

use super::{catalogue, citation::Citation, freezes, ledger::evidence, provenance, variables};
use crate::{
    Console,
    names::Names,
    parts,
    signing::unreadable,
    visit::{Fault, Look, Visit, part},
    words,
};

pub(super) fn routes() -> Router<Console> {
    Router::new().route("/datasets", get(datasets)).route("/datasets/{id}", get(dataset))
}

/// Links to datasets, with their hospitals.
pub(super) async fn links(
    visit: &Visit,
    names: &Names,
    ids: &BTreeSet<DatasetId>,
) -> Result<Html, Fault> {
    /// The number of datasets whose names are looked up.
    const MOST: usize = 50;
    let mut found = Vec::new();
    for id in ids.iter().take(MOST) {
        found.extend(visit.allowed::<Record<Dataset>>(format!("datasets/{id}")).await?);
    }
    let rest = ids.len().saturating_sub(MOST);
    Ok(html! {
        ul {
            @for dataset in &found {
                li {
                    (parts::link("dataset", &dataset.id))
                    " · " (names.link(dataset.value.organisation))
                }
            }
            @if rest > 0 { li { (rest) " " (visit.say("more", "个未列出")) } }
        }
    })
}

pub(super) async fn open_contracts(visit: &Visit) -> Result<Vec<Record<Contract>>, Fault> {
    let is_active = |contract: &ListedContract| contract.extra.stage == Some(Stage::Active);
    let active = visit.all("contracts", is_active).await?.into_iter();
    Ok(active.map(|contract| contract.with(Empty::default())).collect())
}

async fn datasets(visit: Visit) -> Result<Response, Fault> {
    const PAGE: usize = 50;
    let given = |name: &'static str| Some((name, visit.parameter(name)?));
    let filters = Vec::from_iter(["q", "organisation", "year"].into_iter().filter_map(given));
    let described = catalogue::filter(&visit, &filters).await?;
    let is_member = described.is_some();
    let mut entries = match described {
        Some(entries) => entries,
        None => undescribed(&visit).await?,
    };
    if let Some(cursor) = visit.parameter("cursor") {
        let older = older_than(&visit, cursor).await?;
        entries.retain(|entry| older.contains(&entry.dataset.to_string()));
    }
    let (contracts, names) = (open_contracts(&visit).await?, Names::ask(&visit).await?);
    let covering = |id: DatasetId| {
        Vec::from_iter(contracts.iter().filter(|it| it.value.terms.datasets.contains(&id)))
    };
    entries.sort_by_cached_key(|it| (covering(it.dataset).is_empty(), it.organisation, it.label));
    let start: usize = visit.parameter("start").and_then(|it| it.parse().ok()).unwrap_or(0);
    let (look, title) = (&*visit, visit.say("Datasets", "数据集"));
    Ok(visit.page(title).body(html! {
        h1 { (title) }
        (search_form(&visit, &names))
        @if !is_member { (sign_in_note(look)) }
        p .note role="status" { (look.say("Datasets found: ", "检索结果：")) (entries.len()) }
        @if entries.is_empty() && !filters.is_empty() {
            p .empty { (look.say(
                "Try fewer words, or remove a filter. To protect patients, the catalogue does not \
                 list codes that fewer than about 25 of them have.",
                "请减少关键词或筛选条件；多个词用空格分隔。\
                 为保护患者，目录不收录不足约 25 人的编码。"
            )) }
        }
        @for entry in entries.iter().skip(start).take(PAGE) {
            (result(look, &names, entry, &covering(entry.dataset)))
        }
        @if entries.len().saturating_sub(start) > PAGE {
            p .pages { a rel="next" href={
                "?" @for (name, value) in filters.iter().copied().chain(given("cursor")) {
                    (name) "=" (part(value)) "&"
                }
                "start=" (start + PAGE)
            } { (look.say("Next page", "下一页")) } }
        }
        @if visit.viewer.has("steward") {
            p .note {
                (look.say("To publish a dataset, open the desk: ", "登记数据集请使用工作台："))
                code { "medveil desk --open" }
            }
        }
    }))
}

/// The ids of the datasets that follow a cursor of the API's list.
async fn older_than(visit: &Visit, cursor: &str) -> Result<BTreeSet<String>, Fault> {
    let owner = visit.parameter("organisation").map(|id| format!("&organisation={}", part(id)));
    let (owner, mut ids) = (owner.unwrap_or_default(), BTreeSet::new());
    let mut next = Some(cursor.to_owned());
    while let Some(cursor) = next {
        let path = format!("datasets?limit=500{owner}&cursor={}", part(&cursor));
        let list = visit.get::<List<Record<Dataset>>>(path).await?;
        ids.extend(list.items.into_iter().map(|dataset| dataset.id));
        next = list.next;
    }
    Ok(ids)
}

/// The matching datasets as the public sees them, without descriptions.
async fn undescribed(visit: &Visit) -> Result<Vec<CatalogueEntry>, Fault> {
    let (owner, words) = (visit.parameter("organisation"), visit.parameter("q").unwrap_or(""));
    let is_wanted =
        |it: &Record<Dataset>| owner.is_none_or(|owner| owner == it.value.organisation.as_str());
    let entry = |Record { id, value, .. }: Record<Dataset>| {
        let entry = build!(CatalogueEntry {
            dataset: id.parse().ok()?,
            organisation: value.organisation,
            label: value.label,
            records: value.fingerprint.count,
            description: None,
            unavailable: false,
            unmapped: Vec::new()
        });
        entry.search(words, None)
    };
    Ok(visit.all("datasets", is_wanted).await?.into_iter().filter_map(entry).collect())
}

fn sign_in_note(look: &Look) -> Html {
    html! {
        p .notice { (look.say(
            "Sign in as a member to see descriptions and variables.",
            "成员机构登录后可查看数据集说明和变量。"
        )) }
    }
}

fn search_form(visit: &Visit, names: &Names) -> Html {
    html! {
        form .filters {
            label {
                (visit.say("Disease, test, code or variable", "疾病、检验项目、编码或变量"))
                input type="search" name="q" maxlength="200" value=[visit.parameter("q")];
            }
            label {
                (visit.say("Owner", "提供方"))
                select name="organisation" {
                    option value="" { (visit.say("All", "全部")) }
                    @for (id, name) in names.all() {
                        option value=(id) selected[visit.parameter("organisation") == Some(id)] {
                            (name)
                        }
                    }
                }
            }
            label {
                (visit.say("Year covered", "覆盖年份"))
                input type="number" name="year" min="1800" max="2199"
                    value=[visit.parameter("year")];
            }
            button { (visit.say("Find datasets", "查找数据集")) }
        }
    }
}

fn result(
    look: &Look,
    names: &Names,
    entry: &CatalogueEntry,
    contracts: &[&Record<Contract>],
) -> Html {
    let (described, comma) = (entry.description.as_ref(), look.say(", ", "、"));
    let purposes = contracts.iter().flat_map(|contract| contract.value.terms.purposes.iter());
    let purposes = BTreeSet::from_iter(purposes.map(|it| words::purpose(look, it.name())));
    let title = described.map_or(entry.label.as_str(), |it| it.title_in(look.language));
    html! {
        section .panel.found {
            h2 { a href={ "/datasets/" (entry.dataset) } { bdi { (title) } } }
            p .note {
                (names.link(entry.organisation)) " · "
                @if let Some(patients) = described.and_then(|found| patients(look, found)) {
                    (patients) (look.say(" patients", " 名患者")) " · "
                }
                (parts::number(entry.records)) " "
                (parts::noun(look, entry.records, "record", "records", "条记录"))
                @if let Some(period) = described.and_then(Description::years) { " · " (period) }
                @if entry.unavailable { " · " (parts::text(catalogue::title(look, entry))) }
            }
            @if let Some(described) = described {
                @let text = described.text_in(look.language);
                p .name { bdi { (format!("{text:.240}")) @if text.chars().count() > 240 { "…" } } }
                @if !described.variables.is_empty() {
                    p .name {
                        (look.say("Matching variables:", "匹配的变量："))
                        @for variable in &described.variables { " " code { (variable.name) } }
                    }
                    (matching_values(look, described))
                }
            }
            p .note {
                @if purposes.is_empty() { (look.say("Not open for applications", "暂未开放申请")) }
                @else {
                    (look.say("Available for: ", "可用于：")) (Vec::from_iter(purposes).join(comma))
                }
            }
        }
    }
}

/// The codes, terms and tests that a search has found, each once.
fn matching_values(look: &Look, description: &Description) -> Html {
    let profiles = description.variables.iter().flat_map(|variable| &variable.profile);
    let mut seen = BTreeSet::new();
    let values = profiles.flat_map(|profile| &profile.values);
    html! {
        @for value in values.filter(|value| seen.insert(&value.value)).take(5) {
            p .name {
                strong { bdi { (value.value) } } " "
                bdi { (value.name_in(look.language).unwrap_or_default()) } " · "
                (look.say("about ", "约 ")) (parts::number(value.patients))
                (look.say(" patients", " 名患者"))
            }
        }
    }
}

/// The protected number of patients, if the description has a profile.
fn patients(look: &Look, description: &Description) -> Option<String> {
    Some(match description.profile.as_ref()?.patients {
        Some(count) => format!("{}{}", look.say("about ", "约 "), parts::number(count)),
        None => look.say("about 25 or fewer", "至多约 25").to_owned(),
    })
}

/// What a level of sensitivity means, after GB/T 39725-2020.
fn sensitivity(look: &Look, level: &str) -> &'static str {
    match level {
        "1" => look.say("of 5: may be made public", "共 5 级：可公开"),
        "2" => look.say("of 5: identifies nobody", "共 5 级：不能识别个人"),
        "3" => look.say("of 5: patients might be recognised", "共 5 级：可能识别患者"),
        "4" => look.say("of 5: the source identifies patients", "共 5 级：原始数据可识别患者"),
        _ => look.say("of 5: especially sensitive diseases", "共 5 级：涉及特殊病种"),
    }
}

async fn dataset(visit: Visit, Path(id): Path<String>) -> Result<Response, Fault> {
    let found = visit.get::<Record<Dataset>>(format!("datasets/{}", part(&id))).await?;
    let id: DatasetId = id.parse().map_err(|_| unreadable(&visit))?;
    let (mut contracts, names, entry, oversight) = futures::try_join!(
        open_contracts(&visit),
        Names::ask(&visit),
        visit.allowed::<CatalogueEntry>(format!("catalogue/{id}")),
        freezes::actions(&visit, ObjectRef::dataset(id)),
    )?;
    contracts.retain(|contract| contract.value.terms.datasets.contains(&id));
    let described = entry.as_ref().and_then(|entry| entry.description.as_ref());
    let (look, value, print) = (&*visit, &found.value, &found.value.fingerprint);
    let title = described.map_or(value.label.as_str(), |it| it.title_in(look.language));
    // Others cannot read the events, and would see a dataset that nobody has used.
    let supervises = ["steward", "regulator", "operator"].iter().any(|it| visit.viewer.has(it));
    let picture = if supervises || visit.viewer.trusted {
        Some(provenance::picture(&visit, &names, &found.id, title).await?)
    } else {
        None
    };
    let member = visit.session().await?.and_then(|it| it.organisation);
    let is_owner = member.is_some_and(|it| it.as_str() == value.organisation.as_str());
    let may_manage = visit.viewer.trusted || (supervises && is_owner);
    let citation = Citation {
        authors: vec![names.of(value.organisation.as_str())],
        title: title.to_owned(),
        version: Some(found.version),
        time_ms: found.time_ms,
        object: format!("dataset/{id}"),
    };
    let citation = citation.section(&visit).await?;
    let period =
        described.and_then(Description::years).map_or("–".to_owned(), |it| it.to_string());
    let patients = described.and_then(|found| patients(look, found)).unwrap_or("–".to_owned());
    let variables = described.map_or(&[][..], |found| &found.variables);
    let variables = variables::section(&visit, variables, &contracts).await?;
    let fact = |en, zh, value: Html| (look.say(en, zh).to_owned(), value);
    Ok(visit.page(title).script("research.js").body(html! {
        p .kicker { (names.link(value.organisation)) " · " bdi { (value.label) } }
        h1 { bdi { (title) } }
        @match (&entry, described) {
            (_, Some(it)) => p .lead.authored { bdi { (it.text_in(look.language)) } },
            (Some(entry), None) => p .note { (parts::text(catalogue::title(look, entry))) },
            (None, _) => (sign_in_note(look)),
        }
        (oversight)
        (parts::figures([
            (
                look.say("Patients", "患者数"), patients,
                html! { (look.say("before consents apply", "未考虑授权情况")) }
            ),
            (
                look.say("Records", "记录数"), parts::number(print.count),
                html! { (look.say("updated ", "更新于 ")) (parts::day(found.time_ms)) }
            ),
            (look.say("Period", "时间范围"), period, html! {}),
            (
                look.say("Sensitivity", "敏感等级"), print.level.to_string(),
                html! { (sensitivity(look, &print.level.to_string())) }
            ),
        ]))
        (unmapped(look, entry.as_ref().map_or(&[], |entry| &entry.unmapped)))
        h2 { (look.say("Access", "获取方式")) }
        (offers(look, &names, &contracts))
        @if may_manage {
            p { a .button.quiet href="/contracts/new" { (look.say("New contract", "新建合同")) } }
        }
        (variables)
        @if may_manage { (class_correction(look, value.label.as_str())) }
        @if let Some(picture) = picture { h2 { (look.say("Data flow", "数据去向")) } (picture) }
        (citation)
        details {
            summary { (look.say("Fingerprint", "数据指纹")) }
            (parts::facts([
                fact("Merkle root", "默克尔根", html! { code { (print.root) } }),
                fact("Schema digest", "表结构摘要", parts::id(&print.schema.to_string())),
            ]))
        }
        (evidence(look, &format!("/api/v1/datasets/{id}")))
    }))
}

/// The unmapped shares of a dataset in the common model.
fn unmapped(look: &Look, shares: &[UnmappedShare]) -> Html {
    html! {
        @if !shares.is_empty() {
            h2 { (look.say("Common model", "通用数据模型")) }
            p { (look.say(
                "This dataset is in OMOP CDM 5.4. A query cannot match rows that are unmapped or \
                 left out.",
                "该数据集采用 OMOP CDM 5.4。查询无法匹配未映射或未纳入的记录。"
            )) }
            ul { @for share in shares { li { (look.say(&share.en, &share.zh)) } } }
        }
    }
}

/// Classes are part of the fingerprint, which only the node that holds the data can compute.
fn class_correction(look: &Look, label: &str) -> Html {
    html! {
        details {
            summary { (look.say("Correct the data classes", "更正数据类别")) }
            p { (look.say(
                "Classes are set on the node that holds the data. Send these steps to its \
                 operator. Earlier releases do not change.",
                "数据类别在存放数据的节点上设置，请将以下步骤发给运维人员。已有的发布包不受影响。"
            )) }
            ol {
                li {
                    (look.say("List the current classes: ", "查看现有类别："))
                    code {
                        "medveil dataset classes " (label) " --dir "
                        (look.say("NODE_FOLDER", "节点目录"))
                    }
                }
                li {
                    (look.say("In that folder, add corrections to ", "将更正写入该目录下的 "))
                    code { "plans/classes/" (label) ".toml" }
                    (look.say(
                        ". The node then registers a new version. For example:",
                        "，节点会自动登记新版本。例如："
                    ))
                    pre .said { "[\"visits.csv\"]\nstage = [\"pathology\"]" }
                }
                li {
                    (look.say("Update the catalogue: ", "更新数据目录："))
                    code { "medveil dataset describe" }
                }
            }
        }
    }
}

/// Open contracts, each with the link to its form.
pub(super) fn offers(look: &Look, names: &Names, contracts: &[Record<Contract>]) -> Html {
    html! {
        @if contracts.is_empty() {
            p .empty { (look.say("No contract is open for applications.", "暂无开放申请的合同。")) }
        }
        @for Record { id, value, .. } in contracts {
            section .panel {
                h3 { (parts::link("contract", id)) }
                p { (super::contracts::purpose_and_recipients(look, names, &value.terms)) }
                a .button href={ "/contracts/" (part(id)) "/apply" } {
                    @match AnswerPlan::parse(value.terms.plan) {
                        Some(_) => (look.say("New query", "新建统计查询")),
                        None => (look.say("Apply for data", "申请数据")),
                    }
                }
            }
        }
    }
}
