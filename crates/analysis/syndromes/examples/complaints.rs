//! Prints the syndromes of each reason for a visit on standard input, one a line.

#![expect(clippy::print_stdout, reason = "an example for the terminal")]

use medveil_syndromes::syndrome::Presentation;

fn main() -> std::io::Result<()> {
    for line in std::io::stdin().lines() {
        let visit = Presentation { texts: vec![line?], ..Presentation::default() };
        println!("{:?}", visit.syndromes());
    }
    Ok(())
}
