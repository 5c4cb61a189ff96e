//! Drafts which columns describe the patient, and not a relative or a doctor.

use medveil_identifiers::kind::Kind;
use medveil_schema::clinical::ClinicalRole::{
    IdentityNumber, NamePart, OtherPerson, PatientName, PatientSex, SourceNumber,
};
use medveil_schema::clinical::ClinicalRoles;
use medveil_schema::header::has_word;
use medveil_schema::model::Column;

use super::fitting;

/// Whether a name in lower case speaks of relatives or staff.
pub fn is_about_others(name: &str) -> bool {
    OTHER_PEOPLE.split(' ').any(|word| name.contains(word))
}

/// The same for a proposal about a whole table. Mothers and babies are often the patients there,
/// and `smoking` has no kin.
pub(super) fn lists_other_people(table: &str) -> bool {
    has_word(table, "contact kin guardian guarantor spouse 联系人 家属 监护人 配偶")
}

/// Headers such as OpenEMR's `fname`. Only proposals know them, since the drafts are frozen.
pub(super) fn is_short_name_part(column: &Column) -> bool {
    let header = column.name.to_lowercase().replace(['_', ' ', '-'], "");
    column.kind == Some(Kind::PersonName) && is_one_of(&header, "fname lname namefirst namelast")
}

pub(super) fn for_index(column: &Column) -> ClinicalRoles {
    let header = column.name.to_lowercase().replace(|c: char| !c.is_alphanumeric(), "");
    if is_about_others(&header) {
        return [OtherPerson].into();
    }
    let bare = PATIENT.split(' ').find_map(|prefix| header.strip_prefix(prefix)).unwrap_or(&header);
    let is_name = column.kind == Some(Kind::PersonName);
    fitting([
        (PatientName, is_name && is_one_of(bare, "name fullname xm 姓名")),
        (NamePart, is_name && is_one_of(bare, NAME_PARTS)),
        (PatientSex, header == "genderconceptid"),
        (IdentityNumber, IDENTITIES.split(' ').any(|name| header.ends_with(name))),
        // In OMOP, the person's number in the system from which the data came.
        (SourceNumber, column.name.eq_ignore_ascii_case("person_source_value")),
    ])
}

pub(super) fn for_referrals(column: &Column) -> ClinicalRoles {
    let header = column.name.to_lowercase().replace(['_', ' ', '-'], "");
    let part = header.strip_suffix("name").unwrap_or(&header);
    let is_name = column.kind == Some(Kind::PersonName);
    let is_other = has_word(&column.name, COMPANIONS);
    let is_sex = column.kind == Some(Kind::Sex) && has_word(&column.name, "sex gender 性别");
    fitting([
        (PatientName, is_name && is_one_of(&header, SHOWN_NAMES)),
        (NamePart, is_name && is_one_of(part, "first given last family sur")),
        (PatientSex, is_sex && !is_other),
        (OtherPerson, is_other),
    ])
}

fn is_one_of(name: &str, words: &str) -> bool {
    words.split(' ').any(|word| word == name)
}

const PATIENT: &str = "patient person pat pt 患者 病人 hz br";
const NAME_PARTS: &str =
    "first firstname given givenname forename last lastname family familyname surname";
const IDENTITIES: &str = "identitynumber identificationno identificationnumber idcard idcardno \
    nationalid nhsnumber residentid sfzh 身份证号 身份证号码 证件号 证件号码";
const OTHER_PEOPLE: &str = "contact kin guardian guarantor subscriber spouse mother father parent \
    baby donor doctor physician nurse provider staff lxr 联系 家属 监护 代办 配偶 \
    母 父 婴 医生 医师 护士";

/// The people whose details a referral must not take for the patient's.
const COMPANIONS: &str = "contact kin guardian spouse mother father parent baby newborn child \
    infant donor doctor provider 联系 家属 监护 配偶 母 父 婴 新生儿 医生 医师";
/// Tables name staff in too many ways, so a referral shows a name under these headers alone.
const SHOWN_NAMES: &str =
    "name fullname patientname patname personname xm hzxm brxm 姓名 患者姓名 病人姓名";
