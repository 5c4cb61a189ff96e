//! Compares the methods with published results, and with populations whose uniques are known.

use std::collections::BTreeMap;

use proptest::prelude::*;

use super::simulate::People;
use super::special::ln_gamma_step;
use super::*;
use crate::utility::fixed_random::FixedRandom;

fn sample(sizes: &[(u64, u64)], population: u64) -> Sample {
    let sizes: BTreeMap<u64, u64> = sizes.iter().copied().collect();
    Sample::new(&sizes, Population::Size(population)).unwrap()
}

/// The class sizes of UCI Adult (30162 records, the file that comes with ARX) for all nine columns.
const ADULT_NINE: &[(u64, u64)] = &[
    (1, 15512),
    (2, 2098),
    (3, 754),
    (4, 375),
    (5, 189),
    (6, 155),
    (7, 97),
    (8, 73),
    (9, 39),
    (10, 37),
    (11, 29),
    (12, 18),
    (13, 23),
    (14, 14),
    (15, 15),
    (16, 9),
    (17, 11),
    (18, 10),
    (19, 10),
    (20, 5),
    (21, 3),
    (22, 4),
    (23, 3),
    (24, 2),
    (25, 1),
    (26, 3),
    (27, 5),
    (29, 1),
    (30, 2),
    (32, 1),
    (34, 1),
    (35, 1),
    (36, 1),
    (45, 1),
];

/// The class sizes for age, education, sex, native-country, occupation, workclass.
const ADULT_SIX: &[(u64, u64)] = &[
    (1, 8502),
    (2, 1757),
    (3, 784),
    (4, 422),
    (5, 280),
    (6, 187),
    (7, 138),
    (8, 104),
    (9, 71),
    (10, 67),
    (11, 54),
    (12, 52),
    (13, 39),
    (14, 37),
    (15, 49),
    (16, 20),
    (17, 35),
    (18, 23),
    (19, 10),
    (20, 26),
    (21, 19),
    (22, 18),
    (23, 9),
    (24, 8),
    (25, 8),
    (26, 9),
    (27, 7),
    (28, 4),
    (29, 7),
    (31, 2),
    (32, 2),
    (33, 4),
    (34, 2),
    (35, 5),
    (36, 2),
    (37, 1),
    (38, 3),
    (39, 1),
    (41, 2),
    (43, 1),
    (45, 1),
    (47, 2),
    (48, 3),
    (49, 1),
    (53, 1),
    (55, 1),
];

