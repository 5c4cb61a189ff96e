//! The two languages of the product, and sentences in both.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! [`Text`] is the one type for text in both languages. [`Words`] is its name where the text is
//! made at run time.
//!
//! | you need | write |
//! |---|---|
//! | both languages, to choose later | `Text::new(en, zh)` |
//! | the same, made at run time | `words!(en, zh)` formats; `words(en, zh)` takes strings |
//! | the language that is known here | [`Language::say`] |
//! | an error, which also has a code | `message!` or `#[coded]` of `medveil-errors` |
//!
//! Keep both languages side by side: no `(en, zh)` tuples, and no second function or table for
//! Chinese. Branch on the language only where the two need a different structure.
//!
//! ```
//! use medveil_words::{Language, Text, words};
//!
//! const DONE: Text = Text::new("done", "已完成");
//! assert_eq!(DONE.in_language(Language::Zh), "已完成");
//!
//! let rows = 3;
//! assert_eq!(words!("{rows} rows", "{rows} 行").in_language(Language::Zh), "3 行");
//! assert_eq!(Language::En.say("done", "已完成"), "done");
//! ```

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

/// A language of the product.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Language {
    /// English.
    En,
    /// Chinese.
    Zh,
}

impl Language {
    /// The tag of BCP 47, as HTML has it.
    pub const fn tag(self) -> &'static str {
        match self {
            Language::En => "en",
            Language::Zh => "zh-Hans",
        }
    }

    /// The language of a tag such as `zh-CN`. `None` if the product doesn't have it.
    pub fn of_tag(tag: &str) -> Option<Self> {
        match tag.get(..2)?.to_ascii_lowercase().as_str() {
            "zh" => Some(Language::Zh),
            "en" => Some(Language::En),
            _ => None,
        }
    }

    /// The one of two texts that is in this language.
    pub const fn say<'a>(self, en: &'a str, zh: &'a str) -> &'a str {
        match self {
            Language::En => en,
            Language::Zh => zh,
        }
    }

    /// This language's part of a bilingual name. Any other name is returned whole.
    ///
    /// ```
    /// use medveil_words::Language;
    ///
    /// assert_eq!(Language::Zh.part_of("第一医院 First Hospital"), "第一医院");
    /// assert_eq!(Language::En.part_of("First Hospital 第一医院"), "First Hospital");
    /// ```
    pub fn part_of(self, name: &str) -> &str {
        let is_chinese = |text: &str| text.chars().any(|c| matches!(c, '\u{3400}'..='\u{9fff}'));
        for (at, _) in name.match_indices(' ') {
            let (first, rest) = (&name[..at], name[at..].trim_start());
            if is_chinese(first) && !is_chinese(rest) {
                return self.say(rest, first);
            }
            if !is_chinese(first) && rest.split(' ').next().is_some_and(is_chinese) {
                return self.say(first, rest);
            }
        }
        name
    }
}

/// A sentence in both languages. `Text<String>` is a sentence that is made at run time.
#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    Serialize,
    Deserialize,
    BorshSerialize,
    BorshDeserialize,
)]
pub struct Text<S = &'static str> {
    /// English.
    pub en: S,
    /// Chinese.
    pub zh: S,
}

/// A sentence that is made at run time.
pub type Words = Text<String>;

impl<S> Text<S> {
    /// A text from its English and its Chinese.
    pub const fn new(en: S, zh: S) -> Self {
        Self { en, zh }
    }

    /// Keeps one language, and drops the other.
    pub fn into_language(self, language: Language) -> S {
        match language {
            Language::En => self.en,
            Language::Zh => self.zh,
        }
    }
}

impl Text {
    /// The sentence in one language.
    pub const fn in_language(self, language: Language) -> &'static str {
        language.say(self.en, self.zh)
    }
}

impl Words {
    /// The sentence in one language.
    pub fn in_language(&self, language: Language) -> &str {
        language.say(&self.en, &self.zh)
    }
}

impl From<Text> for Words {
    fn from(text: Text) -> Words {
        Words { en: text.en.to_owned(), zh: text.zh.to_owned() }
    }
}

/// [`Words`] from two strings.
pub fn words(en: impl Into<String>, zh: impl Into<String>) -> Words {
    Words { en: en.into(), zh: zh.into() }
}

/// Formats [`Words`]. Positional arguments serve both languages, and are evaluated for each.
#[macro_export]
macro_rules! words {
    ($en:literal, $zh:literal $(, $argument:expr)* $(,)?) => {
        $crate::Words {
            en: ::std::fmt::format(format_args!($en $(, $argument)*)),
            zh: ::std::fmt::format(format_args!($zh $(, $argument)*)),
        }
    };
}

/// A number with the English words that agree with it.
///
/// ```
/// use medveil_words::counted;
///
/// assert_eq!(counted(1, "class is", "classes are"), "1 class is");
/// assert_eq!(counted(0, "class is", "classes are"), "0 classes are");
/// ```
pub fn counted(number: impl std::fmt::Display, one: &str, many: &str) -> String {
    let number = number.to_string();
    format!("{number} {}", if number == "1" { one } else { many })
}

/// Makes an enum of reasons. Each has the values that were compared, a name for programs, whose
/// meaning never changes, and a message in both languages.
///
/// ```
/// medveil_words::reasons! {
///     /// Why the door is closed.
///     pub enum Closed {
///         /// It is too early.
///         Early {
///             /// The hour at which it opens.
///             opens: u64,
///         } = "door.early", "the door opens at {opens}", "{opens} 点开门";
///     }
/// }
/// let reason = Closed::Early { opens: 9 };
/// assert_eq!((reason.name(), reason.words().en.as_str()), ("door.early", "the door opens at 9"));
/// ```
#[macro_export]
macro_rules! reasons {
    (
        $(#[$meta:meta])*
        pub enum $enum:ident {
            $(
                $(#[$doc:meta])*
                $variant:ident {
                    $($(#[$field_doc:meta])* $field:ident: $type:ty),* $(,)?
                } = $name:expr, $en:literal, $zh:literal;
            )*
        }
    ) => {
        $(#[$meta])*
        #[derive(Clone, Debug, PartialEq, Eq)]
        pub enum $enum {
            $($(#[$doc])* $variant { $($(#[$field_doc])* $field: $type),* },)*
        }

        impl $enum {
            /// The names of all reasons.
            pub const NAMES: &[&str] = &[$($name),*];

            /// The name for programs.
            pub fn name(&self) -> &'static str {
                match self { $($enum::$variant { .. } => $name,)* }
            }

            /// The message, with the values.
            #[allow(unused_variables, reason = "a message need not name every value")]
            pub fn words(&self) -> $crate::Words {
                match self {
                    $($enum::$variant { $($field),* } => {
                        $crate::Words { en: format!($en), zh: format!($zh) }
                    })*
                }
            }
        }
    };
}
