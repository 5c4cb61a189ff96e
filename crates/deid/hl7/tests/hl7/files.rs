//! Files as systems write them, and files that are damaged.

use medveil_deid_core::plan::{Plan, builtin};
use medveil_hl7::{FileError, hash};

use crate::common;
use crate::common::{job, plan, run, text};

fn keep() -> Plan {
    plan("unmatched = \"keep\"", &[])
}

fn message(id: usize) -> String {
    format!(
        "MSH|^~\\&|LAB|H|||20240105||ADT^A01|{id}|P|2.5\rPID|1||P{id}^^^H^PI||DOE^JANE||\
         19{:02}0102|F\r",
        id % 90 + 10
    )
}

fn fault(plan: &Plan, input: &[u8]) -> String {
    run(plan, input, &job(2, 1 << 20)).err().map(|error| error.to_string()).unwrap_or_default()
}

#[test]
fn what_is_kept_leaves_byte_for_byte() {
    let (one, two) = (message(1), message(2));
    for input in [
        format!("{one}{two}"),
        format!("{one}{two}").replace('\r', "\n"),
        format!("{one}\r\n{two}").replace('\r', "\r\n"),
        format!("\x0b{one}\x1c\r\x0b{two}\x1c\r"),
        format!("FHS|^~\\&|A\rBHS|^~\\&|A\r{one}{two}BTS|2\rFTS|1\r"),
        format!("{one}{}", two.trim_end()),
        one.replace("DOE", "O\\T\\NEIL\\X0D\\ \\.br\\"),
    ] {
        assert_eq!(text(&keep(), &input), input);
    }
    assert_eq!(text(&keep(), &format!("\u{feff}\r\n{one}")), one, "a mark is no part of a message");
}

#[test]
fn a_message_that_ends_in_the_line_of_the_next_gets_a_line_end() {
    let (one, two) = (message(1), message(2));
    assert_eq!(text(&keep(), &format!("{}\u{feff}{two}", one.trim_end())), one + &two);
}

#[test]
fn letters_of_other_encodings_are_read_and_written() {
    let plan = plan(
        "unmatched = \"keep\"",
        &[(
            "hl7 = \"PID-5\"",
            "{ generalize = { map = { \"王|\" = \"女士\" }, other = \"其他\" } }",
        )],
    );
    for (name, label) in [
        ("GB 18030-2000", "gb18030"),
        ("UNICODE UTF-8", "utf-8"),
        ("BIG-5", "big5"),
        ("", "gb18030"),
    ] {
        let hospital = if label == "big5" { "臺北市立醫院" } else { "北京市人民医院" };
        let encoding = encoding_rs::Encoding::for_label(label.as_bytes()).unwrap();
        let write = |value: &str| {
            let text = format!(
                "MSH|^~\\&|{hospital}||||||ADT^A01|1|P|2.5||||||{name}\rPID|1||1||{value}||\r"
            );
            encoding.encode(&text).0.into_owned()
        };
        let out = run(&plan, &write("王\\F\\"), &job(1, 1 << 20)).unwrap().out;
        assert_eq!(out, write("女士"), "{name}");
    }
}

#[test]
fn threads_and_memory_change_nothing() {
    let input: String = (0..1500).map(message).collect();
    for builtin in ["gbt-37964-controlled", "hipaa-safe-harbor"] {
        let plan = builtin::find(builtin).unwrap().plan();
        let least = run(&plan, input.as_bytes(), &job(1, 1)).unwrap();
        for (threads, memory) in [(4, 1), (2, 256 << 20)] {
            let done = run(&plan, input.as_bytes(), &job(threads, memory)).unwrap();
            assert!(done.out == least.out && done.outcome.input == least.outcome.input);
            assert_eq!(
                (&done.outcome.output, &done.outcome.rules, &done.outcome.notices),
                (&least.outcome.output, &least.outcome.rules, &least.outcome.notices)
            );
        }
        assert_eq!(least.patients.records, 1500);
    }
}

