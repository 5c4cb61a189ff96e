//! Searches and retrievals, against a PACS of the test's own.

use std::collections::BTreeSet;
use std::sync::atomic::AtomicBool;

use medveil_dicomweb::{Address, AddressError, Pacs, PacsError};

use crate::common::{JSON, MockPacs, Stored, answer, multipart};

fn image(study: usize, number: u8) -> Vec<u8> {
    [&[0; 128][..], b"DICM", &study.to_le_bytes(), b"\r\n--7f3", &[number; 70_000]].concat()
}

fn archive(studies: usize) -> MockPacs {
    let study = |at| Stored {
        uid: format!("1.2.{at}"),
        patient: format!("P{at:04}"),
        images: vec![image(at, 1), image(at, 2)],
    };
    MockPacs::start((0..studies).map(study).collect())
}

/// All images at an address.
fn read(address: &str) -> Result<BTreeSet<Vec<u8>>, PacsError> {
    let (address, never): (Address, _) = (address.parse().unwrap(), AtomicBool::new(false));
    let (pacs, folder) = (Pacs::open(&address, 1 << 20, &never)?, tempfile::tempdir().unwrap());
    for study in pacs.studies()? {
        pacs.retrieve(&study, folder.path())?;
    }
    let files = std::fs::read_dir(folder.path()).unwrap();
    Ok(files.map(|file| std::fs::read(file.unwrap().path()).unwrap()).collect())
}

/// The message if requests whose target has `part` get this answer.
fn refusal(part: &'static str, bytes: Vec<u8>) -> String {
    let pacs = archive(1);
    let fault =
        move |target: &str, right| if target.contains(part) { bytes.clone() } else { right };
    pacs.archive().fault = Some(Box::new(fault));
    let said = read(&pacs.address()).map(drop).unwrap_err().to_string();
    assert!(!said.contains("P0000") && !said.contains("1.2."), "{said}");
    said
}

#[test]
fn pacs_with_short_pages_gives_all_its_images_byte_for_byte() {
    let pacs = archive(7);
    pacs.archive().max_results = Some(3);
    let all: BTreeSet<_> = (0..7).flat_map(|at| [image(at, 1), image(at, 2)]).collect();
    assert!(read(&format!("{}/;StudyDate=20240101-", pacs.address())).unwrap() == all);
    let asked = pacs.archive().asked.clone();
    assert!(asked[1].contains("?StudyDate=20240101-&") && asked[1].ends_with("offset=3"));
    assert!(read(&archive(0).address()).unwrap().is_empty());
}

#[test]
fn pacs_that_loses_a_study_between_pages_is_searched_again() {
    let pacs = archive(4);
    pacs.archive().max_results = Some(2);
    // The first page still has a study that is gone afterwards, so the second skips `1.2.1`.
    let gone = br#"[{"0020000D":{"Value":["9"]}},{"0020000D":{"Value":["1.2.0"]}}]"#;
    let mut first = Some(answer(200, JSON, gone));
    pacs.archive().fault = Some(Box::new(move |_, right| first.take().unwrap_or(right)));
    assert_eq!(read(&pacs.address()).unwrap().len(), 8);
}

