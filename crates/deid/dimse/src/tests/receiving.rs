use std::net::IpAddr;
use std::sync::mpsc;

use dicom_ul::pdu::{PDataValue, PDataValueType, Pdu};

use super::*;
use crate::{Event, Inbox, Listener, Pacs};

struct Receiver {
    address: Address,
    events: mpsc::Receiver<Event>,
    root: tempfile::TempDir,
}

impl Receiver {
    fn start(allowed: &[IpAddr]) -> Self {
        let listener =
            Listener::bind(([127, 0, 0, 1], 0).into(), AeTitle::default(), allowed).unwrap();
        let address = format!("dimse:MEDVEIL@{}", listener.address()).parse().unwrap();
        let (root, (report, events)) = (tempfile::tempdir().unwrap(), mpsc::channel());
        let inbox = Inbox::open(root.path()).unwrap();
        std::thread::spawn(move || {
            inbox.serve(&listener, &RUNNING, &|event| drop(report.send(event)))
        });
        Self { address, events, root }
    }

    fn push(&self, number: u8) -> Association<'static> {
        let contexts = [Context::service(CT)];
        let mut peer = Association::request(&self.address, &contexts, &[], &RUNNING).unwrap();
        store(&mut peer, number, &image(number)).unwrap();
        peer
    }

    /// Waits for the decision on the study, and counts its files unless it is held back.
    fn visible(&self) -> Option<usize> {
        while matches!(self.events.recv_timeout(HANDSHAKE_TIMEOUT).unwrap(), Event::Failed(..)) {}
        let folder = self.root.path().join(crate::store::neutral_name("1.2"));
        folder.exists().then(|| entries(&folder))
    }
}

#[test]
fn a_study_is_held_back_until_its_cut_image_arrives() {
    let receiver = Receiver::start(&[]);
    receiver.push(1).release();
    assert_eq!(receiver.visible(), Some(1));

    let peer = receiver.push(2);
    let start = PDataValue {
        presentation_context_id: announce(&peer, 3),
        value_type: PDataValueType::Data,
        is_last: false,
        data: image(3).encode()[..1000].to_vec(),
    };
    peer.socket.send(&Pdu::PData { data: vec![start] }).unwrap();
    drop(peer);
    assert_eq!(receiver.visible(), None);
    receiver.push(4).release();
    assert_eq!(receiver.visible(), None);
    receiver.push(3).release();
    assert_eq!(receiver.visible(), Some(4));
}

#[test]
fn one_aborted_association_of_two_holds_the_study_back() {
    let receiver = Receiver::start(&[]);
    let first = receiver.push(1);
    drop(receiver.push(2));
    first.release();
    assert_eq!(receiver.visible(), None);
    // One repeated image of two neither continues nor repeats the study.
    receiver.push(1).release();
    assert_eq!(receiver.visible(), None);
}

#[test]
fn other_titles_and_hosts_are_rejected() {
    let echo = |receiver: &Receiver| Pacs::new(&receiver.address, &RUNNING).echo();
    let mut receiver = Receiver::start(&[]);
    echo(&receiver).unwrap();
    receiver.address.called = "OTHER".parse().unwrap();
    assert!(matches!(echo(&receiver), Err(DimseError::Rejected(_))));
    assert!(matches!(echo(&Receiver::start(&[[127, 0, 0, 2].into()])), Err(DimseError::Broken)));
}

#[test]
fn listening_beyond_loopback_needs_a_list_of_senders() {
    let listener = Listener::bind(([0, 0, 0, 0], 0).into(), AeTitle::default(), &[]);
    assert!(matches!(listener, Err(DimseError::Address(_))));
}