#[test]
fn a_release_is_bound_message_by_message() {
    let input: String =
        ["\u{feff}\r\n".to_owned()].into_iter().chain((0..50).map(message)).collect();
    let input = input.trim_end();
    let study = common::study();
    let keys = common::keys(&study);
    for head in ["unmatched = \"keep\"", "unmatched = \"keep\"\norder = \"random\""] {
        let plan = plan(head, &[("kind = \"person-name\"", "\"redact\"")]);
        let done = run(&plan, input.as_bytes(), &job(2, 1 << 20)).unwrap();
        let side = |leaves, bytes: &[u8]| hash(leaves, bytes, study.suite(), &job(1, 1)).unwrap();
        assert_eq!(side(&keys.output_leaves, &done.out), done.outcome.output);
        assert_eq!(side(&keys.input_leaves, input.as_bytes()), done.outcome.input);
    }
}

#[test]
fn batches_of_messages_in_another_order_are_no_batches() {
    let input = format!("BHS|^~\\&|A\r{}{}BTS|2\r", message(1), message(2));
    let out = text(&plan("unmatched = \"keep\"\norder = \"random\"", &[]), &input);
    assert!(out.starts_with("MSH|") && !out.contains("BHS|") && !out.contains("BTS|"));
    assert_eq!(out.matches("PID|").count(), 2);
}

#[test]
fn damage_is_named_with_its_place_and_without_a_value() {
    let one = message(1);
    let plain = keep();
    let shift = plan("", &[("kind = \"birth-date\"", "\"shift-date\"")]);
    for (plan, input, expected) in [
        (
            &plain,
            format!("{one}\x0b{one}"),
            "line 3: the message is truncated: its MLLP frame is not terminated",
        ),
        (
            &plain,
            "PID|1||DOE\r".to_owned(),
            "line 1: the message does not begin with an MSH segment",
        ),
        (
            &plain,
            format!("PID|1||DOE\r{one}"),
            "line 1: the message does not begin with an MSH segment",
        ),
        (
            &plain,
            one.replace("PID|", "PID,"),
            "line 2: invalid segment: expected three letters and the separator from MSH-1",
        ),
        (
            &plain,
            format!("{one}MSH|||\r"),
            "line 3: MSH-1 and MSH-2 do not name the separators of the message, such as `|^~\\&`",
        ),
        (
            &plain,
            format!("{one}DOE\0\r"),
            "line 1: a zero byte; a message in UTF-16 or UTF-32 must be saved as UTF-8",
        ),
        (
            &plain,
            format!("BHS|^~\\&|A\r\n{one}BTS|3\r"),
            "line 4: BTS-1 counts 3 messages, and the batch has 1: it may be truncated",
        ),
        (&shift, one.replace("19110102", "DOE"), "line 2, PID-7: not a valid date"),
        (&plain, " \r\n".to_owned(), "the file holds no message"),
    ] {
        assert_eq!(fault(plan, input.as_bytes()), expected);
    }
    let latin =
        one.replace("|2.5\r", "|2.5||||||UNICODE UTF-8\r").replace("DOE", "D?E").into_bytes();
    let latin: Vec<u8> =
        latin.into_iter().map(|byte| if byte == b'?' { 0xd6 } else { byte }).collect();
    assert!(fault(&plain, &latin).starts_with("line 1: not valid UTF-8"));
}

#[test]
fn a_message_beyond_the_limit_is_refused_early() {
    let long = format!("{}NTE|1||{}\r", message(1), "x".repeat(3 << 20));
    let error = run(&keep(), format!("{}{long}", message(0)).as_bytes(), &job(1, 1)).err();
    assert!(matches!(error, Some(FileError::TooLong { line: 3, limit: 1_048_576 })), "{error:?}");
}

#[test]
fn lines_that_are_no_segments_go_where_the_plan_removes_what_it_cannot_read() {
    let plan = plan("unmatched = \"keep\"\ninvalid = \"redact\"", &[]);
    let input = format!("{}NTE|1||first line\nsecond line of DOE|x\nNTE|2\r", message(1));
    let done = run(&plan, input.as_bytes(), &job(1, 1)).unwrap();
    assert_eq!(done.out, input.replace("second line of DOE|x\n", "").as_bytes());
    assert_eq!(done.outcome.notices.stray_lines, 1);
}
