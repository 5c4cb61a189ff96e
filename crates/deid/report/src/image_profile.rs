//! What the Basic Profile of DICOM does to the attributes that no rule matches. In other formats,
//! such values are all dropped or all kept.

use medveil_deid_core::kind::Kind;
use medveil_deid_core::plan::{Plan, Retain};
use medveil_words::Text;
use serde_json::json;

use crate::rule_names::Name;
use crate::{Item, Treatment};

/// Describes the profile in the item of a file that stands for no rule.
pub(crate) fn describe(plan: &Plan, format: &str, items: &mut [Item]) {
    let Some(item) = items.iter_mut().find(|item| item.rule.is_none() && format == "dicom") else {
        return;
    };
    let retains = |option| plan.dicom.as_ref().is_some_and(|images| images.retains(option));
    let dates = if plan.rule_for_column("", Some(Kind::EventDate)).is_some() {
        "by rule"
    } else if retains(Retain::FullDates) {
        "kept"
    } else if retains(Retain::ModifiedDates) {
        SHIFTED
    } else {
        REMOVED
    };
    let uids = if retains(Retain::Uids) { "kept" } else { REPLACED };
    item.parameters = json!({ "profile": "basic", "dates": dates, "uids": uids });
}

impl Item {
    pub(crate) fn is_image_profile(&self) -> bool {
        self.rule.is_none() && self.parameters["profile"] == "basic"
    }
}

/// What the profile's item has changed, for a summary.
pub(crate) fn changes(item: &Item) -> Vec<(Treatment, Name)> {
    let attributes = Name::new("Identifying attributes of images", "影像中的标识性属性");
    let mut changes = vec![(Treatment::Removed, attributes)];
    let dates = Name::new("Dates of images", "影像中的日期");
    match item.parameters["dates"].as_str() {
        Some(SHIFTED) => changes.push((Treatment::Shifted, dates)),
        Some(REMOVED) => changes.push((Treatment::Removed, dates)),
        _ => {}
    }
    if item.parameters["uids"] == REPLACED {
        changes.push((Treatment::Pseudonymised, Name::new("Image UIDs", "影像 UID")));
    }
    changes
}

pub(crate) const SUMMARY: Text = Text::new(
    "attributes that no rule names follow the Basic Profile of DICOM, with the plan's options",
    "规则未涉及的属性，按 DICOM 基本保密配置及方案所选的选项处理",
);

const SHIFTED: &str = "shifted";
const REMOVED: &str = "removed";
const REPLACED: &str = "replaced";
