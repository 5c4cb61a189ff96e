//! Uses the public Rust items of the released commits, as a program of that time would. If a path,
//! field, variant, derived trait or signature changes, this crate fails to compile. Nothing runs.
//!
//! **Internal.** `generate.py` writes `uses.in` from the commits. Run it again for each release.
//!
//! It does not notice a new required method of a trait, or a change in a type of another project.
//! Crates that were released with the note that they have no stable interface are left out.

#![allow(warnings, clippy::all, reason = "the code is generated, and never runs")]

fn any<T>() -> T {
    unreachable!()
}

macro_rules! uses {
    ($($statement:tt)*) => { const _: fn() = || { $($statement)* }; };
}

macro_rules! call {
    ($function:expr, ($($argument:ty),*) -> $result:ty) => {
        let _: $result = $function($(any::<$argument>()),*);
    };
}

macro_rules! call_async {
    ($function:expr, ($($argument:ty),*) -> $result:ty) => {
        let _: $result = $function($(any::<$argument>()),*).await;
    };
}

macro_rules! methods {
    ($owner:ty; $($name:ident($($argument:ty),*) -> $result:ty;)*) => {
        $(let _: $result = <$owner>::$name($(any::<$argument>()),*);)*
    };
}

macro_rules! implements {
    ($owner:ty: $($name:ident)*) => {{
        fn implements<T: $($name +)*>() {}
        implements::<$owner>();
    }};
}

/// A struct with only public fields gains none.
macro_rules! build {
    ($owner:ty, $name:ident { $($field:tt: $kind:ty),* }) => {
        let _: $owner = $name { $($field: any::<$kind>()),* };
    };
}

macro_rules! read {
    ($owner:ty { $($field:tt: $kind:ty),* }) => {
        $(let _: &$kind = &any::<&$owner>().$field;)*
    };
}

macro_rules! variants {
    ($owner:ty, $name:ident: $($variant:ident $({ $($field:tt: $kind:ty),* })?),*) => {
        $(let _: $owner = $name::$variant { $($($field: any::<$kind>()),*)? };)*
    };
}

/// An exhaustive enum gains no variant.
macro_rules! exhaustive {
    ($owner:ty, $name:ident: $($variant:ident $({ $($field:tt: $kind:ty),* })?),*) => {
        variants!($owner, $name: $($variant $({ $($field: $kind),* })?),*);
        match *any::<&$owner>() { $($name::$variant { .. } => {})* }
    };
}

/// The same for an enum that a macro defines.
macro_rules! names {
    ($name:ident: $($variant:ident)*) => {
        match *any::<&$name>() { $($name::$variant { .. } => {})* }
    };
}

include!("uses.in");
