//! The pages for files, with a program that is built already: only this crate is compiled.
//!
//! ```text
//! cargo run --release -p medveil-desk --example desk -- target/release/medveil 8091
//! ```

use std::{error::Error, io::Write as _, path::PathBuf, sync::Arc};

use medveil_desk::{serve, tools::Program};

fn main() -> Result<(), Box<dyn Error>> {
    let mut arguments = std::env::args().skip(1);
    let program: PathBuf = arguments.next().ok_or("name the program")?.into();
    let port: u16 = arguments.next().map_or(Ok(0), |port| port.parse())?;
    // The commands run in other folders.
    let program = Program::new(program.canonicalize()?);
    serve(port, Arc::new(program), |address| {
        let _ = writeln!(std::io::stdout(), "{address}");
    })?;
    Ok(())
}
