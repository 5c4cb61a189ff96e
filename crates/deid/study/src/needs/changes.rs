//! Compares a study's needs with those of its earlier deliveries.
//!
//! Variables may come and go. But the recipient keeps what was delivered, so another precision or
//! calendar would not join it, and the two together would tell more than either.

use std::collections::BTreeSet;

use medveil_deid_core::criteria::{Criteria, Part};
use medveil_deid_core::needs::{Needs, Precision};
use medveil_deid_core::plan::Plan;
use medveil_errors::{Message, message, phrase};
use medveil_intake::request::Request;
use medveil_recoding::register::FrozenLabels;

use crate::succession::earlier::read_receipt;

/// Why a run's needs cannot follow the `remembered` ones, or else those of `--earlier`.
pub(crate) fn obstacle(remembered: &str, request: &Request<'_>) -> Option<Message> {
    // To verify a receipt delivers nothing, and the study may have moved on since.
    if request.study.record_place().is_none() && request.settled.is_empty() {
        return None;
    }
    if !remembered.is_empty() {
        return difference(remembered, request);
    }
    let receipts = request.earlier.iter().filter_map(|folder| read_receipt(folder));
    let own = receipts.filter(|receipt| receipt.study == request.study.id());
    let plans = own.flat_map(|receipt| receipt.plan());
    difference(&plans.fold(String::new(), |all, plan| remember(&all, &plan)), request)
}

fn difference(remembered: &str, request: &Request<'_>) -> Option<Message> {
    let plan = request.plan;
    let (before, now) = (Needs::from_toml(remembered).unwrap_or_default(), plan.needs());
    if before.is_list() && plan.stated_needs().is_none() {
        return Some(message!(
            "needs.changed",
            "earlier deliveries followed a list of variables, and this one would release all; give \
             the list again (on the command line, with --needs)",
            "此前的交付均按变量清单发布，本次却会发布全部变量；请再次提供清单（命令行中用 --needs）"
        ));
    }
    if before.calendar() != now.calendar() {
        let (old, new) = (before.calendar().name(), now.calendar().name());
        return Some(now.origin().locate("calendar", changed(&phrase!(
            "earlier deliveries have `calendar = {old}`, and dates by `{new}` would not fit them",
            "此前的交付为 `calendar = {old}`，按 `{new}` 发布的日期与其不一致"
        ))));
    }
    if let Some(obstacle) = changed_selection(&before, &now, plan.relies_on_shift(request.study)) {
        return Some(obstacle);
    }
    changed_precision(&before, &now)
}

fn changed_selection(before: &Needs, now: &Needs, has_secret_shifts: bool) -> Option<Message> {
    if let Some(list) = before.criteria().lists.difference(&now.criteria().lists).next() {
        let key = list.key();
        return Some(message!(
            "needs.changed",
            "earlier deliveries followed `{key}`, and this one would release the patients whom \
             that list has kept out; name it in the study file again, even if it is empty by now",
            "此前的交付使用了 `{key}`，本次却会发布被该名单排除的患者；\
             请在研究文件中再次指定该名单（即使名单已为空）"
        ));
    }
    if let Some(key) = changed_criterion(before.criteria(), now.criteria()) {
        let cause = phrase!(
            "earlier deliveries were selected by another `{key}`, and the patients or rows that \
             differ would tell the recipient their hidden values",
            "此前的交付按另一个 `{key}` 筛选；两次相差的患者或记录会暴露其被隐藏的取值"
        );
        return Some(now.origin().locate(&key, changed(&cause)));
    }

    // A new row's true date lies between the two ends, which the recipient knows.
    let (old, new) = before.criteria().period.zip(now.criteria().period)?;
    let cause = phrase!(
        "earlier deliveries end on another day, and the rows after it would reveal the date \
         shifts, which this plan keeps secret",
        "此前交付的时间段终点不同；新增的记录会暴露本方案须保密的日期平移量"
    );
    (has_secret_shifts && new.to != old.to).then(|| now.origin().locate("period", changed(&cause)))
}

