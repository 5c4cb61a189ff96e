//! Writes shares so that rounding never turns some into none, or most into all.

/// A share in percent without the sign, such as `12.5`, `<0.1` or `>99.9` for one decimal.
pub fn percentage(share: f64, decimals: usize) -> String {
    let step = (0..decimals).fold(1.0, |step: f64, _| step / 10.0);
    let [rounded, none, all] = [share * 100.0, 0.0, 100.0].map(|end| format!("{end:.decimals$}"));
    if rounded == none && share > 0.0 {
        format!("<{step:.decimals$}")
    } else if rounded == all && share < 1.0 {
        format!(">{:.decimals$}", 100.0 - step)
    } else {
        rounded
    }
}

/// `part` of `whole` in whole percent without the sign. It is rounded up, so that it understates no
/// loss.
pub fn percentage_up(part: u64, whole: u64) -> String {
    match (100 * u128::from(part)).div_ceil(whole.max(1).into()) {
        100 if part < whole => ">99".to_owned(),
        percent => percent.min(100).to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_none_is_0_and_only_all_is_100() {
        let shares = [0.0, 0.000_4, 0.125, 0.999_6, 1.0];
        assert_eq!(shares.map(|share| percentage(share, 0)), ["0", "<1", "12", ">99", "100"]);
        assert_eq!(
            shares.map(|share| percentage(share, 1)),
            ["0.0", "<0.1", "12.5", ">99.9", "100.0"]
        );
        assert_eq!(
            [0, 1, 990, 991, 1_000].map(|part| percentage_up(part, 1_000)),
            ["0", "1", "99", ">99", "100"]
        );
    }
}
