use std::path::PathBuf;
use std::sync::mpsc;

use dicom_dictionary_std::uids::MR_IMAGE_STORAGE as MR;
use medveil_dicom::exchange::file_header;

use super::*;
use crate::contexts::IMPLICIT;
use crate::{OutgoingStudy, Pacs, Sent};

fn clean(number: u8) -> Elements {
    image(number).text(tags::PATIENT_IDENTITY_REMOVED, "YES")
}

/// Sends to a receiver of CT whose first association breaks at the second image. Also returns the
/// data sets that it stored.
fn send(images: &[Elements]) -> Result<(Sent, Vec<Vec<u8>>), DimseError> {
    let folder = tempfile::tempdir().unwrap();
    let write = |(number, image): (usize, &Elements)| {
        let path = folder.path().join(number.to_string());
        let header = file_header("", "", IMPLICIT).unwrap();
        std::fs::write(&path, [header, image.encode()].concat()).unwrap();
        path
    };
    let paths: Vec<_> = images.iter().enumerate().map(write).collect();
    let studies = OutgoingStudy::group(paths.iter().map(PathBuf::as_path))?;
    let (keep, stored) = mpsc::channel();
    let script = move |attempt, peer: &mut Association<'_>| loop {
        let request = peer.command()?;
        let data = peer.identifier(&request)?;
        if attempt == 0 && request.instance == "1.2.2" {
            return Err(DimseError::Broken);
        }
        keep.send(data).unwrap();
        peer.send_command(request.context, request.response(0))?;
    };
    let sent = Pacs::new(&server(|class| class == CT, script), &RUNNING).send(&studies[0]);
    Ok((sent, stored.try_iter().collect()))
}

#[test]
fn each_image_arrives_once_and_unchanged_despite_a_break() {
    let (sent, stored) = send(&[1, 1, 2, 3].map(clean)).unwrap();
    assert!(sent.images == 3 && sent.error.is_none(), "{sent:?}");
    assert!(stored == [1, 2, 3].map(|number| clean(number).encode()));
}

#[test]
fn a_refused_context_keeps_the_whole_study_back() {
    let (sent, stored) = send(&[clean(1), clean(2).uid(tags::SOP_CLASS_UID, MR)]).unwrap();
    assert!(matches!(sent.error, Some(DimseError::Syntax(class, _)) if class == MR));
    assert!(stored.is_empty());
}

#[test]
fn raw_and_conflicting_images_are_not_sent() {
    for other in [image(2), clean(1).text(tags::MODALITY, "CT")] {
        assert!(matches!(send(&[clean(1), other]), Err(DimseError::NotSendable(_))));
    }
}
