//! Records the SHA-256 digest of a result in the audit log of an object, and prints the audit log.
//!
//! ```text
//! cargo run --release -p medveil-client --example notarise -- URL KEY_FILE KIND/ID DIGEST
//! ```

use std::error::Error;
use std::io::Write as _;

use medveil_client::{AccountKey, Client, Signer};
use medveil_ledger::ObjectRef;
use medveil_ledger::action::AuditNotarise;
use medveil_ledger::state::trail::{Reason, Step};

fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [url, key_file, object, digest] = arguments.as_slice() else {
        return Err("usage: notarise URL KEY_FILE KIND/ID DIGEST".into());
    };
    let object: ObjectRef = object.parse()?;
    let note = AuditNotarise {
        object,
        step: Step::Result,
        reason: Reason::Audit,
        details: digest.parse()?,
    };

    let signer = Signer::connect(Client::new(url)?, AccountKey::open(key_file.as_ref())?)?;
    let answer = signer.execute(note)?;
    // The client has seen the height of the transaction, so the audit log includes it.
    let trail = signer.client().get(&format!("/api/v1/audits/{object}"))?;
    writeln!(std::io::stdout(), "final at height {}\n{trail:#}", answer["height"])?;
    Ok(())
}
