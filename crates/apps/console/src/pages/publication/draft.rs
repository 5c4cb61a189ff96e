//! The first step of a contract: its title, template and datasets.

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::response::Response;
use futures::{StreamExt as _, stream};
use maud::{Html, html};
use medveil_deid_core::plan::Plan;
use medveil_ledger::{
    Action, ChainId, ContractId, DatasetId, Digest, OrganisationId, Slug,
    action::{ContractPublish, ContractPublishWithPolicy},
    answer_rules::AnswerPlan,
    state::{
        contract::Contract,
        dataset,
        hosting::{HOSTING_RULES, Hosting},
        parameters::Parameters,
    },
    template::Template,
    terms::Terms,
};
use medveil_protocol::{ContractTitle, Record, build, document::Content as _};

use super::defaults::Fixed;
use crate::{
    actor::{self, Actor},
    fields::{Checked, Field},
    names::Names,
    pages::{catalogue, hosting},
    titles,
    visit::{Fault, Look, Visit},
};

const MAX_DATASETS: usize = 32;

/// The choices that are made before the terms.
pub(super) struct Draft {
    pub(super) chain: ChainId,
    pub(super) publisher: OrganisationId,
    pub(super) label: Slug,
    pub(super) template: Template,
    /// Whether recipients get statistics instead of records.
    pub(super) is_for_queries: bool,
    /// Whether they submit scripts instead, and the host's staff once the ledger has them.
    pub(super) is_hosted: bool,
    pub(super) hosting: Option<Hosting>,
    pub(super) datasets: Vec<Dataset>,
    pub(super) now_ms: u64,
    /// The edition of the ledger's rules.
    pub(super) rules: u64,
    /// The contract that is being amended, its title, and its plan if a node has it.
    pub(super) before: Option<Contract>,
    pub(super) title_before: String,
    pub(super) plan_before: Option<Arc<Plan>>,
}

#[derive(Clone, Copy)]
pub(super) struct Dataset {
    pub(super) id: DatasetId,
    pub(super) owner: OrganisationId,
}

impl Draft {
    /// Reads the first step; `None` if a field is invalid.
    pub(super) async fn read(
        visit: &Visit,
        actor: &Actor,
        checked: &mut Checked<'_>,
    ) -> Result<Option<Self>, Fault> {
        let (look, form, publisher) = (&**visit, checked.form, actor.organisation);
        let template = Template::ALL.iter().copied().find(|one| one.name() == form.get("template"));
        let template = checked.need("template", template, look.say("Choose one.", "请选择。"));
        let label = read_label(look, checked);
        let mut datasets = datasets(visit).await?;
        datasets.retain(|dataset| form.all("dataset").any(|id| id == dataset.id.to_string()));
        if datasets.len() > MAX_DATASETS || datasets.iter().all(|one| one.owner != publisher) {
            let wrong = look.say(
                "Choose up to 32 datasets, including one of your own.",
                "最多选择 32 个数据集，其中须有本机构的数据集。",
            );
            checked.refuse("dataset", wrong);
        }
        let Some((template, label)) = template.zip(label) else { return Ok(None) };

        let (chain, tip) = visit.tip().await?;
        let path = format!("contracts/{}", ContractId::derive(chain, publisher, label));
        let before = visit.find::<Record<Contract>>(&path).await?.map(|found| found.value);
        if before.is_some() && form.get("label").is_empty() {
            let wrong = look.say(
                "You already have a contract of this name. Choose another, or amend that one.",
                "已有同名合同。请换一个名称，或修订原合同。",
            );
            checked.refuse("title", wrong);
        }
        let is_for_queries = match form.get("delivers") {
            "" => match &before {
                Some(old) => AnswerPlan::parse(old.terms.plan).is_some(),
                None => template.gives_statistics(),
            },
            delivers => delivers == "answers",
        };
        let hosting = hosting::find(visit, ContractId::derive(chain, publisher, label)).await?;
        let title = visit.get::<ContractTitle>(format!("{path}/title")).await.unwrap_or_default();
        let plan_before = match before.as_ref().filter(|_| !is_for_queries) {
            Some(before) => {
                let id = ContractId::derive(chain, publisher, label);
                catalogue::plan(visit, id, &before.terms).await.ok().flatten()
            }
            None => None,
        };
        let rules = visit.allowed::<Record<Parameters>>("parameters/current").await?;
        if checked.is_wrong() {
            return Ok(None);
        }

        let draft = Self {
            chain,
            publisher,
            label,
            template,
            is_for_queries,
            is_hosted: form.all("delivers").next().map_or(hosting.is_some(), |it| it == "hosted"),
            hosting,
            datasets,
            now_ms: tip.time_ms,
            rules: rules.map_or(1, |found| found.value.rules),
            before,
            title_before: title.title,
            plan_before,
        };
        let Some(wrong) = draft.conflict(look) else { return Ok(Some(draft)) };
        checked.refuse("delivers", wrong);
        Ok(None)
    }

