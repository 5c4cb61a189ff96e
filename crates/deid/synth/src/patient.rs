//! The complete data of a patient.

use medveil_identifiers::code::resident_id::Sex;

use crate::analyte::Analyte;
use crate::date::Date;
use crate::disease::{Disease, Kind};
use crate::drug::Drug;
use crate::name::Name;
use crate::place::Address;

/// A patient with all visits.
#[derive(Clone, Debug)]
pub struct Patient {
    /// The number in [`Patient::id`]; 1 for the first patient.
    pub number: u64,
    pub name: Name,
    /// The registered sex.
    pub sex: Sex,
    /// Date of birth.
    pub birth: Date,
    /// The ethnic group (民族).
    pub ethnicity: &'static str,
    /// The eighteen characters of GB 11643. They agree with the patient's region, birth date and
    /// sex.
    pub resident_id: [u8; 18],
    /// The mobile number. A child has that of a parent.
    pub phone: u64,
    /// The address of residence and registration.
    pub address: Address,
    /// Fourteen digits. The first four are those of the prefecture.
    pub insurance_no: u64,
    /// The medical record number (病案号), with ten digits.
    pub record_no: u64,
    /// Chronic diseases, in the order of the table. All began before the first visit.
    pub conditions: Vec<Diagnosis>,
    /// The visits in the order of time. There is at least one.
    pub visits: Vec<Visit>,
    /// Other data from the registration.
    pub social: Social,
}

impl Patient {
    /// The id, such as `P00000001`.
    pub fn id(&self) -> String {
        format!("P{:08}", self.number)
    }

    /// The resident identity number as text.
    pub fn resident_id(&self) -> &str {
        std::str::from_utf8(&self.resident_id).expect("digits and X are ASCII")
    }

    /// Whether the patient has a chronic disease of this kind.
    pub fn has(&self, kind: Kind) -> bool {
        self.conditions.iter().any(|condition| condition.disease.kind == kind)
    }

    /// Whether the patient has diabetes of either type.
    pub fn is_diabetic(&self) -> bool {
        self.has(Kind::Diabetes1) || self.has(Kind::Diabetes2)
    }
}

/// Data from the registration that has no medical use.
#[derive(Clone, Debug, Default)]
pub struct Social {
    /// The marital status (婚姻状况).
    pub marital: Marital,
    /// The occupation (职业).
    pub occupation: &'static str,
    /// The employer (工作单位), if there is one.
    pub employer: Option<String>,
    /// The payer of the treatment.
    pub insurance: &'static str,
    /// An e-mail address, for some patients.
    pub email: Option<String>,
    /// The contact person.
    pub contact: Contact,
}

/// Marital status (GB/T 2261.2).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Marital {
    /// 未婚.
    #[default]
    Single,
    /// 已婚.
    Married,
    /// 丧偶.
    Widowed,
    /// 离婚.
    Divorced,
}

impl Marital {
    /// In Chinese.
    pub fn text(self) -> &'static str {
        match self {
            Self::Single => "未婚",
            Self::Married => "已婚",
            Self::Widowed => "丧偶",
            Self::Divorced => "离婚",
        }
    }

    /// The code of HL7's MaritalStatus.
    pub(crate) fn code(self) -> &'static str {
        match self {
            Self::Single => "S",
            Self::Married => "M",
            Self::Widowed => "W",
            Self::Divorced => "D",
        }
    }
}

/// A contact person.
#[derive(Clone, Debug, Default)]
pub struct Contact {
    /// The relation to the patient: 父亲, 配偶, 儿子, ...
    pub relation: &'static str,
    pub name: Name,
    /// Mobile number.
    pub phone: u64,
}

/// A disease of one patient.
#[derive(Clone, Copy, Debug)]
pub struct Diagnosis {
    pub disease: &'static Disease,
    /// The day on which it began.
    pub onset: Date,
}

/// An outpatient visit or a hospital stay.
#[derive(Clone, Debug)]
pub struct Visit {
    /// The number of the visit; 1 for the patient's first.
    pub number: u8,
    /// Whether it is a hospital stay.
    pub inpatient: bool,
    pub department: &'static str,
    /// The physician.
    pub doctor: String,
    /// The day of the admission or the visit.
    pub admit: Date,
    /// The day of the discharge or the visit.
    pub discharge: Date,
    /// Age at admission.
    pub age: u32,
    /// The diagnosis that led to the visit, then the others.
    pub diagnoses: Vec<Diagnosis>,
    /// Fasting glucose in hundredths of mmol/L, if measured.
    pub glucose: Option<i32>,
    /// HbA1c in tenths of a percent, if measured.
    pub hba1c: Option<i32>,
    /// The cost in fen.
    pub cost: u64,
    /// The measurements, with glucose and HbA1c.
    pub measurements: Vec<Measurement>,
    pub prescriptions: Vec<Prescription>,
    /// The physician's note. It often names the patient, since free text is not anonymous.
    pub note: String,
}

impl Visit {
    /// The diagnosis that led to the visit.
    pub fn primary(&self) -> &Diagnosis {
        &self.diagnoses[0]
    }
}

/// A measured value.
#[derive(Clone, Copy, Debug)]
pub struct Measurement {
    /// The measured quantity.
    pub analyte: &'static Analyte,
    /// The value, in units of the analyte's last decimal.
    pub value: i32,
}

/// The position of a value relative to its reference interval.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Flag {
    /// Below.
    Low,
    /// Within, or there is no interval.
    Normal,
    /// Above.
    High,
}

impl Measurement {
    /// Compares the value with the interval for a sex.
    pub fn flag(&self, sex: Sex) -> Flag {
        match self.analyte.reference(sex) {
            (Some(low), _) if self.value < low => Flag::Low,
            (_, Some(high)) if self.value > high => Flag::High,
            _ => Flag::Normal,
        }
    }
}

impl Flag {
    /// HL7's code of the interpretation.
    pub fn code(self) -> &'static str {
        match self {
            Self::Low => "L",
            Self::Normal => "N",
            Self::High => "H",
        }
    }
}

/// A prescribed drug.
#[derive(Clone, Copy, Debug)]
pub struct Prescription {
    pub drug: &'static Drug,
    /// The single dose in thousandths of the drug's unit.
    pub dose: u32,
    /// The index of the diagnosis that it is for, within the visit.
    pub reason: usize,
}