fn changed_precision(before: &Needs, now: &Needs) -> Option<Message> {
    let (name, old, new) = changed_variables(before, now).next()?;
    let (shown, old, new) = (name.escape_debug().to_string(), old.to_string(), new.to_string());
    let cause = phrase!(
        "earlier deliveries have `{shown} = {old}`, and a patient's values cannot change to \
         `{new}`",
        "此前的交付为 `{shown} = {old}`，患者已交付的取值不能改为 `{new}`"
    );
    Some(now.locate(name, changed(&cause)))
}

/// A variable that another study has among its `labels`, with another precision than is needed.
pub(crate) fn other_label(remembered: &str, labels: &FrozenLabels, now: &Needs) -> Option<String> {
    let before = Needs::from_toml(remembered).unwrap_or_default();
    let (name, ..) =
        changed_variables(&before, now).find(|(name, ..)| labels.has_variable(name))?;
    Some(name.escape_debug().to_string())
}

/// Each variable whose precision differs, with the old and the new one.
fn changed_variables<'a>(
    before: &'a Needs,
    now: &'a Needs,
) -> impl Iterator<Item = (&'a str, &'a Precision, &'a Precision)> {
    before.listed().chain(now.listed()).filter_map(|(name, _)| {
        let (old, new) = (precision(before, name)?, precision(now, name)?);
        // `exact` changes no value. The run only tests it.
        let is_same = old == new
            || [old, new].iter().all(|own| matches!(own, Precision::Default | Precision::Exact));
        (!is_same).then_some((name, old, new))
    })
}

/// The key that selects otherwise than before. A period may end later, and tables may come and go
/// unless they decide about patients.
fn changed_criterion(before: &Criteria, now: &Criteria) -> Option<String> {
    let periods = before.period.zip(now.period);
    if periods.is_some_and(|(old, new)| old.from != new.from || new.to < old.to) {
        return Some("period".to_owned());
    }
    if before.analysis_set != now.analysis_set {
        return Some("analysis-set".to_owned());
    }
    let mut tables = before.release.keys().chain(now.release.keys());
    let changed = tables.find(|name| match (before.release.get(*name), now.release.get(*name)) {
        (Some(old), Some(new)) => {
            (filters(old), &old.date, old.required) != (filters(new), &new.date, new.required)
        }
        // Without its part, a table that still leaves would bring all of its rows.
        (Some(old), None) => old.required || old.filters_rows(),
        (None, new) => new.is_some_and(|new| new.required),
    });
    changed.map(|name| format!("release.{name}"))
}

/// The order of a column's values does not matter.
fn filters(part: &Part) -> BTreeSet<(&String, &String)> {
    let columns = part.filters.iter();
    columns.flat_map(|(column, values)| values.iter().map(move |value| (column, value))).collect()
}

/// What to remember after this delivery. A variable keeps its precision while it is off the list.
pub(crate) fn remember(remembered: &str, plan: &Plan) -> String {
    let before = Needs::from_toml(remembered).unwrap_or_default();
    let mut all = plan.stated_needs().cloned().unwrap_or_default();
    for (name, precision) in before.listed() {
        if !all.names(name) {
            all = all.with(name, precision.clone());
        }
    }
    all.to_string()
}

/// `None` if the variable does not leave.
fn precision<'a>(needs: &'a Needs, name: &str) -> Option<&'a Precision> {
    let listed = needs.listed().find(|(own, _)| *own == name).map(|(_, precision)| precision);
    listed.or((!needs.is_list()).then_some(&Precision::Default))
}

fn changed(cause: &Message) -> Message {
    message!(
        "needs.changed",
        "{cause}; keep the earlier need, begin a new study once the recipient has deleted this \
         one, or analyse the data at the hospital",
        "{cause}；可沿用原来的要求，待接收方删除本研究的数据后另建研究，\
         或在医院内分析数据"
    )
}
