//! Needs that cannot be met, with a button for each way out.

use maud::{Html, html};
use medveil_deid_core::needs::{Obstacle, PlaceLevel, Precision, UnmetNeed};
use medveil_web::Look;
use medveil_words::{Words, words};

use super::{List, Offer};
use crate::{
    draft::Draft,
    form::{Fields, decode, encode},
    run::Run,
    scan::Scan,
    work::Work,
};

/// The listed needs that the source lacks or the plan forbids. No run is needed to find them.
pub(crate) fn obstacles(look: &Look, offer: &Offer<'_>, scan: &Scan) -> Vec<Html> {
    let Some(rules) = &offer.rules else { return Vec::new() };
    let has_only_tables = scan.tables.iter().all(crate::scan::Table::has_columns);
    let mut found = Vec::new();
    for (name, need) in &offer.list.variables {
        let (cause, coarser) = match offer.obstacle(rules, name, need) {
            Some(Obstacle::RemovedByPlan) => {
                (look.say(" is removed for this purpose.", " 在该用途下不予发布。"), None)
            }
            Some(Obstacle::RemovedByDictionary) => {
                (look.say(" is marked as never leaving.", " 已被设为不发布。"), None)
            }
            Some(other) => (
                look.say(" cannot leave so precisely.", " 无法按该精度发布。"),
                match other {
                    Obstacle::Coarser(best) => best.parse().ok(),
                    _ => Some(Precision::Default),
                },
            ),
            None if has_only_tables && !name.ends_with(']') && offer.named(name).is_empty() => {
                (look.say(" is not in this export.", " 不在本次导出的数据中。"), None)
            }
            None => continue,
        };
        found.push(html! {
            p { strong { bdi { (name) } } (cause) }
            p .rows {
                @if coarser.is_some() { (button(look, name, coarser.as_ref())) }
                (button(look, name, None))
            }
        });
    }
    found
}

/// A need that a run has failed to meet, with the changes that it has tried.
pub(crate) fn conflict(look: &Look, unmet: &UnmetNeed, run: &Run) -> Html {
    let is_listed = List::of(&run.draft).variables.contains_key(&unmet.name);
    let can_give_up = unmet.changes.contains(&(unmet.name.clone(), None));
    html! {
        p {
            strong { bdi { (unmet.name) } }
            (look.say(
                " would lose too many values. Choose a way out:",
                " 丢失的取值过多。请选择解决办法："
            ))
        }
        p .rows {
            @for (name, precision) in &unmet.changes { (button(look, name, precision.as_ref())) }
            @if let Some(patients) = unmet.waiting {
                button .quiet name="waiting" value=(patients) { (look.text(&words!(
                    "Hold back the rarest patients (up to {patients})",
                    "暂缓交付特征最少见的患者（至多 {patients} 名）"
                ))) }
            }
            @if !is_listed && run.plan.needed().contains(&unmet.name) {
                @let name = &unmet.name;
                button .quiet name="accept" value=(encode(name)) {
                    (look.text(&words!("Let {name} lose detail", "允许 {name} 损失精度")))
                }
            } @else if !can_give_up { (button(look, &unmet.name, None)) }
        }
        p { (look.say(
            "Or the researcher analyses the exact data at the hospital.",
            "也可请研究者在院内分析精确数据。"
        )) }
    }
}

/// The form for such buttons, which returns to the work's `page`.
pub(crate) fn form(work: &Work, page: &str, content: &[Html]) -> Html {
    html! { @if !content.is_empty() {
        form #ways method="post" action=(work.url("/needs")) data-live {
            input type="hidden" name="next" value=(page);
            div .notice.name role="alert" { @for part in content { (part) } }
        }
    } }
}

fn button(look: &Look, name: &str, precision: Option<&Precision>) -> Html {
    let label = match precision.map(title) {
        Some(Words { en, zh }) => words!("{name}: {en}", "{name}：{zh}"),
        None => words!("Take {name} off the list", "将 {name} 移出清单"),
    };
    let precision = precision.map(Precision::to_string).unwrap_or_default();
    html! { button .quiet name="way" value={ (encode(name)) "=" (precision) } {
        (look.text(&label))
    } }
}

pub(super) fn apply(draft: &mut Draft, fields: &Fields) {
    if let Ok(patients) = fields.get("waiting").parse() {
        List::edit(draft, |list| list.max_waiting = Some(patients).filter(|count| *count > 0));
    }
    draft.needed.extend(fields.find("accept").map(|name| (decode(name), false)));
    let Some((name, precision)) = fields.get("way").split_once('=') else { return };
    let name = decode(name);
    if let Ok(precision) = precision.parse() {
        List::edit(draft, |list| _ = list.variables.insert(name, precision));
    } else {
        List::edit(draft, |list| _ = list.variables.remove(&name));
        draft.needed.remove(&name);
    }
}

/// A precision in plain words.
pub(crate) fn title(precision: &Precision) -> Words {
    match precision {
        Precision::Default => words!("Automatic", "自动"),
        Precision::Exact => words!("Exact", "精确"),
        Precision::Years(count) => words!("{count}-year bands", "每 {count} 年一段"),
        Precision::Months(count) => words!("{count}-month bands", "每 {count} 个月一段"),
        Precision::Days(count) => words!("{count}-day bands", "每 {count} 天一段"),
        Precision::Groups(_) => words!("The study's groups", "按研究的分组"),
        Precision::Level(PlaceLevel::Town) => words!("Town", "乡镇"),
        Precision::Level(PlaceLevel::County) => words!("County", "区县"),
        Precision::Level(PlaceLevel::Prefecture) => words!("Prefecture", "地市"),
        Precision::Level(PlaceLevel::Province) => words!("Province", "省"),
        Precision::Level(PlaceLevel::Prefix(count)) => words!("First {count}", "前 {count} 位"),
    }
}
