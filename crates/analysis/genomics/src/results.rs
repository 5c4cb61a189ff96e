//! The tests of all variants: as a table, and as the part of a page in English and Chinese.

use std::collections::BTreeMap;

use maud::{Html, html};
use medveil_report::html::{name, say};
use serde::Serialize;

use crate::{Association, Variant, Variants};

/// The number of variants in the page's table.
const SHOWN: usize = 50;

/// The result for one variant.
#[derive(Clone, Debug, Serialize)]
pub struct Row {
    #[serde(flatten)]
    pub variant: Variant,
    /// Its name in the study's list, or nothing.
    pub name: String,
    /// The number of hospitals in its sums, or 0 if it is hidden.
    pub hospitals: usize,
    /// The test, if its sums were decrypted.
    pub association: Option<Association>,
    /// The reason why there is none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub hidden: Option<Hidden>,
}

/// Why a variant has no test.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Hidden {
    /// Too few hospitals have calls, so its sums were not decrypted.
    NotTyped,
    /// One of its counts may be of too few patients.
    FewPatients,
}

/// All variants of a study or a job.
pub(crate) struct Results<'a>(pub(crate) &'a [Row]);

impl Row {
    /// The rows for the sums, each with its number of hospitals, by the places of
    /// [`Counts::by_place`](crate::Counts::by_place).
    pub fn all(variants: &Variants, sums: &BTreeMap<u16, (u64, usize)>) -> Vec<Row> {
        let row = |(first, (variant, name)): (u16, &(Variant, String))| {
            let found: Vec<_> = sums.range(first..first + 4).map(|(_, sum)| *sum).collect();
            let found = <[(u64, usize); 4]>::try_from(found).ok();
            Row {
                variant: variant.clone(),
                name: name.clone(),
                hospitals: found.map_or(0, |it| it[0].1),
                association: found.map(|it| Association::of(it.map(|(sum, _)| sum))),
                hidden: found.is_none().then_some(Hidden::NotTyped),
            }
        };
        (0..).step_by(4).zip(&variants.0).map(row).collect()
    }

    fn p(&self) -> Option<f64> {
        self.association?.p
    }
}

impl<'a> Results<'a> {
    /// The variants that have a p-value, the smallest first.
    pub(crate) fn ranked(&self) -> Vec<(&'a Row, f64)> {
        let mut rows: Vec<_> = self.0.iter().filter_map(|it| Some((it, it.p()?))).collect();
        rows.sort_by(|a, b| a.1.total_cmp(&b.1));
        rows
    }

    /// Bonferroni's limit for 5 % over all tests.
    fn limit(&self) -> f64 {
        0.05 / self.ranked().len().max(1) as f64
    }

    /// All variants as CSV. What is not defined is empty.
    pub(crate) fn to_csv(&self) -> String {
        let mut text =
            "chromosome,position,name,reference,alternative,hospitals,case_alt,case_other,\
             control_alt,control_other,chi_square,p,odds_ratio,lower_95,upper_95\n"
                .to_owned();
        for Row { variant, name, hospitals, association, .. } in self.0 {
            let Variant { chromosome, position, reference, alternative } = variant;
            text +=
                &format!("{chromosome},{position},{name},{reference},{alternative},{hospitals},");
            text += &association.map_or(",".repeat(8), |it| {
                let [lower, upper] = [0, 1].map(|end| it.interval.map(|ends| ends[end]));
                let figures = [it.chi_square, it.p, it.odds_ratio, lower, upper];
                let figures = figures.map(|it| it.map(|it| format!("{it:?}")).unwrap_or_default());
                [&it.alleles.map(|it| it.to_string())[..], &figures].concat().join(",")
            });
            text.push('\n');
        }
        text
    }

    /// The chart, the smallest p-values, and the beginning of the method.
    pub(crate) fn findings(&self) -> Html {
        let (ranked, limit) = (self.ranked(), self.limit());
        let (all, tested) = (self.0.len(), ranked.len());
        let below = ranked.iter().filter(|(_, p)| *p < limit).count();
        let short = |value: Option<f64>| value.map_or("–".to_owned(), |it| format!("{it:.2}"));
        html! {
            p { (say(
                &format!("Variants tested: {tested} of {all}. Below Bonferroni's limit of \
                          {limit:.1e}: {below}."),
                &format!("{all} 个变异中检验了 {tested} 个，其中 {below} 个的 p 值低于 Bonferroni \
                          界值 {limit:.1e}。"),
            )) }
            (self.chart())
            p .note { (say(
                "−log10 p of the variants in the order of the list. The line is the limit.",
                "各变异的 −log10 p，按清单顺序排列；横线为界值。",
            )) }
            h2 { (say("The smallest p-values", "p 值最小的变异")) }
            div .scroll tabindex="0" { table {
                tr {
                    th { (say("variant", "变异")) }
                    th .n { (say("hospitals", "医院数")) }
                    th .n { (say("in cases", "病例中频率")) }
                    th .n { (say("in controls", "对照中频率")) }
                    th .n { (say("odds ratio (95 %)", "比值比（95 %）")) }
                    th .n { "χ²" }
                    th .n { "p" }
                }
                @for (row, p) in ranked.iter().take(SHOWN) {
                    @if let Some(it) = row.association {
                        @let [a, b, c, d] = it.alleles.map(|count| count as f64);
                        tr {
                            td { (name(&format!("{} {}", row.variant, row.name))) }
                            td .n { (row.hospitals) }
                            td .n { (format!("{:.3}", a / (a + b))) }
                            td .n { (format!("{:.3}", c / (c + d))) }
                            td .n {
                                (short(it.odds_ratio))
                                @if let Some([lower, upper]) = it.interval {
                                    (format!(" ({lower:.2}–{upper:.2})"))
                                }
                            }
                            td .n { (short(it.chi_square)) }
                            td .n { (format!("{p:.1e}")) }
                        }
                    }
                }
            } }
            h2 { (say("Method", "方法")) }
            p { (say(
                "Pearson's test of allele counts, with Woolf's interval. The counts of all \
                 hospitals are pooled: nothing corrects for ancestry, relatives, hospitals or \
                 people who are counted twice.",
                "对等位基因计数作 Pearson 检验，区间按 Woolf 法计算。各医院的计数直接合并：\
                 未校正祖源、亲缘关系、医院差异及重复计入的个人。",
            )) }
        }
    }

    fn chart(&self) -> Html {
        let height = |p: f64| -p.max(1e-300).log10();
        let limit = self.limit();
        let top =
            self.0.iter().filter_map(Row::p).chain([limit]).map(height).fold(1.0, f64::max).ceil();
        let y = |p: f64| format!("{:.1}", 200.0 - 190.0 * height(p) / top);
        let x =
            |at: usize| format!("{:.1}", 36.0 + 680.0 * (at as f64 + 0.5) / self.0.len() as f64);
        html! {
            svg viewBox="0 0 720 210" width="100%" aria-hidden="true" fill="currentColor"
                font-size="11" {
                text x="28" y="14" text-anchor="end" { (top) }
                text x="28" y="204" text-anchor="end" { "0" }
                path d="M34 10V200H718" fill="none" stroke="currentColor" {}
                line x1="34" x2="718" y1=(y(limit)) y2=(y(limit)) stroke="currentColor"
                    stroke-dasharray="4" {}
                @for (at, row) in self.0.iter().enumerate() {
                    @if let Some(p) = row.p() {
                        circle cx=(x(at)) cy=(y(p)) r="2.5"
                            opacity=(if p < limit { "1" } else { "0.35" }) {}
                    }
                }
            }
        }
    }
}
