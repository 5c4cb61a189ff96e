//! The actions that a rule can apply to its values.
//!
//! Each action has a file with its name in plans. It registers once in [`METHODS`], with its
//! parameters, guarantee and citation. Parsing, `--help`, the JSON Schema and the documentation use
//! this registration.
//!
//! An [`Action`] is data, and is part of the plan's digest. [`Action::prepare`] binds it to a study
//! and a place, and returns a [`Transform`]. This is a pure function of value, subject and record.
//! It is the same for a CSV cell, a Parquet value and a FHIR element.
//!
//! Several actions share `format_preserving`. `merged` belongs to
//! `pseudonymize`, and `expression` to `recode`.

use std::borrow::Cow;
use std::fmt;

use serde_json::Value;

use crate::cell;
use crate::code::calendar::Date;
use crate::image_review::ImageDecisions;
use crate::kind::{Kind, Text};
use crate::parameter::{AS_OF, day};
use crate::prf::Prf;
use crate::spans::{Pass, Span};
use crate::study::{Record, Study};

mod age_from_date;
pub(crate) mod canonical_ids;
mod clean_pixels;
mod clean_text;
mod document;
mod drop_row;
mod encrypt;
mod expression;
mod format_preserving;
mod gaussian;
pub(crate) mod generalize;
mod hash;
pub(crate) mod infer;
mod keep;
pub mod labels;
mod laplace;
pub(crate) mod listed_values;
pub(crate) mod lookup;
mod mask;
mod merged;
mod new_uid;
mod noise;
mod perturb;
pub(crate) mod plain_text;
mod pseudonymize;
mod recode;
mod redact;
pub(crate) mod review_pixels;
mod round;
mod set;
mod shift_date;
mod square_wave;
mod substitute;
mod truncate;

pub use crate::effect::{Change, Effect};
pub use crate::parameter::{AgeDay, Parameter, ParameterError, Shape};
pub use crate::refusal::Refusal;
pub use clean_pixels::PixelMask;
pub use clean_text::ShiftedDates;
pub use document::Document;
pub use drop_row::RowFilter;
pub use encrypt::Decryptor;
pub use generalize::CLASSES;
pub use merged::{Given, Merged, PseudonymSpaces};
pub use plain_text::PlainText;
pub use pseudonymize::{REVERSIBLE_MARK, Restorer};
pub use set::Assignment;
pub(crate) use shift_date::{ShiftDate, midnight};

/// Every action, in the order of the documentation.
pub const METHODS: &[&Method] = &[
    &keep::METHOD,
    &redact::METHOD,
    &mask::METHOD,
    &pseudonymize::METHOD,
    &lookup::METHOD,
    &encrypt::METHOD,
    &hash::METHOD,
    &new_uid::METHOD,
    &generalize::METHOD,
    &recode::METHOD,
    &truncate::METHOD,
    &round::METHOD,
    &age_from_date::METHOD,
    &shift_date::METHOD,
    &laplace::METHOD,
    &gaussian::METHOD,
    &square_wave::METHOD,
    &perturb::METHOD,
    &substitute::METHOD,
    &clean_text::METHOD,
    &clean_pixels::METHOD,
    &review_pixels::METHOD,
    &set::METHOD,
    &drop_row::METHOD,
    &infer::METHOD,
];

// The actions that executors choose or recognise themselves.
pub const DROP_ROW: &Method = &drop_row::METHOD;
pub const GENERALIZE: &Method = &generalize::METHOD;
pub const KEEP: &Method = &keep::METHOD;
pub const LOOKUP: &Method = &lookup::METHOD;
pub const REDACT: &Method = &redact::METHOD;

/// The action with this name.
pub fn method(name: &str) -> Option<&'static Method> {
    METHODS.iter().copied().find(|method| method.name == name)
}

/// The published description of an action.
pub struct Method {
    /// The name in plans.
    pub name: &'static str,
    /// The effect in a few words, for people who choose from a list. `None` if few people need the
    /// action.
    pub title: Option<Text>,
    /// The effect of the action, in a sentence.
    pub summary: Text,
    /// The settings.
    pub parameters: &'static [Parameter],
    /// The guarantee that it gives.
    pub guarantee: Text,
    /// The source of the method: standard and clause, or paper and theorem.
    pub citation: &'static str,
    /// The type of the results, which decides the type of a Parquet column.
    pub output: Output,
    /// The change that it makes to a value.
    pub change: Change,
    /// The values that it can read.
    pub takes: Takes,
    /// The settings that a plan for values of a kind begins with.
    pub first: fn(Option<Kind>) -> Value,
    /// Builds the action from its parameters (an object, possibly empty).
    pub parse: fn(Value) -> Result<Box<dyn Action>, ParameterError>,
}

impl PartialEq for Method {
    fn eq(&self, other: &Method) -> bool {
        self.name == other.name
    }
}

impl Method {
    /// The settings that have no default and must be given.
    pub fn required(&'static self) -> Vec<&'static str> {
        crate::parameter::required(self.parameters, &|settings| (self.parse)(settings).err())
    }
}

/// No settings: all have defaults, or nobody can choose them for the user.
fn by_default(_: Option<Kind>) -> Value {
    Value::Object(serde_json::Map::new())
}

impl fmt::Debug for Method {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Method({})", self.name)
    }
}

