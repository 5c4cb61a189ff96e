//! The macros of `medveil-errors`, which re-exports and documents them.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.

mod derive;
mod template;

use proc_macro::TokenStream;
use proc_macro2::TokenStream as Tokens;
use quote::quote;
use syn::parse::{ParseStream, Parser as _};
use syn::{DeriveInput, Error, Expr, ExprLit, Lit, LitStr, Result, Token};

use template::{Template, placeholders};

/// Implements `Coded`. The English text is the type's `Display`.
///
/// Each variant needs `#[coded(CODE, "Chinese", arguments..)]` or `#[coded(CAUSE)]`, unless it is
/// `#[error(transparent)]` or `#[error("{0}")]`. Tuple fields are named `_0`, `_1`.
#[proc_macro_derive(Coded, attributes(coded))]
pub fn coded(input: TokenStream) -> TokenStream {
    finish(syn::parse::<DeriveInput>(input).and_then(|input| derive::expand(&input)))
}

/// `message!(CODE, "English", "Chinese", arguments..)` formats a `Message`.
#[proc_macro]
pub fn message(input: TokenStream) -> TokenStream {
    let parser = |input: ParseStream<'_>| {
        let code = code(&input.parse()?)?;
        input.parse::<Token![,]>()?;
        bilingual(&code, input)
    };
    finish(parser.parse(input))
}

/// `phrase!("English", "Chinese", arguments..)` formats a part of a message. It has no code.
#[proc_macro]
pub fn phrase(input: TokenStream) -> TokenStream {
    let parser = |input: ParseStream<'_>| bilingual(&quote!(::medveil_errors::OTHER), input);
    finish(parser.parse(input))
}

fn bilingual(code: &Tokens, input: ParseStream<'_>) -> Result<Tokens> {
    let english: LitStr = input.parse()?;
    input.parse::<Token![,]>()?;
    let chinese: Template = input.parse()?;
    if placeholders(&english) != placeholders(&chinese.text) {
        return Err(Error::new(english.span(), "both languages must have the same placeholders"));
    }
    let (arguments, chinese) = (&chinese.arguments, chinese.format());
    Ok(quote!(::medveil_errors::Message::new(#code, format!(#english #(, #arguments)*), #chinese)))
}

/// A literal code, or the code of the cause that the expression names.
fn code(source: &Expr) -> Result<Tokens> {
    let Expr::Lit(ExprLit { lit: Lit::Str(code), .. }) = source else {
        return Ok(quote!(::medveil_errors::Coded::to_message(&#source).code()));
    };
    let is_word = |word: &str| {
        !word.is_empty()
            && word.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'_'))
    };
    match code.value().split_once('.') {
        Some((area, name)) if is_word(area) && is_word(name) => Ok(quote!(#code)),
        _ => Err(Error::new(code.span(), "a code has the form `area.snake_case`")),
    }
}

fn finish(tokens: Result<Tokens>) -> TokenStream {
    tokens.unwrap_or_else(Error::into_compile_error).into()
}
