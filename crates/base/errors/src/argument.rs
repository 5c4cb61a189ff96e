//! Chooses, by its type, how the macros write an argument into Chinese text.
//!
//! Method resolution on `&&&Argument` tries the three traits in this order.

use crate::{Coded, Language};

pub struct Argument<'a, T: ?Sized>(pub &'a T);

pub trait Translated {
    fn in_chinese(&self) -> String;
}

impl<T: Coded + ?Sized> Translated for &&Argument<'_, T> {
    fn in_chinese(&self) -> String {
        self.0.to_message().in_language(Language::Zh).to_owned()
    }
}

/// Lacks `Display`, so that an error without a translation does not compile.
pub struct ErrorMustImplementCoded;

pub trait Untranslated {
    fn in_chinese(&self) -> ErrorMustImplementCoded {
        ErrorMustImplementCoded
    }
}

impl<T: std::error::Error + ?Sized> Untranslated for &Argument<'_, T> {}

pub trait Plain<'a, T: ?Sized> {
    fn in_chinese(&self) -> &'a T;
}

impl<'a, T: ?Sized> Plain<'a, T> for Argument<'a, T> {
    fn in_chinese(&self) -> &'a T {
        self.0
    }
}
