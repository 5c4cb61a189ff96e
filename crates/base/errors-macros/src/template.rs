//! Chinese format strings, whose arguments are translated too.

use std::collections::BTreeSet;

use proc_macro2::TokenStream;
use quote::{ToTokens, quote};
use syn::parse::{Parse, ParseStream};
use syn::{Error, Expr, Ident, LitStr, Result, Token};

pub(crate) struct Template {
    pub(crate) text: LitStr,
    /// Positional arguments. Named placeholders capture variables, as in `format!`.
    pub(crate) arguments: Vec<Expr>,
}

impl Parse for Template {
    fn parse(input: ParseStream<'_>) -> Result<Self> {
        let text: LitStr = input.parse()?;
        if text.value().is_ascii() {
            return Err(Error::new(text.span(), "expected Chinese text"));
        }
        let mut arguments = Vec::new();
        while input.parse::<Option<Token![,]>>()?.is_some() && !input.is_empty() {
            arguments.push(input.parse()?);
        }
        Ok(Self { text, arguments })
    }
}

impl Template {
    pub(crate) fn format(&self) -> TokenStream {
        let text = &self.text;
        let positional = self.arguments.iter().map(translated);
        let names: Vec<_> =
            placeholders(text).iter().map(|name| Ident::new(name, text.span())).collect();
        let values = names.iter().map(translated);
        quote!({
            #[allow(unused_imports, reason = "each argument uses one of these traits")]
            use ::medveil_errors::argument::{Plain as _, Translated as _, Untranslated as _};
            format!(#text #(, #positional)* #(, #names = #values)*)
        })
    }
}

/// The variables that a format string captures.
pub(crate) fn placeholders(text: &LitStr) -> BTreeSet<String> {
    let text = text.value().replace("{{", "");
    let names = text.split('{').skip(1).filter_map(|rest| rest.split(['}', ':']).next());
    let is_variable = |name: &&str| name.starts_with(|first: char| !first.is_ascii_digit());
    names.filter(is_variable).map(str::to_owned).collect()
}

fn translated(value: &impl ToTokens) -> TokenStream {
    quote!((&&&::medveil_errors::argument::Argument(&(#value))).in_chinese())
}
