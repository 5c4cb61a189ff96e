//! The result of an association job, after disclosure control.

use std::collections::BTreeMap;

use maud::html;
use medveil_jobs::{Rules, Strength};
use medveil_report::html::{name, responsive_document, say};
use medveil_words::Language;
use serde::Serialize;

use crate::results::{Hidden, Results};
use crate::{Association, AssociationQuestion, Noise, Row};

/// A checked answer. Nothing of a hidden variant is in it.
#[derive(Clone, Debug, Serialize)]
pub struct Answer {
    /// The title of the question.
    pub title: String,
    /// The rules that were applied.
    pub rules: Rules,
    /// How the case has raised the minimum number of patients.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub strength: Option<Strength>,
    /// The noise in the counts.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub noise: Option<Noise>,
    /// The variants, in the order of the question.
    pub variants: Vec<Row>,
}

impl Answer {
    /// Applies the rules to decrypted sums, each with its number of hospitals.
    pub fn new(
        question: &AssociationQuestion,
        rules: Rules,
        sums: &BTreeMap<u16, (u64, usize)>,
    ) -> Self {
        let mut variants = Row::all(&question.variants, sums);
        for row in &mut variants {
            let Some(Association { mut alleles, .. }) = row.association.take() else { continue };
            let mut variance = 0.0;
            if let Some(noise) = question.noise {
                alleles = alleles.map(|sum| Noise::count(sum, row.hospitals));
                variance = noise.hospital_sd.powi(2) * row.hospitals as f64;
            }
            // A patient may have two of the alleles. One count follows from the others and the
            // size of its group, so all four are shown or none.
            if alleles.iter().all(|count| rules.allows(count.div_ceil(2))) {
                let alleles = alleles.map(|count| rules.rounded(count));
                row.association = Some(Association::with_noise(alleles, variance));
            } else {
                (row.hospitals, row.hidden) = (0, Some(Hidden::FewPatients));
            }
        }
        Self {
            title: question.cases.title.clone(),
            rules,
            strength: None,
            noise: question.noise,
            variants,
        }
    }

    /// All variants as CSV.
    pub fn to_csv(&self) -> String {
        Results(&self.variants).to_csv()
    }

    /// A page in both languages that loads nothing from elsewhere.
    pub fn to_html(&self, question: &AssociationQuestion, first: Language) -> String {
        let hidden = |why| self.variants.iter().filter(|row| row.hidden == Some(why)).count();
        let (few, untyped) = (hidden(Hidden::FewPatients), hidden(Hidden::NotTyped));
        let (Rules { name: preset, fewest, round, .. }, asks) = (self.rules, question.in_words());
        let body = html! {
            header {
                p .kicker { (say("Genomic association", "基因关联分析")) }
                h1 { (name(&self.title)) }
                p { (say(&asks.en, &asks.zh)) }
            }
            (Results(&self.variants).findings())
            p { (say(
                "Each hospital encrypted its counts under a key that the members made for this \
                 job, with proofs of their range. A quorum decrypted only the sums over all \
                 hospitals, for the one that applied the rules.",
                "各医院用成员为本任务生成的密钥加密其计数，并附范围证明。\
                 达到法定数的成员只解密全部医院的合计，且仅交给执行披露规则的汇总方。",
            )) }
            h2 { (say("Disclosure control", "披露控制")) }
            p { (say(
                &format!("Under the {preset} rules, each count covers at least {fewest} patients, \
                          at two alleles each. Variants hidden for that reason: {few}. Not \
                          decrypted because a hospital has no calls: {untyped}."),
                &format!("按 {preset} 规则，每个计数至少对应 {fewest} \
                          名患者（按每人两个等位基因计）。因此隐藏的变异：{few} 个。\
                          因有医院无分型结果而未解密的变异：{untyped} 个。"),
            )) }
            @if let Some(strength) = &self.strength { (strength.to_html()) }
            @if round > 1 {
                p { (say(
                    &format!("Counts are rounded to multiples of {round}, and the tests use the \
                              rounded counts."),
                    &format!("计数已取整为 {round} 的倍数，检验使用取整后的计数。"),
                )) }
            }
            @match self.noise {
                Some(Noise { epsilon, hospital_sd, .. }) => p { (say(
                    &format!("Each hospital added discrete Laplace noise with a standard deviation \
                              of {hospital_sd:.1} to each count, for epsilon = {epsilon}. Tests \
                              and intervals allow for it approximately. Alleles without a call \
                              count as the reference."),
                    &format!("各医院对每个计数加入标准差为 {hospital_sd:.1} 的离散拉普拉斯噪声，\
                              epsilon = {epsilon}。检验和区间已近似计入该噪声。\
                              未分型的等位基因按参考等位基因计。"),
                )) },
                None => p { (say(
                    "The counts have no noise. Together with a person's genome, the counts of many \
                     variants can tell whether that person took part.",
                    "计数未加噪声。结合某人的基因组，大量变异的计数可推断其是否参与。",
                )) },
            }
            p .note { (say(self.rules.citation().en, self.rules.citation().zh)) }
        };
        responsive_document(&self.title, &body, first)
    }
}

