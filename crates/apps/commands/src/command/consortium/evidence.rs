//! Reads and verifies evidence files, for `medveil verify` and `medveil audit export`.

use std::path::Path;
use std::time::{Duration, Instant};

use chrono::DateTime;
use medveil_evidence::{MAGIC, ReadError, Reading, Statement};
use medveil_ledger::Genesis;
use medveil_steward::command::text_file;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde_json::{Value, json};

/// The largest file that is read, in bytes: the limit of an evidence file.
const MAX_BYTES: u64 = medveil_chain::MAX_EVIDENCE_BYTES as u64;

/// The bytes of a file that begins like evidence. `None` for other files, and for those that cannot
/// be opened.
pub fn evidence_in(path: &Path) -> Result<Option<Vec<u8>>, Failure> {
    use std::io::Read as _;
    let fail = |error: std::io::Error| Failure::unusable(format!("{}: {error}", path.display()));
    let Ok(file) = std::fs::File::open(path) else { return Ok(None) };
    let mut bytes = Vec::new();
    let mut head = file.take(MAX_BYTES + 1);
    // A folder can be opened, but reading it fails here.
    if (&mut head).take(MAGIC.len() as u64).read_to_end(&mut bytes).is_err() || bytes != MAGIC {
        return Ok(None);
    }
    head.read_to_end(&mut bytes).map_err(fail)?;
    Ok(Some(bytes))
}

/// Reads a genesis file.
pub fn genesis(path: &Path) -> Result<Genesis, Failure> {
    let fail =
        |error: &dyn std::fmt::Display| Failure::unusable(format!("{}: {error}", path.display()));
    let text = text_file::read(path)?;
    Genesis::from_toml(&text).map_err(|error| fail(&error))
}

/// Checks a file and prints its statements.
pub fn verify(
    bytes: &[u8],
    genesis_file: Option<&Path>,
    as_json: bool,
    console: &Console,
) -> Result<(), Failure> {
    let Some(genesis_file) = genesis_file else {
        let message = console.text(
            "an evidence file is checked against the genesis of its chain: use --genesis FILE",
            "核验证据文件需要其所属链的创世文件：请用 --genesis 指定",
        );
        return Err(Failure::unusable(message));
    };
    let genesis = genesis(genesis_file)?;
    let start = Instant::now();
    let read = medveil_evidence::read(bytes, &genesis);
    let elapsed = start.elapsed();
    match &read {
        Ok(reading) if as_json => console.json(&as_value(reading, bytes.len(), elapsed))?,
        Ok(reading) => print(reading, console)?,
        Err(refused) if as_json => {
            let words = refused.words();
            console.json(
                &json!({ "holds": false, "difference": words.en, "difference_zh": words.zh }),
            )?;
        }
        Err(refused) => {
            console.print(format_args!(
                "{}  {}",
                console.text("FAILED", "不成立"),
                error_text(refused, console)
            ))?;
        }
    }
    match read {
        Ok(_) => Ok(()),
        Err(_) => Err(Failure::Refused(
            console
                .text("the evidence is not valid on this chain", "该证据在此链上不成立")
                .to_owned(),
        )),
    }
}

/// The reason why a file is not evidence, in the user's language.
pub fn error_text(refused: &ReadError, console: &Console) -> String {
    in_language(&refused.words(), console).to_owned()
}

/// The statements of a file, as JSON.
pub fn as_value(reading: &Reading, bytes: usize, elapsed: Duration) -> Value {
    let statements: Vec<Value> = reading
        .statements
        .iter()
        .map(|statement| {
            let mut value = serde_json::to_value(statement).expect("statements have string keys");
            value["words"] = json!(statement.words());
            if let Statement::History(history) = statement {
                for (period, version) in history.versions.iter().zip(0..) {
                    value["versions"][version as usize]["words"] = json!(period.words());
                }
            }
            value
        })
        .collect();
    json!({
        "holds": true, "kind": "evidence", "chain": reading.chain, "chain_id": reading.chain_id,
        "at": reading.at,
        "time": time(reading.at.time_ms), "statements": statements, "bytes": bytes,
        "elapsed_ms": elapsed.as_secs_f64() * 1e3,
    })
}

/// Prints the statements of a file.
pub fn print(reading: &Reading, console: &Console) -> Result<(), Failure> {
    let (chain, at) = (&reading.chain, &reading.at);
    let (height, time, changes) = (at.height, time(at.time_ms), at.validator_changes);
    let as_of = console.say(
        format!(
            "chain `{chain}`, as of height {height} ({time}); {changes} changes of validators \
             since the genesis were checked"
        ),
        format!(
            "链 `{chain}`，截至高度 {height}（{time}）；已逐一核验创世以来的 {changes} \
                 次验证者变更"
        ),
    );
    console.print(format_args!("{}  {as_of}", console.text("holds ", "成立  ")))?;
    for statement in &reading.statements {
        console.print(format_args!("        {}", in_language(&statement.words(), console)))?;
        if let Statement::History(history) = statement {
            for period in &history.versions {
                console
                    .print(format_args!("          {}", in_language(&period.words(), console)))?;
            }
        }
    }
    Ok(())
}

fn in_language<'a>(words: &'a medveil_evidence::Words, console: &Console) -> &'a str {
    console.text(&words.en, &words.zh)
}

/// Formats a time of the ledger.
pub fn time(time_ms: u64) -> String {
    let time = i64::try_from(time_ms).ok().and_then(DateTime::from_timestamp_millis);
    time.map_or_else(
        || format!("{time_ms} ms"),
        |time| time.format("%Y-%m-%d %H:%M:%S%.3f UTC").to_string(),
    )
}
