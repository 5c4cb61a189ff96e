//! ZIP prefixes in which nobody lives. Safe Harbor allows a prefix only for over 20,000 people.

use crate::code::zip3;

/// The assigned prefixes without a population in the American Community Survey of 2022 that
/// [`zip3::is_restricted`] lacks. They serve post office boxes, agencies and firms. The survey
/// omits 008 and 969, whose islands have their own census.
const UNPOPULATED: [&str; 21] = [
    "005", "055", "192", "311", "332", "375", "399", "459", "509", "555", "569", "649", "733",
    "842", "876", "885", "888", "889", "901", "938", "942",
];

/// Like [`zip3::generalize`], but also withholds these prefixes.
pub(super) fn generalize(zip: &str, out: &mut String) -> bool {
    let start = out.len();
    let is_zip = zip3::generalize(zip, out);
    if UNPOPULATED.contains(&&out[start..]) {
        out.replace_range(start.., zip3::WITHHELD);
    }
    is_zip
}
