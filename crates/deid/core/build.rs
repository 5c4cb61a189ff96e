//! The built-in plans lie outside this crate. Cargo would remember them by their absolute paths,
//! and miss their changes in another checkout that shares the build folder.

fn main() {
    println!("cargo::rerun-if-changed=../../../plans");
}
