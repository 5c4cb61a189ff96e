//! Properties that hold for any file, tested with arbitrary bytes.

use std::sync::LazyLock;

use medveil_deid_core::plan::{Plan, builtin};
use medveil_hl7::{Executor, Fault, FileError, MessageError};
use proptest::prelude::*;

use crate::common::{job, plan, run_with, study};

/// Pieces of messages, whole and broken.
const PIECES: &[&[u8]] = &[
    b"MSH|^~\\&|A||||||ADT^A01|1|P|2.5||||||",
    b"MSH#*%!$#A",
    b"UNICODE UTF-8",
    b"GB 18030-2000",
    b"PID|1||9^^^H&1.2&ISO^MR~8^^^US^SS||DOE&van^JANE||19800102|F|||1 Main St^^X^MA^02139^USA",
    b"OBX|1|NM|1^GLU^LN||182|mg/dl",
    b"OBX|2|TX|1^^L||text \\T\\ \\X41\\ \\.br\\",
    b"ZZZ|1|2^3&4",
    b"BHS|^~\\&|A",
    b"BTS|2",
    b"13800138000",
    b"\xcd\xf5^\xc0\xbc",
    "王兰".as_bytes(),
    b"\xef\xbb\xbf",
    b"\x0b",
    b"\x1c\r",
    b"\r",
    b"\r\n",
    b"\n",
    b"|",
    b"^",
    b"~",
    b"&",
    b"\\",
    b"\"\"",
    b"\x00",
    b"\x81",
];

fn bytes() -> impl Strategy<Value = Vec<u8>> {
    let piece = prop_oneof![
        9 => proptest::sample::select(PIECES).prop_map(<[u8]>::to_vec),
        1 => proptest::collection::vec(any::<u8>(), 0..4),
    ];
    let pieces = proptest::collection::vec(piece, 0..24).prop_map(|pieces| pieces.concat());
    (any::<bool>(), pieces)
        .prop_map(|(whole, rest)| if whole { [PIECES[0], b"\r", &rest].concat() } else { rest })
}

/// The plans with their executors, and whether each keeps everything.
static PLANS: LazyLock<[(Executor, Plan, bool); 3]> = LazyLock::new(|| {
    let rules = [
        ("hl7 = \"PID-5.1.2\"", "\"redact\""),
        ("hl7 = \"PID-5\"", "\"mask\""),
        ("kind = \"birth-date\"", "\"shift-date\""),
        ("hl7 = \"ZZZ-2\"", "\"keep\""),
    ];
    [
        (builtin::find("gbt-37964-controlled").unwrap().plan(), false),
        (plan("invalid = \"redact\"", &rules), false),
        (plan("unmatched = \"keep\"", &[]), true),
    ]
    .map(|(plan, keeps_all)| (Executor::new(&plan, &study(), None).unwrap(), plan, keeps_all))
});

proptest! {
    #[test]
    fn what_is_refused_leaves_nothing_and_what_is_kept_stays(bytes in bytes()) {
        let study = study();
        let noise = study.noise("f");
        let record = noise.record(0, [0; 32]);
        for (executor, _, keeps_all) in PLANS.iter() {
            let (mut scratch, mut out, mut next) = (executor.scratch(), Vec::new(), Vec::new());
            if executor.message(&bytes, &record, &mut scratch, &mut out) != Ok(None) {
                prop_assert!(out.is_empty());
                continue;
            }
            let again = executor.message(&out, &record, &mut executor.scratch(), &mut next);
            let unread =
                |error: MessageError| !matches!(error.fault, Fault::Refused(_) | Fault::Untold);
            prop_assert!(!again.is_err_and(unread), "what was released is no message");
            prop_assert!(!keeps_all || bytes.ends_with(&out));
        }
    }

    #[test]
    fn what_is_released_can_be_proved(bytes in bytes(), more in bytes()) {
        for (executor, plan, _) in PLANS.iter() {
            // It checks the release itself.
            let done = run_with(executor, plan, &[&bytes[..], &more].concat(), &job(1, 1));
            let Err(FileError::Message { error, .. }) = done else { continue };
            prop_assert_ne!(error.fault, Fault::Distorted);
        }
    }

    #[test]
    fn a_file_is_the_same_in_blocks_of_any_size(bytes in bytes(), more in bytes()) {
        // The file is long enough for several blocks.
        let filler = [PIECES[0], b"\rNTE|1||", &[b'x'; 900], b"\r"].concat().repeat(150);
        let file = [&bytes[..], b"\r", &filler, &more].concat();
        let (executor, plan, _) = &PLANS[0];
        let small = run_with(executor, plan, &file, &job(1, 1));
        let large = run_with(executor, plan, &file, &job(3, 256 << 20));
        match (small, large) {
            (Ok(small), Ok(large)) => prop_assert!(
                small.out == large.out && small.outcome.rules == large.outcome.rules
            ),
            (small, large) => prop_assert_eq!(
                small.err().map(|e| e.to_string()), large.err().map(|e| e.to_string())
            ),
        }
    }
}
