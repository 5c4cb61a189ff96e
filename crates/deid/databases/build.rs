//! Compiles the calls of ODBC that are passed on to the driver manager, under the name that the
//! linker asks for.

fn main() {
    println!("cargo::rerun-if-changed=src/driver_manager.c");
    // Windows has its driver manager always.
    if std::env::var_os("CARGO_CFG_UNIX").is_some() {
        cc::Build::new().file("src/driver_manager.c").compile("odbc");
    }
}
