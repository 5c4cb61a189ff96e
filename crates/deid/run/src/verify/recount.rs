//! Compares the counts that a run states with those that the checker finds in the files.

use medveil_checker::{Proof, Recount};
use medveil_deid_core::job::Counts;
use medveil_deid_core::receipt::FileReceipt;
use medveil_deid_core::rounding::RoundingSteps;
use medveil_intake::format::Format;

/// The first rule or column of a file whose stated counts are false. `is_published` says whether
/// they were rounded, as those of a receipt are.
pub(super) fn miscounted<'a>(
    file: &'a FileReceipt,
    proof: &Proof,
    is_published: bool,
) -> Option<&'a str> {
    let found: Vec<Counts> = match proof.recounts.get(&file.path)? {
        Recount::Columns(_)
            if file.input.records.checked_sub(file.dropped) != Some(file.output.records) =>
        {
            return Some("dropped");
        }
        Recount::Columns(columns) => columns.iter().map(|column| column.to_counts(0)).collect(),
        Recount::Unknown => return None,
        Recount::Rules(rules) => {
            let rules = rules.to_list();
            let of_rule = |number: Option<usize>| {
                let own = rules.iter().find(|(rule, _)| rule.map(|rule| rule + 1) == number);
                own.map_or_else(Counts::default, |(_, counts)| *counts)
            };
            file.rules.iter().map(|rule| of_rule(rule.rule)).collect()
        }
    };

    // The files do not show why a value is gone, so removed and unreadable ones count together.
    // Rounding moves each of the two by less than a step.
    let steps = RoundingSteps::of(file.input.records);
    // A typed cell does not show whether its label was written as `7` or as `7.0`.
    let is_text =
        Format::described(&file.format) != Some(Format::Parquet) && !file.path.ends_with(".xlsx");
    let differs = |stated: Counts, found: Counts| {
        let all = found.kept + found.changed + found.removed + found.empty;
        let slack = match is_published {
            true => (2.0 * steps.step() * all.max(file.input.records) as f64).ceil() as u64,
            false => 0,
        };
        let pairs = [
            if is_text { (stated.kept, found.kept) } else { (0, 0) },
            (stated.kept + stated.changed, found.kept + found.changed),
            (stated.removed + stated.invalid, found.removed),
        ];
        pairs.iter().any(|(stated, found)| stated.abs_diff(*found) > slack)
    };
    let mut rules = file.rules.iter().zip(found);
    rules.find(|(rule, found)| differs(rule.counts, *found)).map(|(rule, _)| rule.matched.as_str())
}
