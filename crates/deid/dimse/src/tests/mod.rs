//! Transfers with scripted peers on loopback. The program's tests add DCMTK.

use std::net::TcpListener;
use std::path::Path;
use std::sync::atomic::AtomicBool;

use dicom_dictionary_std::tags;
use dicom_dictionary_std::uids::CT_IMAGE_STORAGE as CT;

use crate::association::Association;
use crate::command::{C_STORE, Elements};
use crate::contexts::Context;
use crate::socket::{HANDSHAKE_TIMEOUT, Socket};
use crate::{Address, AeTitle, DimseError};

mod receiving;
mod retrieving;
mod sending;

static RUNNING: AtomicBool = AtomicBool::new(false);
type Outcome = Result<(), DimseError>;

/// A server that runs `script` on each association, with its number.
fn server(
    is_served: fn(&str) -> bool,
    script: impl Fn(usize, &mut Association<'_>) -> Outcome + Send + 'static,
) -> Address {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = format!("dimse:MEDVEIL@{}", listener.local_addr().unwrap());
    std::thread::spawn(move || {
        for (number, stream) in listener.incoming().enumerate() {
            let socket = Socket::new(stream.unwrap(), HANDSHAKE_TIMEOUT, &RUNNING).unwrap();
            let mut peer = Association::accept(socket, &AeTitle::default(), is_served).unwrap();
            if script(number, &mut peer).and_then(|()| peer.next_command()).is_ok() {
                peer.confirm_release();
            }
        }
    });
    address.parse().unwrap()
}

/// An image of study 1.2 that needs several PDUs.
fn image(number: u8) -> Elements {
    Elements::default()
        .uid(tags::SOP_CLASS_UID, CT)
        .uid(tags::SOP_INSTANCE_UID, &format!("1.2.{number}"))
        .text(tags::PATIENT_ID, "P1")
        .uid(tags::STUDY_INSTANCE_UID, "1.2")
        .text(tags::PIXEL_DATA, &"x".repeat(300_000))
}

fn announce(peer: &Association<'_>, number: u8) -> u8 {
    let id = peer.id(&Context::service(CT)).unwrap();
    let request = Elements::request(C_STORE, CT);
    let request = request.uid(tags::AFFECTED_SOP_INSTANCE_UID, &format!("1.2.{number}"));
    peer.send_command(id, request).unwrap();
    id
}

fn store(peer: &mut Association<'_>, number: u8, image: &Elements) -> Outcome {
    peer.send_data(announce(peer, number), image.encode().as_slice())?;
    match peer.command()?.status(C_STORE)? {
        0 => Ok(()),
        status => Err(DimseError::Status(status)),
    }
}

fn entries(folder: &Path) -> usize {
    folder.read_dir().unwrap().count()
}

#[test]
fn an_invalid_address_is_refused_without_being_repeated() {
    for rest in ["", ":0x", ":104;AccessionNumber=Z77", ":104;PatientID=Z77", ":104;timeout=0"] {
        let error = format!("dimse:PACS@127.0.0.1{rest}").parse::<Address>().unwrap_err();
        assert!(!error.to_string().contains("Z77"));
    }
}
