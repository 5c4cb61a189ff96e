//! Notes for the steward on a released table: rows that are no records, missing values, and columns
//! that no rule names.

use medveil_deid_core::action::Refusal;
use medveil_deid_core::csv::dialect::Dialect;
use medveil_deid_core::needs::Selection;
use medveil_errors::Coded;
use medveil_report::percentage;
use medveil_table::{Fate, SharedFacts, TableOutcome};
use medveil_words::{Text, Words, words};

/// The notes on one table, each a sentence.
pub(super) fn of_table(
    file: &str,
    outcome: &TableOutcome,
    shared: &SharedFacts,
    listed: &Selection,
) -> Vec<Words> {
    let mut notes: Vec<Words> = of_format(&outcome.format);
    let records = outcome.assessment.followed;
    if records > 0 {
        notes.push(Words {
            en: format!(
                "{records} records were left out because another table leaves out their patient or \
                 visit"
            ),
            zh: format!("有 {records} 条记录因其患者或就诊已从其他表中剔除而一并剔除"),
        });
    }
    for repeated in shared.repeated().filter(|repeated| repeated.file == file) {
        let of = |between| {
            let columns = repeated
                .of
                .iter()
                .map(|(file, column)| format!("{file} {}", column.escape_debug()));
            columns.collect::<Vec<_>>().join(between)
        };
        let name = repeated.column.escape_debug();
        notes.push(Words {
            en: format!(
                "column {name}: repeats numbers from {}, which are released as in that column",
                of(", ")
            ),
            zh: format!("列 {name}：其中重复出现 {} 的数值，按该列的处理结果发布", of("、")),
        });
    }
    for ((column, counts), refused) in outcome.columns.iter().zip(&outcome.refused) {
        let (Some((refusal, row)), gone) = (refused, counts.invalid) else { continue };
        let all = gone + counts.kept + counts.changed + counts.removed;
        let share = percentage(gone as f64 / all.max(1) as f64, 1);
        let name = column.finding.name.escape_debug().to_string();
        let reason = Words::from(refusal.to_message()).zh;
        let Text { en, zh } = advice_on(*refusal);
        notes.push(words!(
            "column {name}: {gone} of {all} values were removed ({share} %), the first in row \
             {row}: {refusal}; {en}",
            "列 {name}：{all} 个值中有 {gone} 个被删除（{share} %），首见于第 {row} \
             行：{reason}；{zh}"
        ));
    }
    let unnamed = outcome
        .columns
        .iter()
        .filter(|(column, _)| column.rule.is_none() && matches!(column.fate, Fate::Drop))
        .filter(|(column, _)| listed.has_column(file, &column.finding.name));
    let names: Vec<String> =
        unnamed.map(|(column, _)| column.finding.name.escape_debug().to_string()).collect();
    if !names.is_empty() {
        const SHOWN: usize = 12;
        let mut list = names[..names.len().min(SHOWN)].join(", ");
        if names.len() > SHOWN {
            list += &format!(", .. ({})", names.len());
        }
        notes.push(Words {
            en: format!("not released, because no rule matches them: {list}"),
            zh: format!("方案中没有对应规则，因此未发布的列：{list}"),
        });
    }
    notes
}

/// The text around the table that was skipped, from the description of its format.
pub fn of_format(format: &str) -> Vec<Words> {
    let around = Dialect::of_source(format).map(|dialect| dialect.around).unwrap_or_default();
    let remark = |(count, text): (u64, Text)| Words {
        en: format!("{}: {count}", text.en),
        zh: format!("{}：{count}", text.zh),
    };
    around.remarks().map(remark).collect()
}

fn advice_on(refusal: Refusal) -> Text {
    match refusal {
        Refusal::NotADate => Text::new(
            "write them as 2024-01-31 in the source, or give the column another rule",
            "请在源数据中写成 2024-01-31 的形式，或为该列另设规则",
        ),
        Refusal::NotANumber => Text::new(
            "write them as plain numbers in the source, or give the column another rule",
            "请在源数据中写成普通数字，或为该列另设规则",
        ),
        Refusal::NoSubject => Text::new(
            "set the patient column in the plan: subject = \"..\"",
            "请在方案中指明患者所在的列：subject = \"..\"",
        ),
        _ => Text::new(
            "correct them in the source, or give the column another rule",
            "请在源数据中更正，或为该列另设规则",
        ),
    }
}