/// Class sizes, population, and the uniques by Pitman and by Zayatz.
type ByArx = (&'static [(u64, u64)], u64, f64, f64);

/// Population uniques by ARX at commit aacd487: sizes, population, Pitman, Zayatz. Its classes
/// `ModelPitman` and `ModelZayatz` were compiled with javac 17 and run on the class sizes above.
///
/// ARX's own `TestRiskMetrics` expects the first two of Pitman's figures, too: 0.27684993883653597
/// of 301620 and 0.1446083531167384 of 3016200. In all of these cases, SNB does not converge in
/// ARX.
const ARX: [ByArx; 7] = [
    (ADULT_NINE, 301_620, 83_503.478_551_875_97, 96_741.670_991_727_18),
    (ADULT_NINE, 3_016_200, 436_167.714_670_706_3, 819_539.905_871_962_2),
    (ADULT_NINE, 150_810, 50_766.871_246_382_39, 53_946.233_560_458_03),
    (ADULT_NINE, 60_324, 26_295.400_390_415_32, 26_056.918_512_805_987),
    (ADULT_SIX, 1_508_100, 82_427.947_352_886_01, 136_364.685_117_117_83),
    (ADULT_SIX, 301_620, 32_683.972_133_158_848, 37_578.489_828_486_2),
    (ADULT_SIX, 100_540, 17_382.204_517_688_704, 17_826.314_536_689_057),
];

#[test]
fn pitman_and_zayatz_give_the_figures_of_arx() {
    for (sizes, population, by_pitman, by_zayatz) in ARX {
        let sample = sample(sizes, population);
        let fit = pitman::Pitman::fit(&sample).unwrap();
        // ARX computes the limit for large populations: gamma(theta + 1) / gamma(theta + alpha)
        // N^alpha.
        let limit = (ln_gamma_step(fit.theta + fit.alpha, 1.0 - fit.alpha)
            + fit.alpha * (population as f64).ln())
        .exp();
        println!("{population}: {fit:?} limit {limit} expected {}", fit.uniques(population as f64));
        assert!((limit / by_pitman - 1.0).abs() < 1e-5, "{limit} {by_pitman}");
        assert!((fit.uniques(population as f64) / limit - 1.0).abs() < 0.02);
        let (found, _) = zayatz::estimate(&sample);
        assert!((found / by_zayatz - 1.0).abs() < 1e-9, "{found} {by_zayatz}");
    }
}

#[test]
fn the_rule_takes_pitman_up_to_a_tenth_and_the_smaller_of_the_others_above() {
    let method = |population| population_risk(&sample(ADULT_NINE, population)).uniques.method;
    assert_eq!((method(301_620), method(301_619)), (Method::Pitman, Method::Snb));
    let risk = population_risk(&sample(ADULT_NINE, 100_540));
    let share = |method: Method| {
        risk.methods.iter().find(|outcome| outcome.method == method).unwrap().share.unwrap().value
    };
    assert_eq!(risk.uniques.share.value, share(Method::Zayatz).min(share(Method::Snb)));
    // Pitman has no result if every record is alone.
    let risk = population_risk(&sample(&[(1, 100)], 10_000));
    assert_eq!((risk.uniques.method, risk.uniques.share.value), (Method::Zayatz, 1.0));
    assert_eq!(risk.methods[0].failure, Some(Failure::NoMaximum));
    assert!(risk.matches.marketer.value > 0.999_999);
}

#[test]
fn a_whole_population_is_counted() {
    let risk = population_risk(&sample(ADULT_SIX, 30_162));
    assert_eq!(
        (risk.uniques.method, risk.uniques.count),
        (Method::Counted, Estimate::exact(8502.0))
    );
    assert_eq!(risk.ceiling, 8502.0 / 30_162.0);
    let classes: u64 = ADULT_SIX.iter().map(|(_, n)| n).sum();
    assert!((risk.matches.marketer.value - classes as f64 / 30_162.0).abs() < 1e-12);
}

#[test]
fn any_population_gives_shares() {
    for sizes in
        [ADULT_NINE, &[(1, 3), (2, 1)], &[(1, 1)], &[(1_000_000, 1)], &[(5, 100), (1_000_000, 2)]]
    {
        let records: u64 = sizes.iter().map(|(size, n)| size * n).sum();
        for population in [records, records + 1, 2 * records, 1_000_000_000_000, u64::MAX] {
            let risk = population_risk(&sample(sizes, population));
            let matches = &risk.matches;
            let figures = [
                risk.uniques.share.value,
                risk.ceiling,
                matches.marketer.value,
                matches.journalist.maximum,
                matches.journalist.average.value,
            ];
            assert!(
                figures.iter().all(|x| (0.0..=1.0).contains(x)),
                "{sizes:?} {population} {risk:?}"
            );
        }
    }
}

#[test]
fn without_sample_uniques_there_are_none_but_the_ceiling_stays_open() {
    let risk = population_risk(&sample(&[(2, 50), (7, 40)], 3800));
    assert_eq!(risk.uniques.count.value, 0.0);
    assert!((risk.uniques.count.high.unwrap() - 20_f64.ln() / -(0.9_f64.ln())).abs() < 1e-6);
}

#[test]
fn one_method_gives_what_it_gives_beside_the_others() {
    for population in [30_162, 100_540, 301_620, 3_016_200] {
        let sample = sample(ADULT_SIX, population);
        let risk = population_risk(&sample);
        assert_eq!(uniqueness(&sample, None), Ok(risk.uniques));
        for outcome in &risk.methods {
            let alone = uniqueness(&sample, Some(outcome.method));
            assert_eq!(
                alone.ok().map(|found| found.share),
                outcome.share,
                "{population} {:?}",
                outcome.method
            );
        }
    }
    let counted = uniqueness(&sample(ADULT_SIX, 40_000), Some(Method::Counted));
    assert_eq!(counted, Err(Failure::NotCounted));
}

/// The cost for each table in a search that needs population uniqueness.
#[test]
fn a_figure_is_cheap_enough_for_a_search_over_many_tables() {
    let sample = sample(ADULT_NINE, 301_620);
    let start = std::time::Instant::now();
    for _ in 0..100 {
        assert!(uniqueness(std::hint::black_box(&sample), None).is_ok());
    }
    let each = start.elapsed() / 100;
    println!("rule: {each:?} each");
    // It takes 0.2 ms on a machine that is also used by others. The limit is the time that a user
    // would notice.
    assert!(each.as_millis() < 20, "{each:?}");
    let start = std::time::Instant::now();
    let all = population_risk(std::hint::black_box(&sample));
    println!("all figures: {:?}, {:?}", start.elapsed(), all.uniques.share);
}

/// 40 million records are cheap, because every sum has a closed form.
#[test]
fn tens_of_millions_of_records_are_no_burden() {
    let sizes: Vec<(u64, u64)> = (1..4000_u64)
        .map(|size| (size, (4_000_000.0 / (size as f64).powf(1.9)) as u64))
        .filter(|(_, n)| *n > 0)
        .collect();
    let records: u64 = sizes.iter().map(|(size, n)| size * n).sum();
    let start = std::time::Instant::now();
    let risk = population_risk(&sample(&sizes, records * 30));
    println!("{records} records in {:?}: {:?}", start.elapsed(), risk.uniques);
    assert!(records > 20_000_000 && risk.uniques.method == Method::Pitman);
    assert!(risk.uniques.share.value > 0.001 && risk.uniques.share.high.unwrap() < risk.ceiling);
}

/// The mean of estimate / truth, and the number of intervals that contained the truth. The figures
/// are for the uniques by each method and by the rule, and for right matches.
struct Trial {
    ratio: [f64; 5],
    held: [u32; 5],
    given: [u32; 5],
}

const PIT: usize = 0;
const ZAY: usize = 1;
const SNB: usize = 2;
const RULE: usize = 3;
const MATCH: usize = 4;

fn trial(
    name: &str,
    people: &People,
    fraction: f64,
    repeats: u32,
    random: &mut FixedRandom,
) -> Trial {
    let mut trial = Trial { ratio: [0.0; 5], held: [0; 5], given: [0; 5] };
    let uniques = people.uniques();
    for _ in 0..repeats {
        let (sample, right) = people.sample(fraction, random);
        let risk = population_risk(&sample);
        assert!(
            uniques <= risk.ceiling,
            "the ceiling fails once in twenty, but not with these seeds"
        );
        let shares =
            risk.methods.iter().map(|outcome| outcome.share).chain([Some(risk.uniques.share)]);
        let figures =
            shares.map(|share| (share, uniques)).chain([(Some(risk.matches.marketer), right)]);
        for (i, (figure, truth)) in figures.enumerate() {
            if let Some(figure) = figure {
                trial.given[i] += 1;
                trial.ratio[i] += figure.value / truth;
                let inside = figure.low.unwrap() <= truth && truth <= figure.high.unwrap();
                trial.held[i] += u32::from(inside);
            }
        }
    }
    for (ratio, given) in trial.ratio.iter_mut().zip(trial.given) {
        *ratio /= f64::from(given);
    }
    println!(
        "{name:16} N={:6} uniques {uniques:.3} f={fraction:4}  estimate/truth (intervals that held \
         of {repeats}): Pitman {:.2} ({})  Zayatz {:.2} ({})  SNB {:.2} ({})  rule {:.2} ({})  \
         matches {:.2} ({})",
        people.len(),
        trial.ratio[PIT],
        trial.held[PIT],
        trial.ratio[ZAY],
        trial.held[ZAY],
        trial.ratio[SNB],
        trial.held[SNB],
        trial.ratio[RULE],
        trial.held[RULE],
        trial.ratio[MATCH],
        trial.held[MATCH],
    );
    trial
}

/// If the model holds, the estimate and its interval are right.
#[test]
fn populations_of_pitmans_process_are_estimated_within_their_intervals() {
    let mut random = FixedRandom(1);
    for (theta, alpha) in [(50.0, 0.5), (800.0, 0.2)] {
        let people = People::pitman(60_000, theta, alpha, &mut random);
        for fraction in [0.01, 0.05, 0.1] {
            let found =
                trial(&format!("Pitman {theta} {alpha}"), &people, fraction, 20, &mut random);
            assert!(found.held[RULE] >= 17 && found.held[MATCH] >= 17, "{:?}", found.held);
            assert!(
                (0.85..1.2).contains(&found.ratio[PIT]) && (0.9..1.1).contains(&found.ratio[MATCH])
            );
        }
    }
}

/// The model of SNB, with sampling fractions at which the number of classes can be estimated.
#[test]
fn slide_negative_binomial_populations_are_estimated_by_snb() {
    let mut random = FixedRandom(2);
    let people = People::geometric(20_000, 0.4, &mut random);
    let found = trial("geometric", &people, 0.6, 20, &mut random);
    assert!(found.held[SNB] >= 17 && (found.ratio[SNB] - 1.0).abs() < 0.02);
    assert!(found.ratio[ZAY] > found.ratio[SNB], "the rule takes the smaller, which is right here");
}

/// Populations that follow no model: tables with independent attributes, and lognormal classes. The
/// rule errs upwards, which is the safe side. At small fractions, it errs by a factor of up to 3
/// for uniques, and 1.6 for matches. Zayatz alone errs by a factor of 8.
#[test]
fn populations_unlike_the_models_are_not_understated() {
    let mut random = FixedRandom(3);
    let populations = [
        ("lognormal", People::lognormal(12_000, 0.0, 1.5, &mut random)),
        ("attributes", People::attributes(60_000, &[2, 70, 5, 16, 14], &mut random)),
        ("fine attributes", People::attributes(60_000, &[2, 90, 5, 16, 30, 40], &mut random)),
    ];
    for (name, people) in &populations {
        for fraction in [0.02, 0.05, 0.099, 0.3, 0.6] {
            let found = trial(name, people, fraction, 6, &mut random);
            assert!((0.9..3.2).contains(&found.ratio[RULE]), "{:?}", found.ratio);
            assert!((0.97..1.7).contains(&found.ratio[MATCH]), "{:?}", found.ratio);
        }
    }
}

proptest! {
    #[test]
    fn figures_are_shares_and_intervals_hold_their_estimate(
        sizes in prop::collection::btree_map(1_u64..400, 1_u64..3000, 1..30),
        factor in 1.0_f64..2000.0,
    ) {
        let records: u64 = sizes.iter().map(|(size, n)| size * n).sum();
        let sample =
            Sample::new(&sizes, Population::Size((records as f64 * factor) as u64)).unwrap();
        let risk = population_risk(&sample);
        let matches = &risk.matches;
        let shares = risk.methods.iter().filter_map(|outcome| outcome.share);
        for share in shares.chain(
            [risk.uniques.share, matches.marketer, matches.journalist.average]
        ) {
            prop_assert!((0.0..=1.0).contains(&share.value), "{share:?}");
            if let (Some(low), Some(high)) = (share.low, share.high) {
                prop_assert!(low <= share.value && share.value <= high, "{share:?}");
            }
        }
        prop_assert!((0.0..=1.0).contains(&risk.ceiling));
        let smallest = *sizes.keys().next().unwrap() as f64;
        prop_assert!(matches.journalist.maximum <= 1.0 / smallest);
        prop_assert_eq!(population_risk(&sample), risk);
    }
}
