//! Labels that are true: a wider category, or the middle of a band that contains the value.
//!
//! Each age or birth accepts only a range of labels. Classes are formed so that the ranges of
//! their members overlap, and a class in which they do not shows no value. The same ranges tell
//! whether a class of an earlier delivery covers a newcomer.
//!
//! | module | job |
//! |---|---|
//! | `ruler`, `life`, `banding` | read numbers and dates, and find the labels that each accepts |
//! | `cover` | the range of labels that a value accepts |

pub(crate) mod banding;
pub(crate) mod cover;
pub(crate) mod life;
pub(crate) mod ruler;