#[cfg(test)]
mod tests {
    use chacha20::ChaCha20Rng;
    use rand_core::{Rng as _, SeedableRng as _};

    use super::*;
    use crate::{Counts, TEMPLATE};

    fn counts(alleles: Vec<Option<[u32; 4]>>) -> Counts {
        Counts { cases: 0, controls: 0, absent: 0, alleles, samples: Default::default() }
    }

    #[test]
    fn a_variant_with_a_count_of_few_patients_is_hidden_as_a_whole() {
        let question = AssociationQuestion::parse(TEMPLATE).unwrap();
        let all = [[21, 179, 43, 157], [20, 180, 41, 159], [0, 200, 41, 159], [60, 140, 199, 1]];
        let sums = counts(all.map(Some).into()).by_place();
        let sums = sums.into_iter().map(|(place, sum)| (place, (sum.into(), 3))).collect();
        let answer = |rules| Answer::new(&question, Rules::named(rules).unwrap(), &sums);
        let shown = |rules| -> Vec<_> {
            answer(rules).variants.iter().filter_map(|row| Some(row.association?.alleles)).collect()
        };
        assert_eq!(shown("cms"), [[21, 179, 43, 157], [0, 200, 41, 159]]);
        assert_eq!(shown("opensafely"), [[20, 180, 45, 155], [20, 180, 40, 160]]);
        let page = answer("cms").to_html(&question, Language::En);
        assert!(page.contains("that reason: 2. Not decrypted because a hospital has no calls: 2"));
        assert!(!(serde_json::to_string(&answer("cms")).unwrap() + &page).contains("199"));
    }

    #[test]
    fn noise_has_its_stated_size_and_tests_that_allow_for_it_keep_their_level() {
        let question = AssociationQuestion::parse(&TEMPLATE.replace("# privacy", "privacy"));
        let (question, random) = (question.unwrap(), &mut ChaCha20Rng::from_seed([1; 32]));
        let (noise, mut rows) = (question.noise.unwrap(), Vec::new());
        for _ in 0..200 {
            let mut sums = BTreeMap::new();
            for _ in 0..3 {
                // Cases and controls have the same frequency of 1/2, among 640 alleles each.
                let mut half = || (0..10).map(|_| random.next_u64().count_ones()).sum::<u32>();
                let mut variant = |_| Some([half(), half()]).map(|[a, c]| [a, 640 - a, c, 640 - c]);
                let counts = counts((0..6).map(&mut variant).collect());
                for (place, value) in noise.add(&counts, random) {
                    sums.entry(place).or_insert((0, 3)).0 += u64::from(value);
                }
            }
            rows.extend(Answer::new(&question, Rules::named("cms").unwrap(), &sums).variants);
        }
        let found: Vec<Association> = rows.iter().map(|row| row.association.unwrap()).collect();
        // The sum of two counts is 1,920 and the noise of two counts at three hospitals.
        let error = |it: &Association| ((it.alleles[0] + it.alleles[1]) as f64 - 1920.0).powi(2);
        let sd = (found.iter().map(error).sum::<f64>() / found.len() as f64 / 6.0).sqrt();
        assert!((sd / noise.hospital_sd - 1.0).abs() < 0.08, "{sd}");
        let false_alarms = |test: &dyn Fn(&Association) -> Association| {
            found.iter().filter(|it| test(it).p.unwrap() < 0.05).count() as f64 / found.len() as f64
        };
        assert!((0.03..0.07).contains(&false_alarms(&|it| *it)));
        assert!(false_alarms(&|it| Association::of(it.alleles)) > 0.1);
    }
}
