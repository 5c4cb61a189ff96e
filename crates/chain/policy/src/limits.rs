//! Limits of a text. They bound the work and the stack of its admission and of every decision.
//!
//! Some parts of Cedar are not admitted at all:
//!
//! - `like`, since no free text is compared, and matching a pattern costs length times length;
//! - the extension types `decimal`, `ipaddr` and `datetime`. Amounts are whole millionths, times
//!   are milliseconds, and no addresses are known. With these types, the rules of calendars and of
//!   parsing numbers would become rules of consensus;
//! - templates, since nobody would fill them.

/// The maximum length of a text, in bytes.
pub const MAX_BYTES: usize = 8192;

/// The maximum nesting depth of expressions. Each bracket, operator and attribute is a level, and
/// so is each link of a chain of `||`.
pub const MAX_DEPTH: usize = 32;

/// The maximum number of expressions in a text, without those in the heads of policies. It bounds
/// the cost of compiling a text and of each decision.
pub const MAX_EXPRESSIONS: usize = 1024;

/// The maximum number of policies in a text.
pub const MAX_POLICIES: usize = 32;

/// The maximum length of an `@id`, in characters.
pub const MAX_ID: usize = 64;

/// The maximum length of a `@reason`, in characters.
pub const MAX_REASON: usize = 200;
