//! Names a conflict between a study's needs and the plan's k, with ways out that were tried.

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_deid_core::needs::Precision;
use medveil_words::Words;

use super::shortfall::Shortfall;
use crate::attributes::Need;
use crate::settings::RecodingSettings;

/// A need that the plan's classes leave unmet.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Conflict {
    pub variable: String,
    /// Each of them meets all needs. Analysis at the hospital is always a further way.
    pub ways: Vec<WayOut>,
}

#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum WayOut {
    /// A variable with a coarser precision, as the list writes it.
    Coarser(String, String),
    Without(String),
    /// So many patients wait until more like them have come.
    Wait(u32),
}

/// What is known of the recoding that has failed.
pub(crate) struct Attempt {
    pub(crate) needs: Vec<Need>,
    pub(crate) rare_patients: usize,
    pub(crate) patients: usize,
    pub(crate) class_size: usize,
}

impl Attempt {
    /// `is_met` recodes again under other settings.
    pub(crate) fn explain(
        &self,
        shortfall: &Shortfall,
        settings: &RecodingSettings<'_>,
        is_met: impl Fn(&RecodingSettings<'_>) -> bool,
    ) -> (Conflict, Words) {
        let mut ways = Vec::new();
        for alternatives in self.candidates(&shortfall.need, settings) {
            if ways.len() < MOST_WAYS {
                ways.extend(alternatives.into_iter().find(|way| is_met(&way.applied(settings))));
            }
        }
        let words = self.words(shortfall, &ways);
        (Conflict { variable: shortfall.need.name.clone(), ways }, words)
    }

    /// The changes to try, the mildest first. Of each inner list, only one is offered.
    fn candidates(&self, unmet: &Need, settings: &RecodingSettings<'_>) -> Vec<Vec<WayOut>> {
        // The labels of a running study cannot change.
        let mut needs = Vec::from_iter(self.needs.iter().filter(|_| settings.frozen().is_none()));
        needs.sort_by_key(|need| (need.precision.days().is_none(), *need != unmet, &need.name));
        needs.dedup();
        needs.truncate(MOST_TRIED);
        let mut all = Vec::from_iter(needs.iter().map(|need| coarser(need)));
        let is_bearable = settings.frozen().is_some() || 2 * self.rare_patients < self.patients;
        if settings.may_hold() && self.rare_patients > 0 && is_bearable {
            all.insert(all.len().min(1), vec![WayOut::Wait(self.rare_patients as u32)]);
        }
        all.extend(needs.iter().rev().map(|need| vec![WayOut::Without(need.name.clone())]));
        all
    }

    fn words(&self, shortfall: &Shortfall, ways: &[WayOut]) -> Words {
        let Shortfall { need: Need { name, precision }, percent, is_of_group } = shortfall;
        let k = self.class_size;
        let (stated, stated_zh) = match precision {
            Precision::Default => (String::new(), String::new()),
            Precision::Groups(_) => (" in its groups".into(), "（按所列分组）".into()),
            _ => (format!(" ({precision})"), format!("（{precision}）")),
        };
        let [whose, whose_zh] =
            if *is_of_group { ["one group's", "其中一组"] } else { ["its", "其"] };
        let mut en = format!(
            "the study needs `{name}`{stated}, but {percent} % of {whose} values would be lost to \
             hide each patient among {k}. Ways out: "
        );
        let mut zh = format!(
            "研究需要“{name}”{stated_zh}，但为使每个等价类至少有 {k} 名患者，\
             {whose_zh} {percent}% 的值将无法提供。解决办法："
        );
        for way in ways.iter().map(WayOut::words) {
            en += &format!("{}; ", way.en);
            zh += &format!("{}；", way.zh);
        }
        en += "analyse the exact data at the hospital with `medveil enclave`";
        zh += "用 `medveil enclave` 在院内分析精确数据";
        Words { en, zh }
    }
}

impl WayOut {
    fn applied<'a>(&self, settings: &RecodingSettings<'a>) -> RecodingSettings<'a> {
        let mut other = settings.clone();
        match self {
            WayOut::Coarser(name, precision) => {
                other.needs =
                    other.needs.with(name, precision.parse().unwrap_or(Precision::Default));
            }
            WayOut::Without(name) => other.given_up = Some(name.clone()),
            WayOut::Wait(patients) => other.max_waiting = Some(*patients),
        }
        other
    }

    fn words(&self) -> Words {
        match self {
            WayOut::Coarser(name, precision) => Words {
                en: format!("ask for `{name} = \"{precision}\"`"),
                zh: format!("改为 `{name} = \"{precision}\"`"),
            },
            WayOut::Without(name) => Words {
                en: format!("take `{name}` off the list"),
                zh: format!("将“{name}”移出变量清单"),
            },
            WayOut::Wait(count) => Words {
                en: format!("let the rarest patients wait with `max-waiting = {count}`"),
                zh: format!("设置 `max-waiting = {count}`，暂缓交付特征最少见的患者"),
            },
        }
    }
}

fn coarser(need: &Need) -> Vec<WayOut> {
    let mut precisions = Vec::new();
    if let Some(days) = need.precision.days() {
        precisions.extend(WIDTHS.map(Precision::Years));
        precisions.retain(|wider| wider.days() > Some(days));
    }
    // The default allows wider bands and categories, but only where patients are rare.
    if !matches!(need.precision, Precision::Default | Precision::Level(_) | Precision::Groups(_)) {
        precisions.push(Precision::Default);
    }
    precisions.iter().map(|own| WayOut::Coarser(need.name.clone(), own.to_string())).collect()
}

const WIDTHS: [u32; 3] = [2, 5, 10];

/// Besides analysis at the hospital.
const MOST_WAYS: usize = 2;

/// Each try is a whole recoding, so only so many variables are varied.
const MOST_TRIED: usize = 6;
