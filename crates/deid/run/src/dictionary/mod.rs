//! The data dictionary of a release: each variable, what was done to it, and what is left of it.

mod bands;
mod records;

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::fs::File;
use std::io::Write as _;
use std::path::Path;

use medveil_deid_core::account::Variable;
use medveil_deid_core::action::{self, REDACT, labels};
use medveil_deid_core::assess::Measurement;
use medveil_deid_core::detect::Language;
use medveil_deid_core::kind::Text;
use medveil_deid_core::needs::Calendar;
use medveil_deid_core::plan::Plan;
use medveil_deid_core::receipt::FileReceipt;
use medveil_deid_core::study::Study;
use medveil_intake::error::DatasetError;
use medveil_intake::housekeeping::{BANDS, FILE};
use medveil_recoding::TraitOutcome;
use medveil_report::{FileReport, Item, LocalRecoding, changed_analyses};
use medveil_schema::variables::Notation;
use medveil_schema::{Column, Schema, Table, ValueType};
use medveil_words::{Words, words};

use self::bands::Bands;
use crate::consequences::{self, ChangeNote};

/// The dictionary of the files so far, in both languages: the recipient's is unknown.
pub(super) struct DataDictionary<'a>([LanguageEdition<'a>; 2]);

impl<'a> DataDictionary<'a> {
    pub(super) fn new(plan: &'a Plan, study: &Study, schema: &'a Schema, first: Language) -> Self {
        let second = if first == Language::En { Language::Zh } else { Language::En };
        Self([first, second].map(|language| LanguageEdition::new(plan, study, schema, language)))
    }

    pub(super) fn add(
        &mut self,
        table: &Table,
        file: &FileReceipt,
        report: &FileReport,
        variables: &[Variable],
    ) {
        let plan = self.0[0].plan;
        let changes = consequences::of_table(plan, table, file, report, variables);
        self.0.iter_mut().for_each(|edition| edition.add(table, file, report, &changes));
    }

    /// Writes it into a release.
    pub(super) fn write(
        self,
        folder: &Path,
        reports: &[FileReport],
        measurement: &Measurement,
        traits: &[TraitOutcome],
    ) -> Result<(), DatasetError> {
        let language = self.0[1].language;
        let records = Vec::from_iter(reports.iter().filter(|file| file.assessment.is_none()));
        let (warning, bands) = (changed_analyses(&measurement.usefulness), Bands::new(traits));
        let editions = self.0.map(|edition| {
            let language = edition.language;
            edition.markdown(warning.as_ref(), measurement.is_draft())
                + &records::section(&records, &measurement.variables, language)
                + &bands.as_ref().map(|all| all.section(language)).unwrap_or_default()
        });
        let notice = language.say("English follows below.", "中文版见下文。");
        let text = format!("{notice}\n\n{}", editions.join("\n"));
        for (file, text) in [(FILE, text)].into_iter().chain(bands.map(|all| (BANDS, all.json()))) {
            // An input of the same name must not be overwritten.
            File::create_new(folder.join(file))
                .and_then(|mut out| out.write_all(text.as_bytes()))
                .map_err(|error| DatasetError::File { file: file.to_owned(), error })?;
        }
        Ok(())
    }
}

/// The dictionary in one language. Files with equal columns share one table.
struct LanguageEdition<'a> {
    plan: &'a Plan,
    language: Language,
    /// The primary column of each key.
    parents: BTreeMap<&'a Option<String>, String>,
    /// The files of each text.
    sections: BTreeMap<String, Vec<String>>,
    is_recoded: bool,
    averages_oldest: bool,
}

impl<'a> LanguageEdition<'a> {
    fn new(plan: &'a Plan, study: &Study, schema: &'a Schema, language: Language) -> Self {
        let mut parents = BTreeMap::new();
        for table in schema.tables().iter().rev() {
            let primaries = table.columns.iter().filter(|column| column.primary);
            parents.extend(primaries.map(|column| (&column.key, table.qualify(&column.name))));
        }
        Self {
            plan,
            language,
            parents,
            sections: BTreeMap::new(),
            is_recoded: false,
            averages_oldest: plan.averages_oldest(study),
        }
    }

