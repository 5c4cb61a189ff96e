//! The most that a plan lets a study have, and the ways out if the study needs more.

use medveil_errors::{Message, message, phrase};
use medveil_schema::{Column, Table};
use serde::Deserialize;

use super::rules::width_in_days;
use super::{Calendar, Fit};
use crate::action::Action;
use crate::effect::Change;
use crate::kind::Kind;
use crate::plan::{Plan, Unmatched};
use crate::precision::{PlaceLevel, Precision};
use crate::recipient::ReleaseModel;

/// Why a column cannot serve a need. The later ones say more.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Obstacle {
    /// The precision is of another sort than the column.
    Unsuitable,
    RemovedByPlan,
    RemovedByDictionary,
    /// The plan gives at best the precision with this spelling.
    Coarser(String),
    /// Only the calendar sets the precision of an event's date.
    Calendar,
}

impl Obstacle {
    /// `None` if the plan's rules release the column at least so precisely.
    pub fn find(plan: &Plan, table: &Table, column: &Column, need: &Precision) -> Option<Obstacle> {
        if column.remove {
            return Some(Obstacle::RemovedByDictionary);
        }
        let column = table.date_with_part(column).map_or(column, |date| &table.columns[date]);
        let rule = plan.rule_for_entry(table, column);
        let action = rule.map(|rule| &*plan.rules[rule].action);
        let is_content = column.kind.is_none() && plan.content_rule(&column.name).is_some();
        let change = match action {
            Some(action) => action.method().change,
            None if is_content || plan.head.unmatched == Unmatched::Keep => Change::Kept,
            None => Change::Removed,
        };
        let is_derived = rule.is_some_and(|rule| plan.rules[rule].need().is_some());
        let follows_need = action.is_some_and(|action| action.parameters()["as-needed"] == true);
        match (need, column.kind) {
            (Precision::Exact | Precision::Level(_), _) if follows_need => None,
            _ if change == Change::Removed && column.key.is_none() => Some(Obstacle::RemovedByPlan),
            (Precision::Default, _) => None,
            (Precision::Exact, _) if change == Change::Kept => None,
            (_, Some(Kind::EventDate)) => Some(Obstacle::Calendar),
            (Precision::Groups(_) | Precision::Level(_), _) if is_derived => None,
            (Precision::Level(level), Some(kind)) if PLACES.contains(&kind) => {
                of_place(action.filter(|_| change != Change::Kept)?, *level)
            }
            (Precision::Groups(_), _) => Some(Obstacle::at_best(&Precision::Default)),
            (Precision::Level(_), _) => Some(Obstacle::Unsuitable),
            (Precision::Exact, _) if change == Change::Shifted => Some(Obstacle::Calendar),
            (_, Some(kind @ (Kind::Age | Kind::BirthDate))) => {
                of_width(action.map_or(Some(0), |it| width_in_days(it, kind)), column, need)
            }
            (Precision::Exact, _) => Some(Obstacle::at_best(&Precision::Default)),
            _ => Some(Obstacle::Unsuitable),
        }
    }

    /// The same for the formats without columns, which know their variables by kind.
    pub fn in_records(plan: &Plan, name: &str, need: &Precision) -> Vec<Option<Obstacle>> {
        let kinds = Kind::ALL.iter().filter(|kind| Fit::of(name, "", "", Some(**kind)).is_some());
        let obstacles = kinds.map(|kind| {
            let column = Column { kind: Some(*kind), ..Column::default() };
            Obstacle::find(plan, &Table::default(), &column, need)
        });
        obstacles.collect()
    }

    pub fn explain(&self, name: &str, need: &Precision) -> Message {
        let cause = match self {
            Obstacle::Unsuitable => phrase!(
                "that precision does not suit its kind; ask for `default`, correct the kind with \
                 `medveil review`",
                "该精度不适用于其种类；可改为 `default`，用 `medveil review` 更正种类"
            ),
            Obstacle::RemovedByPlan => phrase!(
                "the plan removes it; take it off the list, use a plan that releases it",
                "方案会将其删除；可将其移出清单，改用允许发布该变量的方案"
            ),
            Obstacle::RemovedByDictionary => phrase!(
                "the source dictionary withholds it; confirm that it may leave with `medveil \
                 review`, take it off the list",
                "源数据字典未允许其发布；可用 `medveil review` 确认发布，将其移出清单"
            ),
            Obstacle::Coarser(best) => phrase!(
                "this plan and source give less; ask for `{best}`, use a plan that gives more",
                "本方案和数据源达不到该精度；可改为 `{best}`，改用精度更高的方案"
            ),
            Obstacle::Calendar => phrase!(
                "all dates follow one calendar; ask for `default` and set `calendar`",
                "所有日期的精度由同一设置决定；可改为 `default` 并设置 `calendar`"
            ),
        };
        unmet(&format!("{} = {need}", name.escape_debug()), &cause)
    }

