//! The years that may stand for an age or a birth. Infants, children and adults never share any.

/// A first and a last year.
pub(crate) type Years = [i64; 2];

/// The most by which a label may differ from an adult's age, unless the study states a width.
pub(crate) const ADULT_REACH: i64 = 10;

const CHILD_REACH: i64 = 3;

const ADULT_AGE: i64 = 18;

/// With the birthday unknown and dates shifted, an infant may be seen so many calendar years after
/// the year of birth.
const INFANT_YEARS: i64 = 2;

/// The labels of an age. A band around any of them that reaches the age stays within its stage.
pub(crate) fn labels_of_age(age: i64) -> Years {
    let [first, last] = stage(age);
    let reach = if age < ADULT_AGE { CHILD_REACH } else { ADULT_REACH };
    [(age - reach).max((age + first + 1) / 2), (age + reach).min((age + last) / 2)]
}

/// The labels of a year of birth, for a patient whose records begin in the year `seen`.
pub(crate) fn labels_of_birth(born: i64, seen: i64) -> Years {
    let [youngest, oldest] = match seen - born {
        age @ ..=INFANT_YEARS => [age; 2],
        // The eighteenth birthday may still have been to come.
        ADULT_AGE => [ADULT_AGE, ADULT_AGE + CHILD_REACH],
        age => labels_of_age(age),
    };
    [seen - oldest, seen - youngest]
}

/// The usual band of this width, such as 60 to 64, cut at the ends of the age's stage.
pub(crate) fn band_of_age(age: i64, width: i64) -> Years {
    let ([low, high], [first, last]) = (aligned(age, width), stage(age));
    [low.max(first), high.min(last)]
}

/// The usual band of this width, such as 1960 to 1964. It is the year alone if the band's middle
/// would put the patient into another stage.
pub(crate) fn band_of_birth(born: i64, seen: i64, width: i64) -> Years {
    let band = aligned(born, width);
    let (age, apparent_age) = (seen - born, seen - (band[0] + band[1]) / 2);
    if age > INFANT_YEARS && stage(age) == stage(apparent_age) { band } else { [born; 2] }
}

/// Numbers the ranges, such as `40-44`, that may be merged with each other.
pub(crate) fn family_of_range([low, high]: Years, width: Option<i64>) -> i64 {
    let stage = if high == 0 { 0 } else { 1 + i64::from(low >= ADULT_AGE) };
    3 * width.map_or(0, |width| low / width) + stage
}

fn stage(age: i64) -> Years {
    match age {
        ..=0 => [0, 0],
        1..ADULT_AGE => [1, ADULT_AGE - 1],
        _ => [ADULT_AGE, i32::MAX.into()],
    }
}

fn aligned(year: i64, width: i64) -> Years {
    let first = year - year.rem_euclid(width);
    [first, first + width - 1]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_band_around_a_label_leaves_the_stage_of_life() {
        for age in 0..110 {
            let [low, high] = labels_of_age(age);
            assert!(low <= age && age <= high);
            assert!((low..=high).all(|label| stage(2 * label - age) == stage(age)));
        }
    }

    #[test]
    fn stated_bands_are_cut_at_one_and_eighteen() {
        let bands = [0, 3, 16, 19, 62].map(|age| band_of_age(age, 5));
        assert_eq!(bands, [[0, 0], [1, 4], [15, 17], [18, 19], [60, 64]]);
    }

    #[test]
    fn infants_keep_their_year_of_birth() {
        assert_eq!([labels_of_birth(2023, 2024), band_of_birth(2023, 2024, 5)], [[2023; 2]; 2]);
    }
}
