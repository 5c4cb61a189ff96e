//! Released images as studies: whether they are whole, and how their folders are arranged.

pub(crate) mod completeness;
pub(crate) mod layout;
