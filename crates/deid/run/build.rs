//! Tells the crate its profile. Cargo's environment asks the runs of all tests to check themselves,
//! which must not slow down `cargo run --release` or a benchmark.

fn main() -> Result<(), std::env::VarError> {
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::rustc-env=PROFILE={}", std::env::var("PROFILE")?);
    Ok(())
}