    fn at_best(precision: &Precision) -> Obstacle {
        Obstacle::Coarser(precision.to_string())
    }
}

impl Plan {
    /// The calendars that a study may ask of a plan without needs, the coarsest first.
    pub fn calendars(&self) -> Vec<Calendar> {
        Calendar::ALL.into_iter().filter(|calendar| allows(self, *calendar)).collect()
    }
}

/// Names a need and its `cause`, which ends in ways out. Analysis at the hospital is always one.
pub fn unmet(need: &str, cause: &Message) -> Message {
    message!(
        "needs.unmet",
        "the study needs `{need}`, but {cause}, or analyse the data at the hospital \
         (`medveil enclave`)",
        "研究需要 `{need}`，但{cause}，或在医院内分析数据（`medveil enclave`）"
    )
}

/// `plan` has no needs yet.
pub(super) fn check_calendar(plan: &Plan, calendar: Calendar) -> Result<(), Message> {
    let allowed = plan.calendars();
    let cause = match allowed.last().map(|best| best.name()) {
        _ if allowed.contains(&calendar) => return Ok(()),
        Some(best) => phrase!(
            "the plan does not release dates in that form; ask for `{best}`, use a plan such as \
             `research-cohort`",
            "方案不允许以该形式发布日期；可改为 `{best}`，改用 `research-cohort` 等方案"
        ),
        None => phrase!(
            "the plan makes dates coarser or removes them; leave `calendar` out, use a plan such \
             as `research-cohort`",
            "方案会泛化或删除日期；可去掉 `calendar`，改用 `research-cohort` 等方案"
        ),
    };
    Err(unmet(&format!("calendar = {calendar}"), &cause))
}

/// A shift may give way to true dates only where the risk is graded as if the recipient knew it.
fn allows(plan: &Plan, calendar: Calendar) -> bool {
    let Some(rule) = plan.rule_for_column("", Some(Kind::EventDate)) else { return false };
    let mut stated = plan.rules.iter().filter(|rule| rule.infers()).filter_map(|rule| {
        Calendar::deserialize(&rule.action.parameters()["finest-calendar"]).ok()
    });
    if stated.any(|finest| calendar > finest) {
        return false;
    }
    let action = &plan.rules[rule].action;
    match (action.method().change, action.parameters()["to"].as_str()) {
        (Change::Kept, _) | (Change::Coarser, Some("day")) => true,
        (Change::Coarser, Some("month")) => matches!(calendar, Calendar::Season | Calendar::Month),
        (Change::Shifted, _) => {
            calendar == Calendar::Interval
                || !plan.needs_secret_shifts() && plan.head.release_model != ReleaseModel::Public
        }
        _ => false,
    }
}

fn of_width(given: Option<u32>, column: &Column, need: &Precision) -> Option<Obstacle> {
    let Some(given) = given else { return Some(Obstacle::at_best(&Precision::Default)) };
    let is_in_years = column.kind == Some(Kind::Age) && column.unit.is_none();
    let least = if is_in_years { 365 } else { 0 };
    let best = match given.max(least) {
        days if days <= need.days().unwrap_or(least) => return None,
        days @ 365.. => Precision::Years(days / 365),
        days => Precision::Months(days / 30),
    };
    Some(Obstacle::at_best(&best))
}

fn of_place(action: &dyn Action, need: PlaceLevel) -> Option<Obstacle> {
    let given = match action.parameters()["to"].as_str() {
        Some("street") => PlaceLevel::Town,
        Some("district") => PlaceLevel::County,
        Some("prefecture") => PlaceLevel::Prefecture,
        Some("province") => PlaceLevel::Province,
        Some("zip3" | "zip3-populated") => PlaceLevel::Prefix(3),
        _ => return Some(Obstacle::at_best(&Precision::Default)),
    };
    let suffices = match (given, need) {
        (PlaceLevel::Prefix(given), PlaceLevel::Prefix(need)) => given >= need,
        (_, PlaceLevel::Prefix(_)) => false,
        _ => given <= need,
    };
    (!suffices).then(|| Obstacle::at_best(&Precision::Level(given)))
}

const PLACES: [Kind; 4] = [Kind::Geography, Kind::DivisionCode, Kind::Postcode, Kind::Address];
