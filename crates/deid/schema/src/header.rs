//! Reads the role of a column from its name: key, code, description or date.
//!
//! The detector knows what headers mean. This module knows only their grammar, and the values have
//! the last word.

use std::sync::LazyLock;

use medveil_identifiers::cell;
use serde::Deserialize;

/// The lower-case words of a column name, without its numbers.
#[derive(Clone)]
pub struct Header {
    pub words: Vec<String>,
    pub joined: String,
    /// `joined` without the words that only seem to contain a listed one.
    searchable: String,
    pub roles: &'static Roles,
}

/// The words that give a header its role. `words/headers.toml` explains each list.
#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Roles {
    pub key: String,
    key_lookalikes: String,
    pub number: String,
    pub patient: String,
    pub entity: String,
    provider: String,
    code_system: String,
    category: String,
    description: String,
    result: String,
    date: String,
    birth: String,
    false_friends: String,
}

impl Header {
    pub fn new(name: &str, roles: &'static Roles) -> Header {
        let (mut spaced, mut previous) = (String::new(), ' ');
        for c in cell::header(name).chars() {
            if c.is_uppercase() && previous.is_lowercase() || c.is_ascii() != previous.is_ascii() {
                spaced.push(' ');
            }
            spaced.extend(if c.is_alphabetic() { c } else { ' ' }.to_lowercase());
            previous = c;
        }
        let words: Vec<String> = spaced.split_whitespace().map(str::to_owned).collect();
        let joined = words.concat();
        let hidden = roles.false_friends.split_whitespace().filter(|word| joined.contains(word));
        let searchable = hidden.fold(joined.clone(), |text, word| text.replace(word, " "));
        Header { words, joined, searchable, roles }
    }

    /// A name without roles or false friends, for a caller that brings its own words.
    pub fn plain(name: &str) -> Header {
        static NO_ROLES: LazyLock<Roles> = LazyLock::new(Roles::default);
        Header::new(name, &NO_ROLES)
    }

    /// Whether it has one of these words. Long and Chinese words also count inside others.
    pub fn has(&self, list: &str) -> bool {
        list.split_whitespace().any(|word| {
            word.len() >= 5 && self.searchable.contains(word)
                || self.words.iter().any(|w| w == word)
        })
    }

    /// Like [`Header::has`], but only whole words count: `discharge` is no `charge`.
    pub fn has_whole(&self, list: &str) -> bool {
        list.split_whitespace().any(|listed| match listed.is_ascii() {
            true => self.words.iter().any(|word| word == listed),
            false => self.joined.contains(listed),
        })
    }

    /// Whether it ends in one of these words.
    pub fn ends(&self, list: &str) -> bool {
        list.split_whitespace().any(|word| {
            (word.len() >= 4 || !word.is_ascii()) && self.joined.ends_with(word)
                || self.words.last().is_some_and(|last| last == word)
        })
    }

    /// The name without its word for "id": `visit` for `visit_no`.
    pub fn stem(&self) -> &str {
        let keys = self.roles.key.split_whitespace().chain(self.roles.number.split_whitespace());
        let mut ends = keys.chain(["code", "编码"]);
        ends.find_map(|end| self.joined.strip_suffix(end)).unwrap_or(&self.joined)
    }

    pub fn is_key(&self) -> bool {
        let is_glued = |word: &String| {
            let mut lookalikes = self.roles.key_lookalikes.split_whitespace();
            word.len() >= 4
                && word.ends_with("id")
                && (self.stem_ends(&self.roles.entity)
                    || !crate::text::is_common(word) && !lookalikes.any(|end| word.ends_with(end)))
        };
        self.ends(&self.roles.key)
            || self.ends("barcode")
            || self.names_patient()
            || self.words.last().is_some_and(is_glued)
    }

    /// Whether it says "number", which may be a key or a count.
    pub fn is_number(&self) -> bool {
        self.ends(&self.roles.number)
    }

    pub fn names_patient(&self) -> bool {
        let stem = self.stem();
        stem.len() < self.joined.len()
            && (matches!(stem, "p" | "pt" | "pat" | "bene") || self.stem_ends(&self.roles.patient))
    }

    /// Whether it names staff or a place, which many patients share.
    pub fn names_provider(&self) -> bool {
        self.has(&self.roles.provider) || self.stem_ends(&self.roles.provider)
    }

    /// Whether it could be the key of any table.
    pub fn is_generic(&self) -> bool {
        self.stem().is_empty() || self.numbers_rows()
    }

    pub fn numbers_rows(&self) -> bool {
        self.joined.is_empty()
            || matches!(self.stem(), "row" | "line" | "index" | "rownames" | "unnamed" | "序")
    }

    pub fn is_code(&self) -> bool {
        let names_code = self.ends("code codes cd 编码 代码")
            && !self.stem_ends(&self.roles.entity)
            || self.ends("codeid typeid unitid statusid") && !self.has("barcode");
        (names_code || self.names_code_system()) && !self.names_patient() && !self.names_provider()
    }

    pub fn names_code_system(&self) -> bool {
        self.has(&self.roles.code_system)
    }

    /// Whether a key with this name may be a local code: `admission_type_id`.
    pub fn names_category(&self) -> bool {
        self.stem_ends(&self.roles.category)
    }

    pub fn is_description(&self) -> bool {
        self.ends(&self.roles.description)
            || self.ends("text") && (self.names_code_system() || self.has("code option choice"))
    }

    /// Whether it names a diagnosis without separators, as `admissiondx` and `diagnosisstring` do.
    pub fn names_diagnosis(&self) -> bool {
        let mut ends = "string name path text description desc".split(' ');
        let stem = ends.find_map(|end| self.joined.strip_suffix(end)).unwrap_or(&self.joined);
        self.words.len() == 1 && (stem.ends_with("dx") || stem.ends_with("diagnosis"))
    }

    pub fn is_note(&self) -> bool {
        self.ends("txt cmt cmnt msg message")
    }

    pub fn is_result(&self) -> bool {
        self.has(&self.roles.result) && !self.ends("unit units uom") || self.joined == "值"
    }

    /// Whether it clearly names a date. `time` and `day` may be durations.
    pub fn is_date(&self) -> bool {
        self.has(&self.roles.date) || self.ends("date")
    }

    pub fn is_birth(&self) -> bool {
        self.has(&self.roles.birth)
    }

    pub(crate) fn stem_ends(&self, list: &str) -> bool {
        list.split_whitespace().any(|word| self.stem().ends_with(word))
    }
}

/// Whether the name of a column or table has one of these lower-case words, which spaces separate.
/// Words of five bytes or more also count inside others.
pub fn has_word(name: &str, words: &str) -> bool {
    Header::plain(name).has(words)
}

/// A name in lower case, with only letters and digits.
pub fn compact(name: &str) -> String {
    let name = cell::header(name);
    name.chars().filter(|c| c.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

/// The name that numbered siblings share: `diag` for `DIAG_01` and `DIAG_02`. Columns that are only
/// numbered, such as `q1` and `var2`, have nothing in common.
pub fn family(name: &str) -> Option<String> {
    let name = compact(name);
    let stem = name.replace(char::is_numeric, "");
    let is_named = !is_anonymous(&stem);
    (is_named && stem.len() < name.len()).then_some(stem)
}

/// Whether a name without its numbers says only that this is a column.
pub fn is_anonymous(stem: &str) -> bool {
    const WORDS: &str = "var variable col column field item question unnamed feature attr \
                         attribute 字段 变量 问题 列";
    stem.len() < 2 || WORDS.split(' ').any(|word| word == stem)
}
