//! De-identification of Chinese and English clinical text: detection and surrogates.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! Three layers look at a text, and what any of them finds is removed:
//!
//! | [layer](Layer) | finds | by |
//! |---|---|---|
//! | record | the patient's and the staff's names, numbers, addresses | [what is known](Known) |
//! | pattern | identity cards, telephones, record numbers, dates | form, check digit, context |
//! | model | names, addresses, places, organisations | a small trained model of sequences |
//!
//! ```
//! use medveil_notes::{Cleaner, Known, Tags};
//!
//! let known = Known::new([]);
//! let mut out = String::new();
//! Cleaner::default().clean("患者张建国，电话13812345678。", &[&known], &Tags, &mut out);
//! assert_eq!(out, "患者[姓名]，电话[电话号码]。");
//! ```
//!
//! Each [finding](Finding) has its [reason](Reason).
//!
//! Words of medicine stay, also where they are called after people: 霍奇金淋巴瘤, a Foley catheter.
//!
//! A [language model](language) can join the third layer. It finds more Chinese names, slowly.
//!
//! Cleaning is a pure function, with the same outcome on every machine. **No method finds
//! everything**: measure on notes of your own ([`corpus`], [`score`]).
//!
//! # Modules
//! | module | subject |
//! |---|---|
//! | `cleaner`, `finding`, `reason` | the three layers together; what they find, and why |
//! | `chinese` | the bounds of Chinese names and organisations |
//! | `known`, `needles` | identifiers that are known beforehand; the search for them |
//! | [`model`], `token` | the trained model; the tokens that it reads |
//! | `context`, `terms` | rules on neighbouring words; lists of words, names and medical terms |
//! | `informal`, `demographics`, `cues` | abbreviated dates and places; age, sex and the like |
//! | `shorthand` | dates, people and hospitals in the telegraphic style of ward notes |
//! | `facts` | the doses, scores, past ages and exposures that stay |
//! | `coordinates` | latitudes and longitudes |
//! | `garbled` | Chinese that was decoded in the wrong character set |
//! | `record`, `characters` | a patient's own details; pinyin and traditional characters |
//! | `spelling` | whether an unlisted word is spelt like a term or like a name |
//! | [`language`] | the optional language model |
//! | `lexicon`, `trie`, [`vocabulary`] | places and medical words; the rarity of Chinese words |
//! | `word_table` | the look-up table of the large word lists |
//! | `stand_in`, `replacement` | tags and surrogates; the places where they were put |
//! | `stream`, `markup`, `plain`, `ocr` | long notes; XHTML; invisible characters; stray spaces |
//! | `site`, `misspelt` | a site's own words and patterns; known names with a typing error |
//! | [`corpus`], [`score`] | labelled notes; how well they are cleaned |

mod characters;
mod chinese;
mod cleaner;
mod context;
mod coordinates;
pub mod corpus;
mod cues;
mod demographics;
mod facts;
mod finding;
mod garbled;
mod informal;
mod known;
pub mod language;
mod lexicon;
mod markup;
mod misspelt;
pub mod model;
mod needles;
mod ocr;
mod plain;
mod reason;
mod record;
mod replacement;
pub mod score;
mod shorthand;
mod site;
mod spelling;
mod squeezed;
mod stamps;
mod stand_in;
mod stream;
mod terms;
mod token;
mod trie;
pub mod vocabulary;
mod word_table;

pub use cleaner::{Cleaner, Note, Scope};
pub use context::{heading_kind, is_everyday_label, named_in_label, with_year};
pub use coordinates::has_coordinates;
pub use demographics::{DEMOGRAPHICS, concerns_relative, without_age_thresholds};
pub use facts::ages::age_band;
pub use finding::{Finding, Layer};
pub use informal::short_dates::Days;
pub use known::{Known, Spellings};
pub use language::{EnglishModel, LanguageModel};
pub use lexicon::COMMON_WORDS;
pub use markup::with_letters;
pub use medveil_identifiers::kind::Kind;
pub use model::Model;
pub use reason::Reason;
pub use record::find_mentions;
pub use replacement::{Cleaned, Replacement, keep_layout, write_replaced};
pub use site::{SiteRuleError, SiteRules};
pub use stamps::{is_time_zone, moved_weekday};
pub use stand_in::{Key, StandIns, Surrogates, Tags};
pub use stream::{Decision, Removed, StreamError};