    fn add(
        &mut self,
        table: &Table,
        file: &FileReceipt,
        report: &FileReport,
        changes: &[ChangeNote],
    ) {
        let Self { plan, language, .. } = *self;
        let head = HEAD.in_language(language);
        let rule = "|---".repeat(head.matches('|').count() - 1);
        let mut text = format!("{}\n\n{head}\n{rule}|\n", introduction(table, language));
        let changed = file.search.as_ref().filter(|search| search.changed());
        let local = changed.and_then(LocalRecoding::new);
        for (at, (column, done)) in table.columns.iter().zip(&report.items).enumerate() {
            let whole = table.date_with_part(column).map_or(column, |date| &table.columns[date]);
            let kind = whole.kind.map_or(CONTENT, |kind| kind.title()).in_language(language);
            let parent = self.parents.get(&column.key).filter(|_| !column.primary);
            let search = file.search.iter().flat_map(|search| &search.columns);
            let is_coarser = search.into_iter().any(|c| c.column == column.name && c.level > 0);
            let recoded = local.and_then(|local| local.treatment(&column.name));
            let coarser = recoded
                .or(is_coarser.then_some(COARSER))
                .map(|text| [SEPARATOR, text].map(|part| part.in_language(language)).concat());
            let cells = [
                column.name.as_str(),
                type_label(column.value_type, language),
                kind,
                &(treatment(plan, done, language) + &coarser.unwrap_or_default()),
                parent.map_or("", String::as_str),
                &label(table, column, language),
            ];
            let _ = write!(text, "| {} |", cells.map(escaped).join(" | "));
            let ChangeNote { share, effects } = &changes[at];
            let effects = Vec::from_iter(effects.iter().map(|it| it.in_language(language)));
            let effects = effects.join(SEPARATOR.in_language(language));
            let _ = writeln!(text, " {share} | {effects} |");
        }
        self.is_recoded |= local.is_some();
        self.sections.entry(text).or_default().push(escaped(&file.path));
    }

    fn markdown(self, warning: Option<&Words>, is_draft: bool) -> String {
        let mut sections: Vec<_> =
            self.sections.into_iter().map(|(text, files)| (files, text)).collect();
        sections.sort();
        let mut out = TITLE.in_language(self.language).to_owned();
        let calendar = self.plan.needs().calendar();
        if calendar != Calendar::Interval {
            let dates = consequences::of_calendar(calendar);
            let line = words(
                format!("Dates of events are not shifted here: {}.", dates.en),
                format!("本发布包的事件日期未平移：{}。", dates.zh),
            );
            let _ = writeln!(out, "{}", line.in_language(self.language));
        }
        if self.averages_oldest {
            out.push_str(OLDEST.in_language(self.language));
        }
        if is_draft {
            let _ = writeln!(out, "\n**{}**", DRAFT.in_language(self.language));
        }
        if let Some(warning) = warning {
            let _ = writeln!(out, "\n**{}**", warning.in_language(self.language));
        }
        for (files, text) in sections {
            let _ = write!(out, "\n## {}\n\n{text}", files.join(", "));
        }
        if self.is_recoded {
            let title = self.language.say("Recoding", "重编码说明");
            let caveat = LocalRecoding::CAVEAT.in_language(self.language);
            let _ = writeln!(out, "\n## {title}\n\n{caveat}");
        }
        out
    }
}

/// How a table reaches its patients, in words.
pub fn describe_table(table: &Table, language: Language) -> String {
    let role = match (&table.through, &table.patient) {
        (Some(_), _) => Text { en: "patient found through ", zh: "经此列关联到患者：" },
        (_, Some(_)) => Text { en: "patient: ", zh: "患者列：" },
        _ if table.reference => Text { en: "reference table", zh: "字典表" },
        _ => Text { en: "no link to a patient", zh: "未关联到患者" },
    };
    let link = table.link().map_or("", |link| &link.name).escape_debug();
    let standard = table.standard.as_ref().map(|name| format!(" ({name})")).unwrap_or_default();
    format!("{}{link}{standard}", role.in_language(language))
}

fn introduction(table: &Table, language: Language) -> String {
    let is_typed = table.keep_types && table.columns.iter().any(|column| column.is_date());
    let types = if is_typed { TYPED.in_language(language) } else { "" };
    escaped(&describe_table(table, language)) + types
}

