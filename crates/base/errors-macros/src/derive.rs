//! `#[derive(Coded)]`.

use proc_macro2::TokenStream;
use quote::{format_ident, quote};
use syn::parse::ParseStream;
use syn::{Attribute, Data, DeriveInput, Error, Expr, Fields, Ident, Result, Token};

use crate::template::Template;

pub(crate) fn expand(input: &DeriveInput) -> Result<TokenStream> {
    let name = &input.ident;
    let mut arms = Vec::new();
    match &input.data {
        Data::Struct(data) => {
            let (fields, body) = (bindings(&data.fields), body(name, &input.attrs)?);
            arms.push(quote!(Self #fields => #body));
        }
        Data::Enum(data) => {
            for variant in &data.variants {
                let name = &variant.ident;
                let attributes = [&variant.attrs[..], &input.attrs].concat();
                let (fields, body) = (bindings(&variant.fields), body(name, &attributes)?);
                arms.push(quote!(Self::#name #fields => #body));
            }
        }
        Data::Union(_) => return Err(Error::new(name.span(), "expected a struct or an enum")),
    }
    Ok(quote! {
        #[automatically_derived]
        impl ::medveil_errors::Coded for #name {
            #[allow(unused_variables, reason = "a message need not show every field")]
            #[allow(clippy::just_underscores_and_digits, reason = "tuple fields have no names")]
            fn to_message(&self) -> ::medveil_errors::Message {
                match self { #(#arms,)* }
            }
        }
    })
}

fn bindings(fields: &Fields) -> TokenStream {
    let names = fields.iter().enumerate();
    let names =
        names.map(|(at, field)| field.ident.clone().unwrap_or_else(|| format_ident!("_{at}")));
    if matches!(fields, Fields::Unnamed(_)) {
        quote!((#(#names),*))
    } else {
        quote!({ #(#names),* })
    }
}

fn body(name: &Ident, attributes: &[Attribute]) -> Result<TokenStream> {
    let find = |name: &str| attributes.iter().find(|attribute| attribute.path().is_ident(name));
    let Some(coded) = find("coded") else {
        let english = find("error").map(Attribute::parse_args::<TokenStream>).transpose()?;
        return match english.unwrap_or_default().to_string().as_str() {
            "transparent" | "\"{0}\"" => Ok(quote!(::medveil_errors::Coded::to_message(_0))),
            _ => Err(Error::new(name.span(), "add `#[coded(\"area.code\", \"Chinese text\")]`")),
        };
    };
    coded.parse_args_with(|input: ParseStream<'_>| {
        let source: Expr = input.parse()?;
        if input.parse::<Option<Token![,]>>()?.is_none() {
            return Ok(quote!(::medveil_errors::Coded::to_message(&#source)));
        }
        let (code, chinese) = (crate::code(&source)?, input.parse::<Template>()?.format());
        Ok(quote!(::medveil_errors::Message::new(#code, self.to_string(), #chinese)))
    })
}
