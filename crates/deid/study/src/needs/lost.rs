//! Judges each listed need by the final account of the release.

use medveil_deid_core::account::{Holder, Variable};
use medveil_deid_core::needs::{Fit, NamedItem, Needs, Precision, UnmetNeed, unmet};
use medveil_deid_core::receipt::FileReceipt;
use medveil_errors::{Message, phrase};
use medveil_intake::request::Request;
use medveil_report::{FileReport, percentage_up};
use medveil_schema::{Column, Schema, ValueType};
use medveil_words::Words;

use crate::succession::Succession;

/// What a release has made of its variables.
pub struct Delivery<'a> {
    pub request: Request<'a>,
    pub model: &'a Schema,
    pub variables: &'a [Variable],
    pub reports: &'a [FileReport],
    pub receipts: &'a [FileReceipt],
    pub succession: &'a Succession,
}

/// How many of a variable's values are missing or too coarse.
struct Loss {
    lost: u64,
    due: u64,
    /// The main cause.
    cause: Cause,
}

#[derive(Clone, Copy)]
enum Cause {
    Open,
    Risk,
    Unreadable,
    PartialDate,
    Rule,
}

impl Delivery<'_> {
    /// A refusal for each need that no column serves.
    pub fn lost_needs(&self) -> Vec<Words> {
        let mut refusals = Vec::new();
        for (name, need) in self.request.plan.stated_needs().into_iter().flat_map(Needs::listed) {
            let named = self.variables.iter().filter(|variable| self.is_named(variable, name));
            let losses = named.filter_map(|variable| self.loss(variable, need));
            if let Some(loss) = losses.min_by_key(Loss::percent)
                && loss.percent() > need.tolerated_loss() as u64
            {
                let changes = vec![(name.into(), None)];
                let lost = UnmetNeed { name: name.into(), changes, waiting: None };
                self.request.study.unmet_needs().set(Some(lost));
                refusals.push(unmet(&name.escape_debug().to_string(), &loss.explain()).into());
            }
        }
        refusals
    }

    fn is_named(&self, variable: &Variable, name: &str) -> bool {
        let table = self.model.table(&variable.source);
        let holders = table.and_then(|table| Some(NamedItem::find(name, table)?.holders(table)));
        holders.iter().flatten().any(|column| column.name == variable.name)
            || Fit::of(name, &variable.source, &variable.name, variable.kind).is_some()
    }

    /// `None` if it has no values of its own.
    fn loss(&self, variable: &Variable, need: &Precision) -> Option<Loss> {
        let plan = self.request.plan;
        let report = self.reports.iter().find(|file| file.path == variable.source);
        let item =
            report.and_then(|file| file.items.iter().find(|item| item.place == variable.name));

        // The variables that are written in a column answer to their own needs.
        let host = item.and_then(|item| item.host.as_ref());
        let all = host.map_or(variable.entry.all, |host| host.own);
        if all.values() == 0 {
            return None;
        }
        if self.column(variable).is_some_and(|column| column.open) {
            return Some(Loss { lost: 1, due: 1, cause: Cause::Open });
        }
        if report.is_some_and(|file| file.is_emptied(&variable.name)) {
            return Some(Loss { lost: 1, due: 1, cause: Cause::Risk });
        }
        // A node empties unlisted items, which is no loss. A selection reads a few records without
        // the privacy models, and their losses say nothing about the others.
        if self.request.is_partial() && !(plan.privacy.is_some() && all.is_gone()) {
            return Some(Loss { lost: 0, due: 1, cause: Cause::Rule });
        }
        let unreadable = item.map_or(0, |item| item.counts.invalid).min(all.emptied);
        let column = self.column(variable);
        let is_recoded = self.is_recoded(variable);

        // Local recoding has judged its labels, by the patients of the whole study.
        let is_judged = plan.recodes_locally()
            && (variable.holder == Holder::Patients
                || is_recoded && column.is_some_and(Column::is_demographic));
        let hidden = match need {
            _ if is_judged => 0,
            Precision::Exact if is_recoded => {
                all.missing() - all.withheld - unreadable + all.changed
            }
            // Groups may leave values out on purpose.
            Precision::Groups(_) if !all.is_gone() => all.suppressed,
            _ => all.missing() - all.withheld - unreadable,
        };
        let withheld = if self.excuses_records() { 0 } else { all.withheld };
        let cause = match column.map(|column| column.value_type) {
            _ if unreadable > hidden + withheld => Cause::Unreadable,
            _ if is_recoded || withheld + all.suppressed > all.emptied => Cause::Risk,
            Some(
                ValueType::DatePart | ValueType::DayNumber | ValueType::Period | ValueType::Time,
            ) => Cause::PartialDate,
            _ => Cause::Rule,
        };

        // A small increment is judged with the patients whom the recipient already has.
        let delivered = if all.is_gone() { 0 } else { self.succession.delivered_patients() };
        let due = (all.values() - all.withheld + withheld).max(delivered).max(1);
        Some(Loss { lost: unreadable + hidden + withheld, due, cause })
    }

    /// Whether records stay behind because patients wait, or because a rule excludes them.
    fn excuses_records(&self) -> bool {
        let mut actions = self.request.plan.rules.iter().map(|rule| &rule.action);
        !self.succession.waiting().is_empty() || actions.any(|action| action.drops_records())
    }

    fn column(&self, variable: &Variable) -> Option<&Column> {
        let table = self.model.table(&variable.source)?;
        table.columns.iter().find(|column| column.name == variable.name)
    }

    fn is_recoded(&self, variable: &Variable) -> bool {
        let own = self.receipts.iter().filter(|file| file.path == variable.source);
        let mut searched = own.flat_map(|file| &file.search).flat_map(|search| &search.columns);
        searched.any(|own| own.column == variable.name && own.level > 0)
    }
}

impl Loss {
    fn percent(&self) -> u64 {
        (100 * self.lost).div_ceil(self.due)
    }

    fn explain(&self) -> Message {
        let percent = percentage_up(self.lost, self.due);
        let cause = match self.cause {
            Cause::Open => phrase!(
                "because the column is open: it may identify, and nobody has answered for it; \
                 answer with `medveil review INPUT --schema DICTIONARY --by NAME --set \
                 TABLE.COLUMN=keep`, take it off the list",
                "该列可能识别个人，且尚无人答复；可用 `medveil review 输入 --schema 源数据字典 \
                 --by 姓名 --set 表.列=keep` 答复，将其移出清单"
            ),
            Cause::Risk => phrase!(
                "to keep the plan's limit of risk; take it or another variable off the list, add \
                 patients",
                "须满足方案的风险上限；可将它或其他变量移出清单，增加患者"
            ),
            Cause::Unreadable => phrase!(
                "because their rule cannot read them; correct the export, take it off the list",
                "规则无法识别这些值；可更正导出数据，将其移出清单"
            ),
            Cause::PartialDate => phrase!(
                "because only whole dates can follow this calendar; export year, month and day, \
                 take it off the list",
                "只有完整日期才能按当前的 `calendar` 处理；可导出完整的年月日，将其移出清单"
            ),
            Cause::Rule => phrase!(
                "because the plan empties them, or their rows have a withheld item; check the \
                 column and its items with `medveil review`, take it off the list",
                "方案会清空这些值，或其所在行含有不予发布的项目；\
                 可用 `medveil review` 核对该列及其项目，将其移出清单"
            ),
        };
        phrase!(
            "{percent} % of its values would be lost {cause}",
            "其 {percent}% 的值将无法提供，原因是{cause}"
        )
    }
}
