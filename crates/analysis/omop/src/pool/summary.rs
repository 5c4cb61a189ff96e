//! What a pooled data set holds, what it lacks, and its risk.

use std::path::Path;

use medveil_errors::{Language, Message, phrase};
use serde::Serialize;

use super::PoolOptions;
use super::events::{SiteCounts, TableCounts};
use super::persons::{Disagreements, Persons, Risk};
use super::site::Site;
use crate::coverage::Shares;
use crate::csv::file_error;
use crate::model::Domain;

/// The figures of a pooled data set.
#[derive(Serialize)]
pub struct Summary {
    /// The datasets of the study that it lacks.
    missing: Vec<String>,
    /// Whether a vocabulary has routed the rows to the tables of their concepts.
    vocabulary: bool,
    persons: usize,
    /// Whether patients are recognised across hospitals, and have one date shift in all.
    linked: bool,
    shared_shifts: bool,
    persons_at_several_sites: usize,
    persons_without_birth_year: usize,
    /// Those whom one site has withdrawn, while another still delivers them.
    persons_left_out: usize,
    disagreements: Disagreements,
    risk: Risk,
    /// The lowest limit that the plans set for a single release.
    risk_limit: Option<f64>,
    sites: Vec<SiteSummary>,
}

#[derive(Serialize)]
struct SiteSummary {
    name: String,
    persons: usize,
    tables: SiteCounts,
    /// The shares of the hospital's whole dataset, if its release states them.
    coverage: Option<Shares>,
}

impl Summary {
    pub(super) fn new(
        sites: &[Site],
        counts: Vec<SiteCounts>,
        (persons, persons_left_out): (&Persons, usize),
        options: &PoolOptions<'_>,
    ) -> Summary {
        let site = |(site, tables): (&Site, SiteCounts)| SiteSummary {
            name: site.name.clone(),
            persons: persons.at(site.number),
            tables,
            coverage: Shares::read(&site.folder),
        };
        let limits = sites.iter().filter_map(|site| site.plan.privacy.as_ref()?.max_risk);
        Summary {
            missing: options.missing.clone(),
            vocabulary: options.vocabulary.is_some(),
            persons: persons.len(),
            linked: persons.are_linked,
            shared_shifts: sites.iter().all(|site| site.plan.links()),
            persons_at_several_sites: persons.shared(),
            persons_without_birth_year: persons.without_birth_year(),
            persons_left_out,
            disagreements: persons.disagreements(),
            risk: persons.risk(),
            risk_limit: limits.reduce(f64::min),
            sites: sites.iter().zip(counts).map(site).collect(),
        }
    }

    /// The summary for people: each site, then the whole, then the warnings.
    pub fn lines(&self) -> Vec<Message> {
        let mut lines = Vec::from_iter(self.sites.iter().flat_map(|it| it.lines(self.vocabulary)));
        let (persons, sites, shared) =
            (self.persons, self.sites.len(), self.persons_at_several_sites);
        lines.push(phrase!(
            "{persons} persons from {sites} sites; {shared} are known at several",
            "共 {persons} 人，来自 {sites} 个机构；其中 {shared} 人见于多个机构"
        ));
        let (found, before) = (percent(self.risk.found), percent(self.risk.found_before_pooling));
        lines.push(phrase!(
            "by demographics and sites, a best guess finds {found} % of them \
             ({before} % before pooling)",
            "已知人口学信息和就诊机构时，最佳猜测可识别 {found}%（合并前为 {before}%）"
        ));
        lines.push(phrase!(
            "{} are identified with certainty",
            "{} 人可被确定识别",
            self.risk.unique
        ));
        let warnings = self.warnings().into_iter();
        lines.extend(warnings.map(|warning| phrase!("warning: {warning}", "提醒：{warning}")));
        lines
    }

    pub(super) fn write(&self, folder: &Path) -> Result<(), Message> {
        let lines = self.lines();
        let text = |language| {
            String::from_iter(lines.iter().flat_map(|line| [line.in_language(language), "\n"]))
        };
        let json = serde_json::to_string_pretty(self).expect("all keys are texts") + "\n";
        let files = [
            ("summary.json", json),
            ("summary.txt", text(Language::En)),
            ("summary.zh-CN.txt", text(Language::Zh)),
        ];
        files.into_iter().try_for_each(|(name, text)| {
            let path = folder.join(name);
            std::fs::write(&path, text).map_err(file_error(&path))
        })
    }