impl Change {
    /// The change that the action with this name makes. An unknown name means that no rule applies,
    /// so the value is removed.
    pub fn of(action: &str) -> Change {
        method(action).map_or(Change::Removed, |method| method.change)
    }
}

/// The values that an action can read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Takes {
    /// All values.
    Any,
    Dates,
    Numbers,
    /// Dates, numbers and codes.
    Figures,
}

/// The type of the values that an action writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Output {
    /// The type of the input.
    Same,
    Text,
}

/// An action with its parameters. It is data, and can be compared by its JSON form.
pub trait Action: fmt::Debug + Send + Sync {
    /// The registration of this action.
    fn method(&self) -> &'static Method;

    /// The parameters that differ from their defaults, as an object (empty for none).
    fn parameters(&self) -> Value;

    /// The action that the plan writes, if this one stands in for it under a study's calendar.
    fn replaced_by_calendar(&self) -> Option<&Value> {
        None
    }

    /// The study's needs, if the action carries them.
    fn needs(&self) -> Option<&crate::needs::Needs> {
        None
    }

    /// The epsilon and delta that each released value costs. `None` if the action gives no
    /// differential privacy.
    fn epsilon(&self) -> Option<(f64, f64)> {
        None
    }

    /// The effect on an element as a whole, with everything in it. `None` if the action needs a
    /// text.
    fn on_whole(&self) -> Option<Effect> {
        None
    }

    /// Whether it applies only to variables that the study needs.
    fn is_conditional(&self) -> bool {
        false
    }

    /// Whether it drops whole records because of their values.
    fn drops_records(&self) -> bool {
        false
    }

    /// The areas that it covers in every image, as left, top, width and height. `None` if the
    /// action does not work on pixels.
    fn covers(&self) -> Option<&[[u16; 4]]> {
        None
    }

    /// The areas that it covers in the images of certain stations.
    fn masks(&self) -> &[PixelMask] {
        &[]
    }

    /// The steward's decisions about single images, if the action carries them.
    fn reviews(&self) -> Option<&ImageDecisions> {
        None
    }

    /// What it writes into a DICOM attribute, even an absent one.
    fn assignment(&self) -> Option<&Assignment> {
        None
    }

    /// Whether the holder of the key can restore the values.
    fn is_reversible(&self) -> bool {
        self.method().change == Change::Encrypted
    }

    /// Whether it finds identifiers by heuristics, so that it may miss some.
    fn is_heuristic(&self) -> bool {
        false
    }

    /// The same action with the settings that follow from its plan, if it cleans text.
    fn with_text_rules(&self, _rules: crate::plan::TextRules) -> Option<Box<dyn Action>> {
        None
    }

    /// For an action that cleans text: the same, but it shifts dates in place of hiding them.
    fn with_shifted_dates(&self, _dates: &ShiftedDates) -> Option<Box<dyn Action>> {
        None
    }

    /// Checks that this machine has what the action needs besides the program.
    ///
    /// # Errors
    /// What is missing. That is no fault of the plan.
    fn check_installed(&self) -> Result<(), ParameterError> {
        Ok(())
    }

    /// The origin of its pseudonyms, if a plan can choose it.
    fn pseudonyms(&self) -> Option<Pseudonyms> {
        None
    }

    /// The day for which it computes ages, if it computes any.
    fn age_day(&self) -> Option<AgeDay<'_>> {
        None
    }

    /// The number from which on all values fall into one class, such as the age of the oldest.
    fn top(&self) -> Option<f64> {
        None
    }

    /// Its longest shift in days, if it truncates shifted dates.
    fn truncation(&self) -> Option<i32> {
        None
    }

    /// Binds the action to a study and a place.
    fn prepare(&self, site: &Site<'_>) -> Result<Box<dyn Transform>, ParameterError>;

    /// The transform that made the pseudonyms in releases of earlier versions, if they differ. It
    /// is needed to find patients in those releases.
    fn former(&self, _: &Site<'_>) -> Option<Box<dyn Transform>> {
        None
    }
}

/// The origin of an action's pseudonyms.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Pseudonyms {
    /// Whether they are drawn at random, and not computed with the key.
    pub random: bool,
    /// Whether they are those of a study of the consortium.
    pub linked: bool,
}

/// The JSON form of an action: its name alone, or `{name: parameters}`.
pub fn to_json(action: &dyn Action) -> Value {
    let name = action.method().name;
    match action.parameters() {
        Value::Object(map) if map.is_empty() => Value::from(name),
        parameters => serde_json::json!({ name: parameters }),
    }
}

/// The place where an action is applied.
#[derive(Debug)]
pub struct Site<'a> {
    /// The study whose keys apply.
    pub study: &'a Study,
    /// The kind of the values, if it is known.
    pub kind: Option<Kind>,
    /// A stable name of the place: the name of the column, or the path of the rule. It separates
    /// the streams of noise.
    pub label: &'a str,
}