    /// Why recipients cannot get what was chosen.
    fn conflict(&self, look: &Look) -> Option<&'static str> {
        let is_for_care =
            matches!(self.template, Template::TeleConsultation | Template::ReferralExchange);
        let reason = match (self.is_hosted, self.hosting.is_some()) {
            _ if is_for_care && (self.is_for_queries || self.is_hosted) => {
                look.say("This template shares one patient's record.", "此模板仅用于个人病历。")
            }
            (false, true) => {
                look.say("This name belongs to a hosted contract.", "该名称已用于托管合同。")
            }
            (true, false) if self.before.is_some() => {
                look.say("Only a new contract can be hosted.", "只有新合同才能设为托管。")
            }
            (true, _) if self.rules < HOSTING_RULES => look.say(
                "The members must first adopt ledger rules 5.",
                "须先经成员表决启用第 5 版账本规则。",
            ),
            (true, _) if !Fixed::of(self).allows(|_| ()) => {
                look.say("This template does not allow exact data.", "此模板不允许使用精确数据。")
            }
            _ => return None,
        };
        Some(reason)
    }

    pub(super) fn id(&self) -> ContractId {
        ContractId::derive(self.chain, self.publisher, self.label)
    }

    pub(super) fn revision(&self) -> u64 {
        self.before.as_ref().map_or(0, |before| before.revision) + 1
    }

    pub(super) fn owners(&self) -> BTreeSet<OrganisationId> {
        self.datasets.iter().map(|dataset| dataset.owner).collect()
    }

    /// The action that publishes these terms.
    pub(super) fn action(&self, terms: Terms, policy: &str) -> Action {
        let (label, revision) = (self.label, self.revision());
        if policy.is_empty() {
            return ContractPublish { label, revision, terms }.into();
        }
        ContractPublishWithPolicy { label, revision, terms, policy: policy.to_owned() }.into()
    }

    /// Carries these choices through the next form.
    pub(super) fn hidden(&self) -> Html {
        let delivers = match (self.is_for_queries, self.is_hosted) {
            (true, _) => "answers",
            (_, true) => "hosted",
            _ => "records",
        };
        html! {
            input type="hidden" name="template" value=(self.template.name());
            input type="hidden" name="label" value=(self.label);
            input type="hidden" name="delivers" value=(delivers);
            @for dataset in &self.datasets {
                input type="hidden" name="dataset" value=(dataset.id);
            }
        }
    }
}

/// Validates the form's title.
pub(super) fn read_title(look: &Look, checked: &mut Checked<'_>) -> Option<ContractTitle> {
    let title = build!(ContractTitle { title: checked.form.get("title").to_owned() });
    let wrong = look.say("Enter one line of up to 300 characters.", "请输入名称，不超过 300 字。");
    checked.need("title", title.validate().is_ok().then_some(title), wrong)
}

fn read_label(look: &Look, checked: &mut Checked<'_>) -> Option<Slug> {
    let form = checked.form;
    if form.get("label").is_empty() && form.has("title") {
        return read_title(look, checked).map(|found| label_for(&found.title));
    }
    let wrong = look.say(
        "Use up to 32 lowercase letters, digits and hyphens.",
        "只能使用小写字母、数字和连字符，最多 32 位。",
    );
    checked.need("label", Slug::new(form.get("label")).ok(), wrong)
}

/// A label for the ledger: the title's Latin words, and a hash unless they are the whole title.
fn label_for(title: &str) -> Slug {
    let lower = title.to_ascii_lowercase();
    Slug::new(&lower.replace(' ', "-")).unwrap_or_else(|_| {
        let words = lower.split(|letter: char| !letter.is_ascii_alphanumeric());
        let stem = Vec::from_iter(words.filter(|word| !word.is_empty())).join("-");
        let stem = if stem.is_empty() { "contract" } else { &stem[..stem.len().min(25)] };
        let hash = Digest::of("medveil/contract-label/1", &[title.as_bytes()]).to_string();
        Slug::new(&format!("{}-{hash:.6}", stem.trim_end_matches('-')))
            .expect("at most 32 letters, digits and inner hyphens")
    })
}

async fn datasets(visit: &Visit) -> Result<Vec<Dataset>, Fault> {
    let list = visit.all::<Record<dataset::Dataset>>("datasets", |_| true).await?;
    let read = |item: &Record<dataset::Dataset>| {
        Some(Dataset { id: item.id.parse().ok()?, owner: item.value.organisation })
    };
    Ok(list.iter().filter_map(read).collect())
}

