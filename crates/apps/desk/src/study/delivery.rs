//! Shows how a delivery differs from the one before it.

use axum::response::Response;
use maud::{Html, html};
use medveil_deid_core::{delivery::DeliveryCounts, receipt::Receipt};
use medveil_report::{knowledge, percentage};
use medveil_run::{Delivery, StudyHistory, trial_delivery};
use medveil_web::Look;
use medveil_words::Text;

use crate::{
    backend::{Deid, TRIAL_CHOICES},
    files::attachment,
    outcome, parts,
};

/// What a run would record, beside the study's last delivery.
pub(crate) struct Differences {
    pub(crate) next: Delivery,
    last: Delivery,
    /// The columns that are emptied until somebody confirms them.
    withheld: Vec<String>,
}

impl Differences {
    /// `None` for a study's first delivery.
    pub(crate) fn read(deid: &Deid, receipt: &Receipt) -> Option<Self> {
        let history = StudyHistory::read(&deid.key, &deid.study).ok()??;
        let next = trial_delivery(&deid.key, &deid.path(TRIAL_CHOICES))?;
        // Another run on the same export takes the place of the latest delivery.
        let last = history.deliveries.into_iter().rfind(|made| made.number < next.number)?;
        let schema = receipt.schema().unwrap_or_default();
        let mut withheld = Vec::new();
        for table in schema.tables() {
            let open = table.columns.iter().filter(|it| it.remove && !it.is_confirmed());
            withheld.extend(open.map(|column| table.qualify(&column.name)));
        }
        Some(Self { next, last, withheld })
    }

    pub(crate) fn render(&self, look: &Look) -> Html {
        let Self { next, last, withheld } = self;
        let figure = |count: &'static Count| {
            (look.text(&count.title), count.shown(next), html! { (look.text(&count.remark)) })
        };
        let columns = |names: &[String]| match names {
            [] => html! { (look.say("None", "无")) },
            _ => html! { strong .wrong { bdi { (names.join(look.say(", ", "、"))) } } },
        };
        let facts = [
            (look.say("Columns that newly leave", "新增发布的列"), columns(&next.added_columns)),
            (
                look.say("Columns that no longer leave", "不再发布的列"),
                columns(&next.removed_columns),
            ),
            (look.say("Columns withheld until confirmed", "确认前暂不发布的列"), columns(withheld)),
            (look.say("Risk last time", "上次的风险"), risk(look, last)),
            (look.say("Risk now", "本次的风险"), risk(look, next)),
        ];
        html! { section .panel {
            h2 { (look.say("Since the last delivery", "与上次交付相比")) " " small { (last.time) } }
            @if next.counts.is_some() { (parts::figures(COUNTS.iter().map(figure))) }
            (parts::facts(facts.map(|(name, value)| (name.to_owned(), value))))
            @if let Some(absent @ 1..) = next.counts.map(|counts| counts.absent) {
                p .note {
                    (look.say(
                        "Earlier patients whom this export lacks, and the recipient keeps: ",
                        "不在本次导出中、接收方继续保留的患者："
                    ))
                    strong { (parts::number(absent)) }
                }
            }
            @if next.counts.as_ref().is_some_and(|counts| counts.gone > 0) {
                p .note { (look.say(
                    "Patients who are gone still count towards k, so a group can now be smaller.",
                    "已退出的患者仍计入 k，因此本次交付中个别组的人数可能少于 k。"
                )) }
            }
        } }
    }
}

pub(super) fn risk(look: &Look, delivery: &Delivery) -> Html {
    match delivery.risk.zip(delivery.knows) {
        Some((share, knows)) => html! {
            @if delivery.draft { (look.say("Draft: up to ", "草稿：至多 ")) }
            (format!("{} % ", percentage(share, 1)))
            small { (outcome::assumption(look, knowledge(knows))) }
        },
        None => html! { (look.say("not measured", "未评估")) },
    }
}

/// The link to the pseudonyms that the recipient must delete, if there are any.
pub(crate) fn deletion_link(look: &Look, delivery: &Delivery, url: &str) -> Html {
    html! { @if !delivery.deletions.is_empty() {
        a .button.quiet href=(url) {
            (look.say("Deletion list", "删除清单")) " (" (delivery.deletions.len()) ")"
        }
    } }
}

pub(crate) fn deletion_list(delivery: &Delivery) -> Response {
    attachment(&format!("deletions-{}.csv", delivery.number), delivery.deletion_list())
}

/// One of a delivery's numbers of patients.
pub(super) struct Count {
    pub(super) title: Text,
    remark: Text,
    value: fn(&DeliveryCounts) -> u64,
}

impl Count {
    pub(super) fn shown(&self, delivery: &Delivery) -> String {
        delivery.counts.as_ref().map(self.value).map_or_else(|| "–".to_owned(), parts::number)
    }
}

pub(super) const COUNTS: &[Count] = &[
    Count {
        title: Text::new("Patients", "患者"),
        remark: Text::new("in this delivery", "本次交付的人数"),
        value: |counts| counts.patients,
    },
    Count {
        title: Text::new("Added", "新增"),
        remark: Text::new("new to the recipient", "接收方此前没有"),
        value: |counts| counts.added,
    },
    Count {
        title: Text::new("Waiting", "暂缓"),
        remark: Text::new("too few to form a group yet", "人数不足一组，留待以后"),
        value: |counts| counts.waiting,
    },
    Count {
        title: Text::new("Gone", "退出"),
        remark: Text::new("the recipient must delete them", "接收方须删除其数据"),
        value: |counts| counts.gone,
    },
    Count {
        title: Text::new("Corrected", "有更正"),
        remark: Text::new("keep their first demographics", "人口学信息沿用首次的取值"),
        value: |counts| counts.corrected,
    },
];