/// A prepared action, which is a pure function on text values. It is never called for a missing or
/// empty value.
pub trait Transform: Send + Sync {
    /// Transforms one value. If it returns [`Effect::Replaced`], it has appended the new text to
    /// `out`. Otherwise, appended text is ignored.
    fn apply(&self, cell: &Cell<'_>, out: &mut String) -> Result<Effect, Refusal>;

    /// The parts of a cell on which the result depends. Callers reuse a result for cells that agree
    /// in these parts. So an action that draws noise must not return less than it reads. The
    /// default is everything.
    fn reads(&self) -> Reads {
        Reads::Record
    }

    /// [`Takes::Dates`] or [`Takes::Numbers`] if it refuses every other value as
    /// [`Refusal::NotADate`] or [`Refusal::NotANumber`]. A table then converts values from the
    /// spelling of their column.
    fn takes(&self) -> Takes {
        Takes::Any
    }

    /// Whether it looks for the people whom the record names. The caller then [tells](Record::tell)
    /// them.
    fn asks_who(&self) -> bool {
        false
    }

    /// The spans and stand-ins that it may write, if it cleans texts.
    fn span_rules(&self) -> Option<&dyn SpanRules> {
        None
    }

    /// The action for identifiers of anyone or anything but the record's patient, if it differs.
    fn for_others(&self) -> Option<&dyn Transform> {
        None
    }

    /// The pseudonyms that were given so far, if they are short enough to be shared.
    fn given(&self) -> Option<&Merged> {
        None
    }

    /// A hint that this thread is about to transform these few dozen values. It changes no result.
    fn prefetch(&self, _values: &[&str]) {}

    /// The action as a [`Tagged`] one, if it needs a single tag for each cell. The tags of many
    /// cells are then computed together.
    fn tagged(&self) -> Option<&dyn Tagged> {
        None
    }
}

/// An action whose result depends only on the cell and one keyed hash.
pub trait Tagged {
    /// The keyed hash function.
    fn prf(&self) -> &Prf;

    /// The text of a cell that is to be hashed. If the action [reads](Reads::Subject) the patient,
    /// the text depends on the patient alone.
    fn text<'a>(&self, cell: &Cell<'a>) -> Cow<'a, str>;

    /// [`Transform::apply`], with the tag of that text given.
    fn apply_tag(
        &self,
        cell: &Cell<'_>,
        tag: &[u8; 32],
        out: &mut String,
    ) -> Result<Effect, Refusal>;
}

/// The parts of a [`Cell`] on which a result depends.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Reads {
    /// Only the value.
    Value,
    /// The value and the patient.
    Subject,
    /// The value, the patient and the record. Two equal cells may have different results.
    Record,
}

/// A value with its context.
#[derive(Clone, Copy, Debug)]
pub struct Cell<'a> {
    /// The value's text, without quoting or escapes.
    pub value: Secret<'a>,
    /// The patient of the record; `None` if none is named.
    pub subject: Option<Secret<'a>>,
    /// The record, for random choices.
    pub record: &'a Record<'a>,
    /// The number of this element among repeated ones at the same place in one record.
    pub occurrence: u32,
}

/// Text that may be patient data. It is never printed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Secret<'a>(pub &'a str);

impl<'a> Secret<'a> {
    /// The normalised text (see [`crate::cell::text`]). Actions use it, so that spelling makes no
    /// difference.
    #[inline]
    pub fn text(self) -> Cow<'a, str> {
        cell::text(self.0)
    }

    /// The identity that it names (see [`crate::cell::identity`]).
    #[inline]
    pub fn identity(self) -> Cow<'a, str> {
        cell::identity(self.0)
    }
}

impl fmt::Debug for Secret<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "<{} bytes>", self.0.len())
    }
}

/// The day for which ages are computed by this setting of a plan. It is the day of the run, unless
/// the plan names another.
pub(crate) fn day_of_reckoning(
    name: &str,
    text: &str,
    study: &Study,
) -> Result<Date, ParameterError> {
    if text == AS_OF { Ok(study.day()) } else { day(name, text) }
}

/// What a plan allows `clean-text` to write. No method uses a detector or a model.
pub trait SpanRules {
    /// Tells the texts of one record apart. Equal words may be cleaned differently under another
    /// rule or for another patient, so both count.
    fn fingerprint(&self, pass: Pass, cell: &Cell<'_>, text: &str) -> u64;

    /// Whether the spans lie in the text, in order and apart, and each has a stand-in that the plan
    /// allows for its piece.
    fn allows(&self, pass: Pass, cell: &Cell<'_>, text: &str, spans: &[Span]) -> bool;

    /// Whether the study's index finds an identifier in a text. The cleaner leaves none between the
    /// spans of its [last pass](Pass::Residue).
    fn has_indexed_identifier(&self, cell: &Cell<'_>, text: &str) -> bool;

    /// Whether a text has an identifier letter for letter. One that may occur by chance does not
    /// count, nor one of a kind that the plan keeps.
    fn has_identifier(&self, text: &str, kind: Kind, identifier: &str) -> bool;
}

#[cfg(test)]
pub(crate) mod tests;
