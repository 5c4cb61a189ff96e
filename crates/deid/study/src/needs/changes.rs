//! Compares a study's needs with those of its earlier deliveries.
//!
//! Variables may come and go. But the recipient keeps what was delivered, so another precision or
//! calendar would not join it, and the two together would tell more than either.

use medveil_deid_core::needs::{Needs, Precision};
use medveil_deid_core::plan::Plan;
use medveil_errors::{Message, message, phrase};
use medveil_intake::request::Request;

use crate::succession::earlier::read_receipt;

/// Why a run's needs cannot follow the `remembered` ones, or else those of `--earlier`.
pub(crate) fn obstacle(remembered: &str, request: &Request<'_>) -> Option<Message> {
    // To verify a receipt delivers nothing, and the study may have moved on since.
    if request.study.record_place().is_none() && request.settled.is_empty() {
        return None;
    }
    if !remembered.is_empty() {
        return difference(remembered, request.plan);
    }
    let receipts = request.earlier.iter().filter_map(|folder| read_receipt(folder));
    let plans = receipts.filter(|it| it.study == request.study.id()).flat_map(|it| it.plan());
    difference(&plans.fold(String::new(), |all, plan| remember(&all, &plan)), request.plan)
}

fn difference(remembered: &str, plan: &Plan) -> Option<Message> {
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
        return Some(changed(&phrase!(
            "earlier deliveries have `calendar = {old}`, and dates by `{new}` would not fit them",
            "此前的交付为 `calendar = {old}`，按 `{new}` 发布的日期与其不一致"
        )));
    }
    let mut names = before.listed().chain(now.listed()).map(|(name, _)| name);
    names.find_map(|name| {
        let (old, new) = (precision(&before, name)?, precision(&now, name)?);
        // `exact` changes no value. The run only tests it.
        let is_same = old == new
            || [old, new].iter().all(|it| matches!(it, Precision::Default | Precision::Exact));
        let (name, old, new) = (name.escape_debug().to_string(), old.to_string(), new.to_string());
        (!is_same).then(|| {
            changed(&phrase!(
                "earlier deliveries have `{name} = {old}`, and a patient's values cannot change to \
                 `{new}`",
                "此前的交付为 `{name} = {old}`，患者已交付的取值不能改为 `{new}`"
            ))
        })
    })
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
         one, or analyse the data at the hospital (`medveil enclave`)",
        "{cause}；可沿用原来的要求，待接收方删除本研究的数据后另建研究，\
         或在医院内分析数据（`medveil enclave`）"
    )
}
