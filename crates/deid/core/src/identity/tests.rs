use super::*;

const ANN: [&str; 3] = ["Novak", "Ann", "19610922"];
const TWIN: [&str; 3] = ["Novak", "Eve", "19610922"];
const BOB: [&str; 3] = ["Brook", "Bob", "19480102"];
const NOBODY: [&str; 3] = [""; 3];

/// `list` is `value^issuer^type~...`.
fn mention(origin: Origin, list: &str, [family, given, birth]: [&str; 3]) -> Mention {
    let identifier = |text: &str| {
        let mut parts = text.split('^');
        let [value, issuer, scheme] = [(); 3].map(|()| parts.next().unwrap_or_default());
        Identifier::new(origin, value, [issuer, ""], scheme)
    };
    let identifiers = list.split('~').map(identifier).collect();
    Mention::new(identifiers, Demographics::new(family, given, birth)).unwrap()
}

fn hl7(list: &str, person: [&str; 3]) -> Mention {
    mention(Origin::Hl7, list, person)
}

fn dicom(list: &str, person: [&str; 3]) -> Mention {
    mention(Origin::Dicom, list, person)
}

/// The canonical ids, which must not depend on the order of the records.
fn link(roster: Option<&str>, mentions: &[Mention]) -> (Vec<String>, Findings) {
    let roster = roster.map(|text| Roster::parse(text).unwrap());
    let run = |order: &mut dyn Iterator<Item = &Mention>| {
        let mut linker = Linker::new(roster.as_ref());
        order.for_each(|mention| linker.add(mention));
        let (index, findings) = linker.finish(None);
        (mentions.iter().map(|mention| index.subject(mention).to_owned()).collect(), findings)
    };
    let result = run(&mut mentions.iter());
    assert_eq!(result, run(&mut mentions.iter().rev()));
    result
}

fn ids(mentions: &[Mention]) -> Vec<String> {
    link(None, mentions).0
}

#[test]
fn a_number_of_one_issuer_is_its_own_canonical_id() {
    let corrected = ["Novak", "Ann", "19610923"];
    let (ids, findings) = link(
        None,
        &[hl7("7^N&1.2^MR", ANN), hl7("7^n", corrected), hl7("7^1.2", NOBODY), dicom("7", ANN)],
    );
    assert_eq!(ids, ["7"; 4]);
    assert_eq!(findings, Findings::default());
}

#[test]
fn equal_numbers_of_two_issuers_are_two_patients() {
    assert_eq!(ids(&[hl7("7^N", NOBODY), dicom("7^S", NOBODY)]), ["7@N", "7@S"]);
    assert_eq!(ids(&[hl7("7^N", ANN), hl7("7^S", TWIN)]), ["7@N", "7@S"]);
    assert_eq!(ids(&[hl7("7^H&1.2", ANN), hl7("7^H&1.3", BOB)]), ["7@H&1.2", "7@H&1.3"]);
}

#[test]
fn demographics_reveal_two_spellings_of_an_issuer() {
    assert_eq!(ids(&[hl7("7^N", ANN), hl7("7^NORTH", ANN), dicom("7^PACS", ANN)]), ["7"; 3]);
}

#[test]
fn an_ambiguous_number_follows_the_birth_date_or_nobody() {
    let beside = |third| ids(&[hl7("7^N", ANN), hl7("7^S", BOB), third]);
    assert_eq!(beside(dicom("7", ["", "", "1948-01-02"])), ["7@N", "7@S", "7@S"]);
    assert_eq!(beside(dicom("7", NOBODY)), ["7@N", "7@S", "7"]);
    assert_eq!(ids(&[hl7("7^H&1.2", ANN), hl7("7^H&1.3", BOB), dicom("7^H", NOBODY)])[2], "7@H");
}

#[test]
fn lists_link_in_any_order_and_through_an_enterprise_number() {
    let mentions =
        [hl7("1^N~E^MPI", ANN), hl7("2^S~E^MPI", ANN), hl7("E^MPI~1^N", ANN), dicom("2", NOBODY)];
    assert_eq!(ids(&mentions), ["2"; 4]);
}

#[test]
fn overlapping_number_ranges_do_not_chain_patients() {
    assert_eq!(ids(&[hl7("1^N^PI~2^N^MR", NOBODY), hl7("2^N^PI~3^N^MR", NOBODY)]), ["1", "2"]);
    assert_eq!(ids(&[hl7("1~2", ANN), hl7("2~3", BOB)]), ["1", "2"]);
    assert_eq!(ids(&[hl7("1~2", ["", "", ANN[2]]), hl7("2", ["", "", BOB[2]])]), ["1", "2"]);
}

