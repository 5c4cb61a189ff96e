//! A patient's credentials from one hospital.

use std::sync::LazyLock;

use crate::curve::{
    G1, POINT_BYTES, Reader, Scalar, generator, hash, point_bytes, scalar_bytes, secret_sum,
};
use crate::record::{Day, Record};

/// The maximum number of records that are signed at once.
pub const MAX_RECORDS: usize = 10_000;

/// The bases of what is signed, and of the blinding of a subject.
pub(crate) struct Bases {
    one: G1,
    topic: G1,
    pub(crate) holder: G1,
    pub(crate) name: G1,
    pub(crate) serial: G1,
    pub(crate) number: G1,
    pub(crate) day: G1,
    pub(crate) blinding: G1,
}

pub(crate) static BASES: LazyLock<Bases> = LazyLock::new(|| {
    let names = ["one", "topic", "holder", "name", "serial", "number", "day", "blinding"];
    let [one, topic, holder, name, serial, number, day, blinding] =
        names.map(|name| generator("base", &[name.as_bytes()]));
    Bases { one, topic, holder, name, serial, number, day, blinding }
});

/// The records of one patient, each with the hospital's signature. They share a serial, so they
/// are revoked together.
///
/// The bytes are not encrypted: they tell the records to anybody who reads them.
#[derive(Clone)]
pub struct Credentials {
    /// The context of the key that signed.
    pub(crate) context: [u8; 32],
    pub(crate) name: Scalar,
    pub(crate) serial: Scalar,
    /// The serial's witness, after the first `revocations` of the key.
    pub(crate) witness: G1,
    pub(crate) revocations: u64,
    pub(crate) signed: Vec<Signed>,
}

/// A record with its BBS signature: `point` is the message divided by `key + exponent`.
#[derive(Clone)]
pub(crate) struct Signed {
    pub(crate) record: Record,
    /// It is read only when it is used, since that costs as much as a multiplication.
    pub(crate) point: [u8; POINT_BYTES],
    pub(crate) exponent: Scalar,
}

impl Credentials {
    /// The bytes of a file.
    pub fn encode(&self) -> Vec<u8> {
        let mut bytes =
            [self.context, scalar_bytes(&self.name), scalar_bytes(&self.serial)].concat();
        bytes.extend(point_bytes(&self.witness));
        bytes.extend(self.revocations.to_be_bytes());
        for Signed { record, point, exponent } in &self.signed {
            bytes.extend(record.topic);
            bytes.extend(record.number.to_be_bytes());
            bytes.extend(record.day.0.to_be_bytes());
            bytes.extend(point);
            bytes.extend(scalar_bytes(exponent));
        }
        bytes
    }

    /// Reads the bytes of a file; `None` if they are damaged.
    pub fn decode(bytes: &[u8]) -> Option<Self> {
        let mut reader = Reader(bytes);
        let (context, name, serial) = (reader.bytes()?, reader.scalar()?, reader.scalar()?);
        let (witness, revocations, mut signed) = (reader.point()?, reader.number()?, Vec::new());
        while !reader.0.is_empty() {
            let (topic, number, day) = (reader.bytes()?, reader.number()?, Day(reader.number()?));
            let record = Record { topic, number, day };
            signed.push(Signed { record, point: reader.bytes()?, exponent: reader.scalar()? });
        }
        Some(Credentials { context, name, serial, witness, revocations, signed })
    }

    /// The number of records.
    pub fn records(&self) -> usize {
        self.signed.len()
    }

    /// The point that is signed for a record. `holder` is the point of the wallet's request.
    pub(crate) fn message(&self, holder: G1, record: &Record) -> G1 {
        let hidden = secret_sum([
            (BASES.name, self.name.clone()),
            (BASES.serial, self.serial.clone()),
            (BASES.number, record.number.into()),
            (BASES.day, record.day.0.into()),
        ]);
        shown(&self.context, &record.topic) + &holder + &hidden
    }
}

/// The part of a message that a proof shows. It ties the credential to one publication of a key.
pub(crate) fn shown(context: &[u8; 32], topic: &[u8; 32]) -> G1 {
    BASES.one + &(BASES.topic * &hash("topic", &[context, topic]))
}
