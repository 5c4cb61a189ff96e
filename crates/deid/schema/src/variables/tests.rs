use super::*;

#[test]
fn a_place_is_read_as_it_was_written() {
    for text in [
        "item(value, item, \"\", \"A, B\", \"STAR*\", LAB:*)",
        "suffix(concept, \"say \"\"when\"\":\")",
        "date(Year (AD), month)",
        "part(key, \" \", 2)",
        "json(extra, /home/0)",
        "file()",
    ] {
        assert_eq!(String::from(Place::parse(text).unwrap()), text);
    }
    assert_eq!(Place::parse("date（年，月，日）"), Place::parse("date(年, 月, 日)"));
    assert_eq!(Place::parse("json(extra, home.0)"), Place::parse("json(extra, /home/0)"));
}

#[test]
fn malformed_places_and_notations_are_refused() {
    for text in ["", "date(year)", "date(a, b", "part(a, _, 0)", "item(a, b)", "suffix(a, \"b)"] {
        assert_eq!(Place::parse(text), None, "{text}");
    }
    for text in ["offset(soon)", "within()", "units(1=parsecs)", "decimal(dot)"] {
        assert_eq!(Notation::parse(text), None, "{text}");
    }
}

#[test]
fn a_date_in_parts_is_as_precise_as_its_known_parts() {
    for (parts, date) in [
        (["2021", "07", "6.0"], "2021-07-06"),
        (["2021", "JUL", "UN"], "2021-07"),
        (["2021年", "99", "12"], "2021"),
        (["", "NA", ""], ""),
        (["2021", "2", "31"], "invalid date"),
        (["", "2", "3"], "invalid date"),
    ] {
        assert_eq!(date_parts::join(&parts.map(Into::into), &[0, 1, 2]), date);
    }
}

#[test]
fn labels_of_years_count_from_the_offset_again() {
    assert_eq!(date_parts::add_offset("189", 1800), "1989");
    assert_eq!(date_parts::remove_offset("<=1936", 1800), "<=136");
    assert_eq!(date_parts::remove_offset("1950-1954", 1800), "150-154");
}