/// A column's label, and where the release has its values if not in a column of their own.
fn label(table: &Table, column: &Column, language: Language) -> String {
    let place = match (&column.place, &column.notation, table.date_with_part(column)) {
        (Some(place), ..) if !table.is_appended(column) => {
            let hosts = place.hosts().join(", ");
            Some(words!("written in {hosts}", "写在 {hosts} 中"))
        }
        (.., Some(date)) => {
            let name = &table.columns[date].name;
            Some(words!("a part of {name}", "{name} 的一部分"))
        }
        (_, Some(Notation::Offset(year)), _) => {
            Some(words!("counts from {year}", "自 {year} 年起算"))
        }
        _ => None,
    };
    let parts =
        column.label.as_deref().into_iter().chain(place.iter().map(|it| it.in_language(language)));
    Vec::from_iter(parts).join(SEPARATOR.in_language(language))
}

fn treatment(plan: &Plan, done: &Item, language: Language) -> String {
    let action = done.rule.map(|rule| &plan.rules[rule - 1].action);
    let applied = action::method(&done.action);
    let own = action.filter(|action| Some(action.method()) == applied);
    let parameters = own.map(|action| action.parameters()).unwrap_or_default();
    let mut text = labels::describe(language, &done.action, &parameters);
    let removes = applied.is_none_or(|method| method == REDACT);
    if !removes && done.released.is_some_and(|all| all.emptied > 0) {
        text.push_str(Text { en: "; cells removed", zh: "；有单元格被删除" }.in_language(language));
    }
    text
}

fn type_label(value_type: ValueType, language: Language) -> &'static str {
    match value_type {
        ValueType::Number => language.say("number", "数值"),
        ValueType::Code => language.say("code", "编码"),
        ValueType::Category => language.say("category", "分类"),
        ValueType::Text | ValueType::Narrative => language.say("text", "文本"),
        ValueType::Date => language.say("date", "日期"),
        ValueType::ShortDate => language.say("six-digit date", "六位日期"),
        ValueType::Month => language.say("month", "年月"),
        ValueType::Year => language.say("year", "年份"),
        ValueType::DecimalYear => language.say("year with a fraction", "带小数的年份"),
        ValueType::DatePart => language.say("month or day", "月或日"),
        ValueType::Period => language.say("week, month or quarter", "周、月或季度"),
        ValueType::Area => language.say("area code", "区域代码"),
        ValueType::DayNumber => language.say("day number", "日序号"),
        ValueType::UnixTime => language.say("Unix time", "Unix 时间戳"),
        ValueType::Time => language.say("time of day", "时刻"),
        ValueType::Public => language.say("public data", "公开数据"),
        _ => language.say("mixed", "混合"),
    }
}

/// Keeps a text from being read as Markdown or HTML.
fn escaped(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            '\\' | '|' | '<' | '[' | '`' | '*' | '&' => out.extend(['\\', c]),
            _ if c.is_control() => out.push(' '),
            _ => out.push(c),
        }
    }
    out
}

const TITLE: Text = Text {
    en: "# Data dictionary\n\nShifted dates keep the intervals within a patient, unless their \
         treatment says otherwise. Placeholders such as 2099-12-31 are not shifted.\nAge classes \
         such as `90+` are in years.\n",
    zh: "# 数据字典\n\n除处理方式另有说明外，平移后的日期保留同一患者内的时间间隔；\
         2099-12-31 等占位日期不平移。\n`90+` 等年龄分组以岁为单位。\n",
};
const DRAFT: Text = Text {
    en: "Draft: some kinds or joins below are unconfirmed guesses, so identifiers may remain. \
         Do not share these files.",
    zh: "草稿：下列部分种类或关联仅为推测，尚未确认，数据中可能残留标识符，请勿共享。",
};
const OLDEST: Text = Text {
    en: "Where the oldest are combined, their year of birth is a bound or a typical value, not \
         their own.\n",
    zh: "最高龄组的出生年份是界限值或典型值，并非本人的取值。\n",
};
const HEAD: Text = Text {
    en: "| column | source type | kind | treatment | references | label | cells changed | \
         consequence |",
    zh: "| 列 | 原始类型 | 种类 | 处理方式 | 引用 | 说明 | 改动比例 | 对分析的影响 |",
};
const CONTENT: Text = Text { en: "Study content", zh: "研究内容" };
const SEPARATOR: Text = Text { en: "; ", zh: "；" };
const COARSER: Text = Text { en: "generalised for privacy", zh: "为满足隐私要求已泛化" };
const TYPED: Text = Text {
    en: "\n\nA generalised date is written as the first day of its class. The year of the oldest \
         class also stands for all earlier ones.",
    zh: "\n\n泛化后的日期写作所属区间的第一天；最高龄组的年份也代表更早的年份。",
};
