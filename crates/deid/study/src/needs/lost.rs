//! Judges each listed need, and each clinical variable, by the final account of the release.

use medveil_deid_core::account::{Difference, Holder, Variable};
use medveil_deid_core::kind::{Class, Kind};
use medveil_deid_core::needs::{Conflict, Fit, NamedItem, Needs, Precision, Remedy, unmet};
use medveil_deid_core::receipt::FileReceipt;
use medveil_deid_core::search::SearchedColumn;
use medveil_errors::{Message, message, phrase};
use medveil_intake::request::Request;
use medveil_report::{FileReport, percentage_up};
use medveil_schema::variables::Place;
use medveil_schema::{Column, Schema, ValueType};

use crate::succession::Succession;

/// What a release has made of its variables.
pub struct Delivery<'a> {
    pub request: Request<'a>,
    pub model: &'a Schema,
    pub variables: &'a [Variable],
    pub reports: &'a [FileReport],
    pub receipts: &'a [FileReceipt],
    pub succession: &'a Succession,
    pub is_draft: bool,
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
    /// It gives back a hidden age or birth.
    Hint,
    /// Dates are truncated, or stays are recoded.
    Intervals,
    Unreadable,
    PartialDate,
    Rule,
}

impl Delivery<'_> {
    /// The needs that no column serves, and the clinical variables that are destroyed.
    pub fn conflicts(&self) -> Vec<Conflict> {
        let needs = self.request.plan.needs();
        let lost = needs.listed().filter_map(|(name, need)| self.lost_need(&needs, name, need));
        lost.chain(self.destroyed(&needs)).collect()
    }

    fn lost_need(&self, needs: &Needs, name: &str, need: &Precision) -> Option<Conflict> {
        let named = self.variables.iter().filter(|variable| self.is_named(variable, name));
        let named = named
            .filter(|variable| !needs.may_lose(&variable.source, &variable.name, variable.kind));
        let loss =
            named.filter_map(|variable| self.loss(variable, need)).min_by_key(Loss::percent)?;
        let need = if matches!(loss.cause, Cause::Intervals) { &Precision::Exact } else { need };
        if loss.percent() <= need.tolerated_loss() as u64 {
            return None;
        }

        let cause = unmet(&name.escape_debug().to_string(), &loss.explain());
        let remedies = vec![Remedy::Omit(name.to_owned())];
        Some(Conflict { variable: name.to_owned(), cause: needs.locate(name, cause), remedies })
    }

    /// A recoding may give up clinical content only if the study accepts that. A draft shows what
    /// it would cost, a node's committee has seen it, and a later delivery carries deletions.
    fn destroyed(&self, needs: &Needs) -> Vec<Conflict> {
        if self.is_draft || self.request.is_registered() || self.succession.earlier_deliveries() > 0
        {
            return Vec::new();
        }
        let mut all: Vec<Conflict> = Vec::new();
        for variable in self.variables.iter().filter(|variable| self.is_at_stake(needs, variable)) {
            let name = match (variable.holder, variable.kind) {
                (Holder::Table, _) => variable.name.as_str(),
                (_, Some(kind)) => kind.name(),
                (_, None) => continue,
            };
            let is_accepted = needs.may_lose(&variable.source, name, variable.kind);
            if is_accepted || all.iter().any(|known| known.variable == name) {
                continue;
            }
            let Some(loss) = self.destruction(variable) else { continue };

            // Once it is needed, demographics give way first.
            let is_column = self.column(variable).is_some_and(|column| column.place.is_none());
            let need = Remedy::Precision(name.to_owned(), Precision::Default);
            let need = (is_column && matches!(loss.cause, Cause::Hint)).then_some(need);
            let (shown, loss) = (name.escape_debug().to_string(), loss.explain());
            all.push(Conflict {
                variable: name.to_owned(),
                cause: message!(
                    "needs.unmet",
                    "`{shown}` is study content, but {loss}",
                    "`{shown}` 属于研究内容，但{loss}"
                ),
                remedies: need.into_iter().chain([Remedy::Optional(name.to_owned())]).collect(),
            });
        }
        all
    }

    /// Whether a variable is clinical content that leaves, and that no name of the list judges.
    fn is_at_stake(&self, needs: &Needs, variable: &Variable) -> bool {
        let entry = needs.entry(&variable.source, &variable.name, variable.kind);
        if entry.is_some_and(|(name, _)| !name.ends_with(".*")) {
            return false;
        }
        let column = self.column(variable);

        // One item among many is at stake only for a study that has asked for their column.
        if let Some(place) = column.and_then(|column| column.place.as_ref()) {
            let is_asked = |host: &String| needs.entry(&variable.source, host, None).is_some();
            return matches!(place, Place::Item { .. })
                && variable.need.is_none()
                && place.hosts().iter().take(1).any(is_asked);
        }
        let is_clinical = match variable.kind {
            None => {
                column.is_some_and(|column| !column.is_demographic() && !column.groups_patients())
            }
            Some(Kind::Amount | Kind::Department) => false,
            Some(kind) => {
                kind == Kind::EventDate || matches!(kind.class(), Class::Sensitive | Class::Other)
            }
        };
        is_clinical && variable.is_wanted && variable.holder != Holder::Patients
    }

    /// `None` unless a recoding takes most of the variable's values or information.
    fn destruction(&self, variable: &Variable) -> Option<Loss> {
        let all = variable.entry.all;
        let coarseness = match variable.holder {
            Holder::Table => self.recoding(variable)?.loss,
            _ if self.request.plan.recodes_all_visits() => 0.0,
            _ => return None,
        };
        // A recoded stay moves most dates a little, which destroys none.
        let coarseness = if variable.kind == Some(Kind::EventDate) { 0.0 } else { coarseness };
        let (due, missing) = (all.values() - all.withheld, all.missing() - all.withheld);
        let lost = missing.max((coarseness * due as f64) as u64);
        (2 * lost > due).then(|| Loss { lost, due, cause: self.cause_of_risk(variable) })
    }

    fn cause_of_risk(&self, variable: &Variable) -> Cause {
        let is_hint =
            self.column(variable).is_some_and(|column| column.is_derived() && !column.is_date());
        if is_hint { Cause::Hint } else { Cause::Risk }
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
            return Some(Loss { lost: 1, due: 1, cause: self.cause_of_risk(variable) });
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
            && !self.succession.is_borrowing()
            && (variable.holder == Holder::Patients
                || is_recoded && column.is_some_and(Column::is_demographic));
        let extract = self.request.study.extract();
        let is_truncated = extract.is_some_and(|extract| extract.index().period().is_some());
        let breaks_intervals = variable.kind == Some(Kind::EventDate)
            && plan.needs().calendar().keeps_intervals()
            && (is_truncated || variable.difference == Difference::Coarser && is_recoded);
        let hidden = match need {
            _ if is_judged => 0,
            _ if breaks_intervals && variable.difference == Difference::Coarser => {
                all.values() - all.withheld - unreadable
            }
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
            _ if breaks_intervals => Cause::Intervals,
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
        self.recoding(variable).is_some()
    }

    fn recoding(&self, variable: &Variable) -> Option<&SearchedColumn> {
        let own = self.receipts.iter().filter(|file| file.path == variable.source);
        let mut searched = own.flat_map(|file| &file.search).flat_map(|search| &search.columns);
        searched.find(|own| own.column == variable.name && own.level > 0)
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
                 TABLE.COLUMN=keep`",
                "该列可能识别个人，且尚无人答复；可用 `medveil review 输入 --schema 源数据字典 \
                 --by 姓名 --set 表.列=keep` 答复"
            ),
            Cause::Risk => phrase!("to keep the plan's limit of risk", "须满足方案的风险上限"),
            Cause::Hint => phrase!(
                "because they hint at the age that the plan hides",
                "由这些值可推知方案所隐藏的年龄"
            ),
            Cause::Intervals => phrase!(
                "for exact intervals, because the plan truncates dates and changes stays",
                "方案会截断日期并改动住院天数，时间间隔不再精确"
            ),
            Cause::Unreadable => phrase!(
                "because their rule cannot read them; correct the export",
                "规则无法识别这些值；请更正导出数据"
            ),
            Cause::PartialDate => phrase!(
                "because only whole dates can follow this calendar; export year, month and day",
                "只有完整日期才能按当前的 `calendar` 处理；请导出完整的年月日"
            ),
            Cause::Rule => phrase!(
                "because the plan empties them, or their rows have a withheld item",
                "方案会清空这些值，或其所在行含有不予发布的项目"
            ),
        };
        phrase!(
            "{percent} % of its values would be lost {cause}",
            "其 {percent}% 的值将无法提供，原因是{cause}"
        )
    }
}