pub(super) async fn page(
    visit: &Visit,
    names: &Names,
    actor: Option<&Actor>,
    checked: &Checked<'_>,
) -> Result<Response, Fault> {
    let titled = stream::iter(datasets(visit).await?).map(|dataset| async move {
        (dataset, titles::of(visit, &format!("dataset/{}", dataset.id)).await)
    });
    let datasets: Vec<_> = titled.buffered(8).collect().await;
    let (look, status) = (&**visit, if checked.is_wrong() { 422 } else { 200 });
    let title = look.say("New contract", "新建合同");
    Ok(visit.page(title).status(status).body(html! {
        h1 { (title) }
        p .lead { (look.say(
            "The template fills in the terms. You can adjust them in the next step.",
            "模板会自动填好条款，您可在下一步调整。"
        )) }
        @if actor.is_none_or(|actor| !actor.is_signed_in) { (actor::choice(look, names, actor)) }
        @if let Some(actor) = actor {
            form .panel data-draft {
                (checked.summary(look))
                (actor.field())
                (kind_fields(look, actor, checked))
                (dataset_fields(look, names, actor, &datasets, checked))
                details open[!actor.is_signed_in || checked.has_fault(&["label"])] {
                    summary { (look.say("Identifier for the command line", "命令行标识")) }
                    (checked.text(&Field {
                        name: "label",
                        label: look.say("Identifier", "标识"),
                        about: look.say("For example, diabetes-2026.", "例如 diabetes-2026。"),
                        ..Field::default()
                    }))
                }
                p .next { button { (look.say("Continue", "下一步")) } }
            }
        }
    }))
}

pub(super) fn title_field(look: &Look, checked: &Checked<'_>, default: &str) -> Html {
    let about = look.say(
        "Public. To give both a Chinese and an English name, separate them with |.",
        "公开显示。如同时填写中英文名称，请用 | 分隔。",
    );
    let label = look.say("Contract name", "合同名称");
    checked.text(&Field { name: "title", label, about, default, ..Field::default() })
}

fn kind_fields(look: &Look, actor: &Actor, checked: &Checked<'_>) -> Html {
    let field = |name, en, zh| Field { name, label: look.say(en, zh), ..Field::default() };
    let templates = Template::ALL.iter().map(|one| (one.name().into(), template_name(look, *one)));
    let usual = look.say(
        "The usual: records, or only counts for public health",
        "按模板：明细数据；公共卫生报告仅提供计数",
    );
    let kinds = [
        (String::new(), usual.to_owned()),
        ("records".to_owned(), look.say("De-identified records", "去标识化的明细数据").to_owned()),
        ("answers".to_owned(), look.say("Statistics only", "仅统计结果").to_owned()),
        (
            "hosted".to_owned(),
            look.say("Results of their own scripts", "自编脚本的运行结果").to_owned(),
        ),
    ];
    html! {
        // A title is a document, which only a signed-in account can store.
        @if actor.is_signed_in { (title_field(look, checked, "")) }
        (checked.select(&field("template", "Template", "模板"), templates))
        (checked.select(&field("delivers", "Recipients get", "提供内容"), kinds))
    }
}

fn dataset_fields(
    look: &Look,
    names: &Names,
    actor: &Actor,
    datasets: &[(Dataset, String)],
    checked: &Checked<'_>,
) -> Html {
    let (own, others): (Vec<_>, Vec<_>) =
        datasets.iter().partition(|(dataset, _)| dataset.owner == actor.organisation);
    let first = own.iter().map(|(dataset, title)| (dataset.id.to_string(), title.clone()));
    let more = own.iter().chain(&others).map(|(dataset, title)| {
        let id = dataset.id.to_string();
        let is_chosen = checked.form.all("dataset").skip(1).any(|chosen| chosen == id);
        (id, format!("{title} · {}", names.of(dataset.owner.as_str())), is_chosen)
    });
    let field =
        Field { name: "dataset", label: look.say("Dataset", "数据集"), ..Field::default() };
    html! {
        (checked.select(&field, first))
        details open[checked.form.all("dataset").count() > 1] {
            summary { (look.say("Add more datasets", "添加更多数据集")) }
            (checked.checks("dataset", look.say(
                "Other hospitals must countersign",
                "其他医院的数据须经其会签"
            ), more))
        }
    }
}

pub(super) fn template_name(look: &Look, template: Template) -> String {
    let english = match template {
        Template::ClinicalResearch => "Clinical research",
        Template::DiabetesStudy => "Diabetes study",
        Template::TeleConsultation => "Remote consultation",
        Template::ReferralExchange => "Referral",
        Template::PublicHealthReport => "Public health reporting",
        Template::InsuranceLicence => "Insurance licence",
        Template::MultiCentreStudy => "Multi-centre study",
        Template::Custom => "Custom",
    };
    look.say(english, template.chinese()).to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn different_titles_in_any_script_get_different_labels() {
        assert_eq!(label_for("Diabetes 2026").as_str(), "diabetes-2026");
        let long = "word ".repeat(60);
        let titles = ["糖尿病 2026", "高血压 2026", "高血压", "--", "İ", &long, &long[5..]];
        assert_eq!(BTreeSet::from(titles.map(label_for)).len(), titles.len());
    }
}