    fn warnings(&self) -> Vec<Message> {
        let Disagreements { sex, birth_year, death } = self.disagreements;
        let (missing, unborn) = (self.missing.join(", "), self.persons_without_birth_year);
        let limit = self.risk_limit.filter(|limit| self.risk.found > *limit).map(percent);
        let is_several = self.sites.len() > 1;
        [
            (!missing.is_empty()).then(|| {
                phrase!(
                    "the data are incomplete; not delivered: {missing}",
                    "数据不完整；未交付：{missing}"
                )
            }),
            (self.persons_left_out > 0).then(|| {
                phrase!(
                    "persons left out entirely, since one of their sites has withdrawn them: {}",
                    "{} 人已被其就诊机构之一撤回，因此整体未纳入",
                    self.persons_left_out
                )
            }),
            limit.map(|limit| {
                phrase!(
                    "the pooled risk exceeds the plan's limit of {limit} %; tell the hospitals",
                    "合并后的风险超过方案上限 {limit}%；请告知各医院"
                )
            }),
            (is_several && !self.linked).then(|| {
                phrase!(
                    "patients are not linked, so a patient of two sites counts twice",
                    "患者未跨机构关联，在两个机构就诊的患者会被计两次"
                )
            }),
            (is_several && self.linked && !self.shared_shifts).then(|| {
                phrase!(
                    "each site has its own date shifts, so intervals between sites are wrong",
                    "各机构的日期平移量不同，跨机构的时间间隔不正确"
                )
            }),
            (sex > 0).then(|| {
                phrase!(
                    "persons whose sex differs between sites, and is now unknown: {sex}",
                    "{sex} 人的性别在各机构不一致，已记为未知"
                )
            }),
            (birth_year > 0).then(|| {
                phrase!(
                    "persons whose birth year differs between sites, also by recoding: \
                     {birth_year}",
                    "{birth_year} 人的出生年份在各机构不一致（局部重编码也会造成差异）"
                )
            }),
            (death > 0).then(|| {
                phrase!(
                    "persons whose day of death differs between sites; the latest stands: {death}",
                    "{death} 人的死亡日期在各机构不一致，已取最晚者"
                )
            }),
            (!self.vocabulary).then(|| {
                phrase!(
                    "OHDSI's tools need `omop pool --vocabulary`, which routes rows by their \
                     concepts and makes drug eras",
                    "使用 OHDSI 工具前须运行 `omop pool --vocabulary`，以按概念分表并生成用药时段"
                )
            }),
            (unborn > 0).then(|| {
                phrase!(
                    "persons without a birth year, which is written as 0: {unborn}",
                    "{unborn} 人没有出生年份，已记为 0"
                )
            }),
        ]
        .into_iter()
        .flatten()
        .collect()
    }
}

impl SiteSummary {
    fn lines(&self, has_vocabulary: bool) -> Vec<Message> {
        let (name, persons) = (&self.name, self.persons);
        let mut lines = vec![phrase!("{name}: {persons} persons", "{name}：{persons} 人")];
        let stated = self.coverage.iter().flat_map(Shares::lines);
        lines.extend(stated.map(|line| line.map(|text| format!("  {text}"))));
        for (domain, counts) in &self.tables {
            let TableCounts { rows, unmapped, left_out, cut, reversed, without_visit, .. } = counts;
            let table = domain.name();
            if self.coverage.is_none() && Domain::CLINICAL.contains(domain) {
                let share = (100 * unmapped).div_ceil((*rows).max(1));
                lines.push(phrase!("  {table}: {share} % unmapped", "  {table}：{share}% 未映射"));
            }
            let conventions = [
                (counts.without_concept, phrase!("without a standard concept", "没有标准概念")),
                (counts.moved, phrase!("moved to their concept's table", "已移至其概念所属的表")),
                (counts.added, phrase!("added for further concepts", "因一码对应多个概念而增加")),
                (counts.without_ingredient, phrase!("in no drug era", "成分未知，未计入用药时段")),
            ];
            for (count, what) in conventions.into_iter().filter(|it| has_vocabulary && it.0 > 0) {
                lines.push(phrase!(
                    "  {table}: rows {what}: {count}",
                    "  {table}：{count} 行{what}"
                ));
            }
            if *left_out > 0 {
                lines.push(phrase!(
                    "  {table}: rows left out, without a patient or a day: {left_out}",
                    "  {table}：{left_out} 行缺少患者或日期，未纳入"
                ));
            }
            if *reversed > 0 {
                lines.push(phrase!(
                    "  {table}: rows that end before they start; see the site's report: {reversed}",
                    "  {table}：{reversed} 行的结束日期早于开始日期，请查看该机构的报告"
                ));
            }
            if *without_visit > 0 {
                lines.push(phrase!(
                    "  {table}: rows whose visit is not in the release: {without_visit}",
                    "  {table}：{without_visit} 行所属的就诊不在发布中"
                ));
            }
            if *cut > 0 {
                lines.push(phrase!(
                    "  {table}: texts cut to 50 characters: {cut}",
                    "  {table}：{cut} 处文本被截至 50 个字符"
                ));
            }
        }
        lines
    }
}

fn percent(share: f64) -> String {
    format!("{:.1}", 100.0 * share)
}
