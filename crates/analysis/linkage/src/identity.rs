//! The texts that identify a patient in every hospital, however each has written them down.
//!
//! These texts are the inputs of the members' function. A change of them changes pseudonyms, so it
//! needs another number in their prefixes.

use medveil_deid_core::code::calendar::Date;
use medveil_deid_core::code::resident_id::ResidentId;
use medveil_persons::{plain_name, resident_id};

/// A birth date that differs from that in the number by so many years shows somebody else's number:
/// children are often registered under a parent's.
const GENERATION: i32 = 12;

/// The inputs of one record: by identity number, and by name with birth date.
pub type Inputs = (Option<String>, Option<String>);

/// The inputs for one record.
///
/// A number counts only if its check character and its date are right, since a mistyped one may be
/// somebody else's. Numbers of 15 digits count as those of 18.
pub fn inputs(id: &str, name: &str, born: Option<Date>) -> Inputs {
    // 1900-01-01 is what systems write for an unknown day.
    let born = born.filter(|born| born.year() > 1900);
    let is_own =
        |id: &ResidentId| born.is_none_or(|it| (it.year() - id.birth_date().0).abs() < GENERATION);
    let id = resident_id(id).filter(is_own);
    let born = id.map(|id| id.birth_date()).or(born.map(|it| (it.year(), it.month(), it.day())));
    let by_id = id.map(|id| format!("id/1/{}", String::from_utf8_lossy(&id.to_eighteen())));
    let by_name = born.zip(plain_name(name));
    (by_id, by_name.map(|((y, m, d), name)| format!("name/1/{y:04}-{m:02}-{d:02}/{name}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The example of GB 11643-1999.
    const ID: &str = "11010519491231002X";

    fn day(text: &str) -> Option<Date> {
        Date::parse(text).map(|parsed| parsed.date)
    }

    #[test]
    fn spellings_of_one_person_give_the_same_inputs() {
        let expected = (Some(format!("id/1/{ID}")), Some("name/1/1949-12-31/张丽".to_owned()));
        for (id, name, born) in [
            (ID, "张丽", "1949-12-31"),
            ("11010519491231002x", "张 丽", ""),
            ("110105491231002", "張麗", "1949-12-13"),
            ("'110105 19491231 002X", "张\u{3000}丽 ", "1900-01-01"),
            ("１１０１０５１９４９１２３１００２Ｘ", "张丽2", "1949/12/31"),
        ] {
            assert_eq!(inputs(id, name, day(born)), expected, "{id}");
        }
        let by_name = |name| inputs("", name, day("1980-02-03")).1;
        assert_eq!(by_name("SMITH, Anna"), Some("name/1/1980-02-03/annasmith".into()));
        assert_eq!(by_name("Anna Smith"), by_name("SMITH, Anna"));
        assert_eq!(by_name("阿依·古丽"), by_name("阿依.古丽"));
    }

    #[test]
    fn what_may_be_somebody_elses_gives_no_input() {
        for id in ["110105194912310021", "1.10105E+17", "111111111111111", "不详", ""] {
            assert_eq!(inputs(id, "", None), (None, None), "{id}");
        }
        let child = inputs(ID, "张小丽", day("1975-06-01"));
        assert_eq!(child, (None, Some("name/1/1975-06-01/张小丽".into())));
        for name in ["无名氏", "张*", "王某", "张丽之子", "张", "N/A", "-", &"张".repeat(100)]
        {
            assert_eq!(inputs("", name, day("1975-06-01")), (None, None), "{name}");
        }
    }
}
