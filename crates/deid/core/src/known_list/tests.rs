use super::*;

fn check(lists: &[&str], found: &[&str], kept: &[&str]) {
    for text in lists {
        let list = KnownList::of_text(text);
        let occurs = |word: &&&str| list.known().occurs_in(word);
        let occurring: Vec<&str> = found.iter().chain(kept).filter(occurs).copied().collect();
        assert_eq!(occurring, found, "{text}");
    }
}

#[test]
fn chinese_lists_give_names_and_not_departments() {
    let lists = [
        "内科,高峰,E7712\n康复科,王芳,E7713\n外科,闻人暖,E7714",
        "内科\t高峰\tE7712\n康复科\t王芳\tE7713\n外科\t闻人暖\tE7714",
        "内科 高 峰 男 E7712\n康复科  王 芳 女 E7713\n外科 闻人暖 女 E7714",
        "姓　名,科室\n高　峰,内科\n王　芳,康复科\n闻人暖,外科",
        "1、高　峰（内科，主任医师）\n（二）王芳【康复科】\n③闻人暖",
        "内科：高　峰、王　芳、闻人暖",
        "内科高峰主任\n王芳13812345678\n闻人暖-康复科",
        "1.高峰 2.王芳 3.闻人暖",
        "高 峰  王 芳  闻人暖",
    ];
    check(&lists, &["高峰", "王芳", "闻人暖"], &["内科", "康复科", "姓名", "主任医师"]);
    check(&lists[..3], &["E7714"], &[]);
}

#[test]
fn english_lists_give_names_and_not_departments() {
    let lists = [
        "1. Mary Bell\n2) Chidi Okonkwo",
        "1 Mary Bell\n2 Chidi Okonkwo",
        "BELL^MARY\n2 Okonkwo",
        "Mary Bell    Cardiology\n**Chidi Okonkwo**",
        "Doctor,Nurse\nMary Bell,Chidi Okonkwo\nJohn Smith,Nkem Obi",
        "Mary Bell; John Smith\nAnn Lee; Chidi Okonkwo",
        "1;Mary Bell\n2;Chidi Okonkwo",
        "• Mary Bell (Cardiology)\n- Chidi Okonkwo, PhD",
        "Mary Bell <mb@example.org>; Chidi Okonkwo <co@example.org>",
        "Cardiology: Mary Bell 555-0100\nChidi Okonkwo - Cardiology",
        "\"Bell, Mary\";Cardiology\nJohn Smith;Cardiology\n\"Chidi Okonkwo\"",
        "Department,Last Name,First Name\nCardiology,Bell,Mary\nCardiology,Okonkwo,Chidi",
        "Mary,Bell,Cardiology\nJohn,Okonkwo,Cardiology",
    ];
    check(&lists, &["Bell", "Okonkwo"], &["Cardiology", "Name", "PhD"]);
}

#[test]
fn a_column_of_ethnicity_gives_no_names() {
    let list = "Name,Race\nMary Bell,White\nChidi Okonkwo,Black";
    check(&[list], &["Mary Bell", "Chidi Okonkwo"], &["White", "Black"]);
}

#[test]
fn numbers_addresses_and_short_names_stay_whole() {
    let list = "12 Main St, Springfield\n(617) 555-0100\n10.0.0.1\nLi,Wu";
    check(&[list], &["12 Main St", "617-555-0100", "10.0.0.1", "Wu Li"], &["Main"]);
}

#[test]
fn the_text_of_a_list_gives_the_same_list() {
    let list = KnownList::of_text(" b \r\n\na\nb");
    assert_eq!(list.text(), "a\nb\n");
    assert_eq!(KnownList::of_text(list.text()).digest(), list.digest());
}

#[test]
fn a_list_is_the_same_in_any_encoding_and_order() {
    let digest = |file: &[u8]| *KnownList::read(file).unwrap().digest();
    let plain = digest("冷清秋\nAda Okonkwo\n".as_bytes());
    let other = "Ada Okonkwo \r\n\r\n冷清秋\r冷清秋";
    let wide = [0xfeff].into_iter().chain(other.encode_utf16()).flat_map(u16::to_le_bytes);
    for file in [encoding_rs::GB18030.encode(other).0.into_owned(), wide.collect()] {
        assert_eq!(digest(&file), plain);
    }
    assert_eq!(digest(b"M\xfcller\n"), digest("Müller".as_bytes()));
    let short = "葛玲\n华琳\n靳亮";
    assert_eq!(digest(&encoding_rs::GB18030.encode(short).0), digest(short.as_bytes()));
    assert_ne!(digest("冷清秋\n".as_bytes()), plain);
}

#[test]
fn a_receipt_may_commit_to_the_earlier_decoding_of_a_list() {
    use crate::prf::Suite;
    use crate::study::{MasterKey, Study};
    let file = encoding_rs::GB18030.encode("葛玲\n华琳\n靳亮").0;
    let read = || KnownList::read(&file).unwrap();
    let study = |list: KnownList| {
        Study::new(
            &MasterKey::from_bytes([1; 32]).with_known(list),
            "s",
            Suite::International,
            None,
        )
    };
    let commitment = |study: Study| hex::encode(study.known_commitment().unwrap());
    let [now, then] = [read(), read().as_read_earlier().unwrap()].map(study).map(commitment);
    assert_ne!(now, then);
    for (committed, expected) in [(now.as_str(), &now), (then.as_str(), &then), ("other", &now)] {
        assert_eq!(commitment(study(read()).with_committed_list(Some(committed))), *expected);
    }
}
