//! Reports the tables that the caller left out of a run's input.

use std::collections::{BTreeMap, BTreeSet};

use medveil_deid_core::study::Study;
use medveil_errors::Language;
use medveil_intake::file_names::could_identify;
use medveil_report::Warning;
use medveil_words::Words;

/// One warning for each reason. Names that could identify a person become `*`.
pub(super) fn warnings(study: &Study) -> Vec<Warning> {
    let mut by_reason = BTreeMap::<_, BTreeSet<&str>>::new();
    for (name, reason) in study.extract().into_iter().flat_map(|extract| extract.omitted()) {
        let name = if could_identify(name, false) { "*" } else { name.as_str() };
        let reason = (reason.in_language(Language::En), reason.in_language(Language::Zh));
        by_reason.entry(reason).or_default().insert(name);
    }
    let warnings = by_reason.into_iter().map(|((en, zh), names)| {
        let names = Vec::from_iter(names);
        let words = Words {
            en: format!("tables omitted from the release ({en}): {}", names.join(", ")),
            zh: format!("发布包未包含的表（{zh}）：{}", names.join("、")),
        };
        Warning { code: Warning::TABLES_OMITTED, words }
    });
    warnings.collect()
}