#[test]
fn pacs_whose_search_may_be_incomplete_or_is_none_is_refused() {
    let one = br#"[{"0020000D":{"vr":"UI","Value":["1.2.0"]}}]"#;
    let more = "Warning: 299 pacs: There are 4 additional results that can be requested\r\n";
    for (bytes, said) in [
        (answer(200, JSON, one), "next page"),
        (answer(200, more, b"[]"), "next page"),
        (answer(200, "", b"<html>P0000</html>"), "not a JSON list"),
        (answer(200, JSON, br#"[{"0020000D":{"Value":["../x"]}}]"#), "no UID"),
        (answer(200, JSON, b"[7]"), "no UID"),
        (answer(302, "Location: /elsewhere\r\n", b""), "redirect is not followed"),
        (answer(404, "", b"P0000"), "`/dicom-web`"),
        (answer(503, "Retry-After: 0\r\n", b"P0000"), "returned 503"),
    ] {
        let found = refusal("/studies?", bytes);
        assert!(found.contains(said), "{found}");
    }
}

#[test]
fn pacs_that_gives_a_study_in_part_or_something_else_is_refused() {
    let whole = multipart(&[image(0, 1), image(0, 2)]);
    for (bytes, said) in [
        (multipart(&[image(0, 1)]), "lists 2 images for a study, but only 1 were received"),
        (whole[..whole.len() - 50].to_vec(), "end of file"),
        (answer(206, "", b""), "only part"),
        (answer(410, "", b""), "removed"),
        (answer(200, JSON, b"[]"), "not `multipart/related`"),
        (multipart(&[image(0, 1).repeat(20)]), "more than 1048576 bytes in an image"),
    ] {
        let found = refusal("/studies/", bytes);
        assert!(found.contains(said), "{found}");
    }
}

#[test]
fn image_without_a_header_is_set_aside_and_those_behind_it_are_read() {
    let (mock, bare) = (archive(1), image(0, 3)[132..].to_vec());
    mock.archive().studies[0].images.insert(1, bare.clone());
    let (address, never): (Address, _) = (mock.address().parse().unwrap(), AtomicBool::new(false));
    let (pacs, folder) =
        (Pacs::open(&address, 1 << 20, &never).unwrap(), tempfile::tempdir().unwrap());
    let retrieved = pacs.retrieve(&pacs.studies().unwrap()[0], folder.path()).unwrap();
    assert_eq!((retrieved.images, retrieved.withheld.len()), (2, 1));
    assert!(retrieved.withheld[0].ends_with(".withheld"));
    assert!(std::fs::read(folder.path().join(&retrieved.withheld[0])).unwrap() == bare);
}

#[test]
fn pacs_whose_connection_breaks_once_is_asked_again() {
    let pacs = archive(1);
    let mut cut = Some(100_000);
    pacs.archive().fault = Some(Box::new(move |target, mut bytes| {
        if target.contains("/studies/") {
            bytes.truncate(cut.take().unwrap_or(usize::MAX));
        }
        bytes
    }));
    assert_eq!((read(&pacs.address()).unwrap().len(), pacs.retrievals()), (2, 2));
}

#[test]
fn pacs_gets_credentials_from_a_private_file_and_no_message_has_them() {
    let (pacs, mut secret) = (archive(1), tempfile::NamedTempFile::new().unwrap());
    std::io::Write::write_all(&mut secret, b"open sesame\r\n").unwrap();
    let (root, path) = (pacs.address(), secret.path().display());
    let basic = format!("{root};user=Aladdin;password=file:{path}");
    // The example of RFC 7617.
    pacs.archive().authorization = Some("Basic QWxhZGRpbjpvcGVuIHNlc2FtZQ==".into());
    assert_eq!(read(&basic).unwrap().len(), 2);
    assert!(matches!(read(&root), Err(PacsError::Denied { status: 401 })));
    pacs.archive().authorization = Some("Bearer open sesame".into());
    assert_eq!(read(&format!("{root};token=file:{path}")).unwrap().len(), 2);
    assert!(!format!("{0} {0:?}", read(&basic).map(drop).unwrap_err()).contains("sesame"));
    assert!(matches!(read(&format!("{root};token=env:NO_SUCH_TOKEN")), Err(PacsError::Secret(_))));
    #[cfg(unix)]
    {
        let open = std::os::unix::fs::PermissionsExt::from_mode(0o644);
        std::fs::set_permissions(secret.path(), open).unwrap();
        assert!(read(&basic).map(drop).unwrap_err().to_string().contains("chmod 600"));
    }
}

#[test]
fn pacs_address_with_a_secret_or_a_patient_is_refused_and_not_repeated() {
    let refused = |rest: &str| {
        let error = format!("dicomweb:{rest}").parse::<Address>().unwrap_err();
        assert!(!error.to_string().contains("s3cret"), "{error}");
        error
    };
    for rest in ["https://a:s3cret@pacs.example", "https://pacs.example?token=s3cret", "s3cret"] {
        assert!(matches!(refused(rest), AddressError::Url), "{rest}");
    }
    let part = |part: &str| refused(&format!("https://pacs.example/rs;{part}"));
    assert!(matches!(part("user=a;password=s3cret"), AddressError::Secret { name: "password" }));
    assert!(matches!(part("token=s3cret"), AddressError::Secret { name: "token" }));
    assert!(matches!(part("PatientID=s3cret"), AddressError::Part { number: 2 }));
    assert!(matches!(part("user=a;user=b"), AddressError::Part { number: 3 }));
    assert!(matches!(part("user=a"), AddressError::Credentials));
    for value in ["StudyDate=2024-01-01", "StudyDate=-", "ModalitiesInStudy=CT&s3cret=1"] {
        assert!(matches!(part(value), AddressError::Value { .. }), "{value}");
    }
    let address: Address = "dicomweb:https://pacs.example/rs/;token=env:T".parse().unwrap();
    assert_eq!(address.to_string(), "dicomweb:https://pacs.example/rs");
}

#[test]
fn pacs_is_asked_again_when_it_is_busy_and_when_the_token_was_renewed() {
    let (pacs, token) = (archive(1), tempfile::NamedTempFile::new().unwrap());
    let path = token.path().to_owned();
    std::fs::write(&path, "old").unwrap();
    let address = format!("{};token=file:{}", pacs.address(), path.display());
    pacs.archive().authorization = Some("Bearer new".into());
    let mut busy = vec![503, 429];
    pacs.archive().fault = Some(Box::new(move |_, right| {
        std::fs::write(&path, "new").unwrap();
        busy.pop().map_or(right, |status| answer(status, "Retry-After: 0\r\n", b""))
    }));
    assert_eq!(read(&address).unwrap().len(), 2);
}

/// A PACS with three studies whose search gives these pages of results, by their offsets.
fn with_pages(headers: &'static str, pages: Vec<(u32, serde_json::Value)>) -> MockPacs {
    let pacs = archive(3);
    pacs.archive().fault = Some(Box::new(move |target, right| {
        match pages.iter().find(|(offset, _)| target.ends_with(&format!("offset={offset}"))) {
            Some((_, page)) => answer(200, headers, page.to_string().as_bytes()),
            None if target.contains('?') => answer(204, "", b""),
            None => right,
        }
    }));
    pacs
}

fn result(study: u8, patient: &str, day: &str, modality: &str) -> serde_json::Value {
    serde_json::json!({
        "0020000D": { "Value": [format!("1.2.{study}")] }, "00100020": { "Value": [patient] },
        "00080020": { "Value": [day] }, "00080061": { "Value": ["SR", modality] },
    })
}

#[test]
fn studies_outside_the_search_are_left_out_when_the_pacs_ignores_it() {
    let page = [
        result(0, "a", "20230101", "MR"),
        result(1, "b", "20240601", "CT"),
        result(2, "c", "", "US"),
    ];
    let pacs = with_pages(JSON, vec![(0, page.into())]);
    for search in [
        "StudyInstanceUID=1.2.1,9",
        "StudyDate=20240101-",
        "StudyDate=20240601",
        "ModalitiesInStudy=CT",
    ] {
        let images = read(&format!("{};{search}", pacs.address())).unwrap();
        assert!(images == [image(1, 1), image(1, 2)].into(), "{search}");
    }
}

#[test]
fn overlapping_pages_missing_pages_and_a_uid_of_two_patients_are_reported() {
    let page = |studies: [(u8, &str); 2]| studies.map(|(uid, id)| result(uid, id, "", "")).into();
    let more = "Warning: 299 pacs: There are 3 additional results that can be requested\r\n";
    for (headers, pages, expected) in [
        (JSON, vec![(0, page([(0, "a"), (1, "b")])), (2, page([(1, "b"), (2, "c")]))], "next page"),
        (more, vec![(0, page([(0, "a"), (1, "b")]))], "next page"),
        (JSON, vec![(0, page([(7, "a"), (7, "b")]))], "two patients"),
    ] {
        let error = read(&with_pages(headers, pages).address()).map(drop).unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
}
