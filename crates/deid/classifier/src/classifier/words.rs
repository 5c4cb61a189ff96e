//! The classifier's vocabulary, from `words/headers.toml`.

use std::sync::LazyLock;

use medveil_schema::header::Roles;
use serde::Deserialize;

macro_rules! word_lists {
    ($($name:ident)*) => {
        /// Lists of words that spaces separate. The file explains each.
        #[derive(Deserialize)]
        #[serde(deny_unknown_fields, rename_all = "kebab-case")]
        pub(super) struct Words {
            $(pub(super) $name: String,)*
        }
    };
}

word_lists! {
    measure measure_endings measure_units occasion calendar_values
    quantity duration not_a_date moment year years
    age age_compounds age_lookalikes gestation unit age_unit days weeks months
    day_of_year calendar day week month quarter dated_event not_a_part late_date housekeeping
    stay_start stay_end not_a_stay
    area_code area place_endings ward_endings vague_place any_place town building
    relative beside_relative episode credential clinical_code
    table_filler code_list template diagnosis_table
    lifetime not_a_lifetime site staff in_charge name_part maker remark clinical_text
    birth_stem year_part month_part day_part sex_stem ethnic_stem ethnic_group marital_stem
    education_stem schooling occupation_stem language home_stem name_code
    clinical_stem clinical_endings narration
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    roles: Roles,
    words: Words,
}

static FILE: LazyLock<File> = LazyLock::new(|| {
    toml::from_str(include_str!("../../words/headers.toml"))
        .expect("every test of the classifier parses this file")
});

pub(super) fn roles() -> &'static Roles {
    &FILE.roles
}

pub(super) fn words() -> &'static Words {
    &FILE.words
}

/// Whether a list has exactly this word.
pub(super) fn lists(list: &str, word: &str) -> bool {
    list.split_whitespace().any(|listed| listed == word)
}