#[test]
fn a_shared_secondary_number_links_nobody() {
    for (one, other) in [(ANN, BOB), (ANN, TWIN), (NOBODY, NOBODY)] {
        let (ids, findings) = link(None, &[hl7("1^N~555^F", one), hl7("2^N~555^F", other)]);
        assert_eq!((ids.join(" ").as_str(), findings.shared), ("1 2", 1));
    }
    assert_eq!(ids(&[hl7("1^N~99999", NOBODY), hl7("2^S~99999", NOBODY)]), ["1", "2"]);
}

#[test]
fn strangers_filed_under_a_placeholder_stay_apart() {
    let found = ids(&[hl7("000", ANN), hl7("000", TWIN), dicom("000", ANN), hl7("000~8", BOB)]);
    assert!(found[0] != found[1] && found[0] == found[2] && found[3] == "8");
    assert_eq!(ids(&[hl7("000~1", NOBODY), hl7("000~2", NOBODY)]), ["1", "2"]);
    assert_ne!(ids(&[hl7("UNKNOWN", ANN)]), ids(&[hl7("UNKNOWN", BOB)]));
    assert_eq!(ids(&[hl7("0", ANN), hl7("0", NOBODY)]), ["0", "0"]);
}

#[test]
fn strangers_filed_under_one_identifier_are_reported() {
    assert_eq!(link(None, &[hl7("7", ANN), hl7("7", BOB)]).1.mixed, 1);
}

#[test]
fn a_chain_of_merges_ends_at_the_survivor() {
    let mut linker = Linker::new(None);
    linker.add(&hl7("1^N^MR", BOB));
    linker.merge(&hl7("3^N", ANN), &hl7("2^N", NOBODY));
    linker.merge(&hl7("2^N", ANN), &hl7("1^N", NOBODY));
    let (index, findings) = linker.finish(None);
    assert_eq!(
        (["1", "2", "4"].map(|id| index.resolve(id)), findings.linked),
        (["3", "3", "4"], 1)
    );
}

#[test]
fn the_roster_overrules_the_data_and_reserves_its_ids() {
    let roster = Some("identifier,issuer,patient\n1,N,1\n2,N,9\n");
    let mentions = [hl7("1^N~2^N", ANN), hl7("2^N", ANN), hl7("1^S", BOB), hl7("9^N", TWIN)];
    let (ids, findings) = link(roster, &mentions);
    assert_eq!(ids, ["1", "9", "1@S", "9@N"]);
    assert_eq!(findings.overruled, 1);
}

#[test]
fn a_subject_without_an_issuer_is_not_guessed_among_two() {
    let roster = Some("identifier;subject\n7;S-1\n");
    assert_eq!(link(roster, &[hl7("7^N", ANN)]).0, ["subject:S-1"]);
    assert_eq!(link(roster, &[hl7("7^N", ANN), hl7("7^S", BOB)]).0, ["7@N", "7@S"]);
}

#[test]
fn invalid_rosters_are_refused_by_row() {
    for (rows, expected) in [
        ("", "expected CSV"),
        ("1,A\n2\n", "row 3: a field"),
        ("1.2E+11,A\n", "row 2: a field"),
        ("1,\n", "row 2: a field"),
        ("1,A\n\n1.0,B\n", "row 4: the identifier"),
        ("12345,S-12345\n", "row 2: a subject"),
        ("1,A^B\n", "row 2: a subject"),
    ] {
        let error = Roster::parse(&format!("identifier,subject\n{rows}")).err().unwrap();
        assert!(error.to_string().starts_with(expected), "{error}");
    }
}

#[test]
fn roster_rows_hold_when_several_issuers_share_a_number() {
    let both = "identifier,issuer,subject\n7,N,exclude\n7,S,exclude\n";
    assert_eq!(link(Some(both), &[dicom("7^N", ANN), dicom("7^S", BOB)]).0, ["exclude"; 2]);
    let one = "identifier,issuer,subject\n7,N,exclude\n";
    assert_eq!(link(Some(one), &[hl7("7^N", ANN), dicom("7^PACS", ANN)]).0, ["exclude"; 2]);
    assert_ne!(link(Some(one), &[dicom("7^N", ANN), dicom("7^S", BOB)]).0[1], "exclude");
}

#[test]
fn a_retired_number_does_not_pass_its_pseudonym_to_another_issuer() {
    let (mut linker, other) = (Linker::default(), hl7("7^S", BOB));
    linker.merge(&hl7("8^N", ANN), &hl7("7^N", NOBODY));
    linker.add(&other);
    assert_eq!(linker.finish(None).0.subject(&other), "7@S");
}
