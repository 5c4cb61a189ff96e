//! Why a value cannot be transformed.

use std::sync::{Mutex, PoisonError};

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_errors::Coded;
use medveil_identifiers::decimal::DecimalError;

/// The reason why a value cannot be transformed. It does not contain the value. The caller adds the
/// place.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, thiserror::Error, Coded, BorshSerialize, BorshDeserialize,
)]
pub enum Refusal {
    /// The value is not a valid date in any known spelling.
    #[error("not a valid date")]
    #[coded("value.date", "不是有效的日期")]
    NotADate,
    /// The value may be several dates, and its column doesn't show which one.
    #[error("the date can be read day first or month first; specify the order with `--date-order`")]
    #[coded("value.date_order", "无法确定日期是日在前还是月在前；请用 `--date-order` 指定")]
    DateOrder,
    /// A spreadsheet has rounded the number.
    #[error(
        "a spreadsheet has rounded this number, and its last digits are lost; export the table \
         again with the column as text"
    )]
    #[coded("value.rounded", "电子表格已将该数字舍入，末位丢失；请将该列设为文本后重新导出")]
    Rounded,
    /// Shifting would leave the years 1 to 9999, or the fewer years of the date's format.
    #[error("the shifted date is outside the years that its format can express")]
    #[coded("value.overflow", "平移后的日期超出其格式所能表示的年份")]
    DateOverflow,
    /// The value is not a plain decimal number. NaN, infinity and exponents are not accepted.
    #[error("not a plain decimal number")]
    #[coded("value.number", "不是普通的十进制数")]
    NotANumber,
    /// The number has more digits than the grid of the action.
    #[error("number too large for the declared precision")]
    #[coded("value.overflow", "数值超出所声明的精度")]
    NumberOverflow,
    /// The value has letters that would stay readable.
    #[error(
        "format-preserving encryption supports only the letters A to Z; others would stay \
         readable"
    )]
    #[coded("value.encryption", "含 A 至 Z 以外的字母，无法做保留格式加密")]
    ForeignLetters,
    /// The value is not in the hierarchy or code system.
    #[error("not a known {0}")]
    #[coded("value.unknown", "不是已知的{}", unknown_in_chinese(_0))]
    Unknown(#[borsh(deserialize_with = "read_name")] &'static str),
    /// The patient of the record is not known.
    #[error("the record's patient is not known, so its dates cannot be shifted consistently")]
    #[coded("value.no_patient", "无法确定该记录属于哪位患者，因此无法一致地平移日期")]
    NoSubject,
    /// The value is too short for format-preserving encryption (NIST SP 800-38G: radix^length must
    /// be at least 1,000,000).
    #[error(
        "too short for format-preserving encryption: fewer than 1,000,000 values have this format"
    )]
    #[coded("value.encryption", "过短，无法做保留格式加密：此格式的取值不足 1,000,000 个")]
    DomainTooSmall,
    /// The value is too long for its place.
    #[error("too long: {actual} bytes, at most {limit} fit")]
    #[coded("value.too_long", "过长：共 {actual} 字节，最多 {limit} 字节")]
    TooLong {
        /// The length of the value in bytes.
        actual: usize,
        /// The highest possible length in bytes.
        limit: usize,
    },
    /// The plan asks for the consortium's pseudonym, and the members have not computed this one.
    #[error(
        "this patient has no consortium pseudonym in this study; check `--study`, and add a table \
         with the patient's identity number to the inputs, or run `medveil linkage make` on it"
    )]
    #[coded(
        "value.unlinked",
        "该患者在此研究中尚无联盟假名；请检查 `--study`，并在输入中加入含其身份证号的表，\
         或对该表运行 `medveil linkage make`"
    )]
    Unlinked,
    /// The plan asks for a model that this machine lacks.
    #[error("the model that `clean-text` needs is not installed, or is another one")]
    #[coded("model.missing", "`clean-text` 所需的模型未安装，或与方案指定的不符")]
    NoModel,
}

/// Reads the name of a code system. Each name is kept once, for the life of the process.
fn read_name(from: &mut impl std::io::Read) -> std::io::Result<&'static str> {
    static NAMES: Mutex<Vec<&'static str>> = Mutex::new(Vec::new());
    let name = String::deserialize_reader(from)?;
    let mut names = NAMES.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(known) = names.iter().copied().find(|known| *known == name) {
        return Ok(known);
    }
    let name: &'static str = name.leak();
    names.push(name);
    Ok(name)
}

impl Refusal {
    /// Whether the run stops, even if the plan removes unreadable values. Someone who knows the
    /// file can resolve such a value.
    #[inline]
    pub fn stops(self) -> bool {
        matches!(self, Refusal::DateOrder | Refusal::Rounded | Refusal::NoModel)
            || self.is_unknown_patient()
    }

    /// Whether the patient lacks a pseudonym that the run cannot make itself.
    pub fn is_unknown_patient(self) -> bool {
        matches!(self, Refusal::Unlinked | Refusal::Unknown(UNLISTED))
    }
}

impl From<DecimalError> for Refusal {
    fn from(error: DecimalError) -> Refusal {
        match error {
            DecimalError::NotANumber => Refusal::NotANumber,
            DecimalError::Overflow => Refusal::NumberOverflow,
        }
    }
}

/// The subject of [`Refusal::Unknown`], which is made for each value and so is not formatted.
fn unknown_in_chinese(what: &str) -> &'static str {
    match what.split([':', ',']).next().unwrap_or_default() {
        "ICD-10 code" => " ICD-10 编码",
        "ZIP code" => "美国邮政编码",
        "postcode" => "邮政编码",
        "level of a postcode" => "邮政编码层级（只能泛化到省）",
        "division or address" => "行政区划或地址",
        "value of the map" => "对照表取值",
        "birth date" => "出生日期（晚于年龄计算基准日）",
        "age" => "年龄（应为 0 至 150 岁）",
        "key" => "编号（疑似已被电子表格舍入）",
        "subject" => {
            "受试者：--patients 对照表中没有该患者，或需用 `issuer`、`type` 区分同号患者；\
             请补全对照表，或在 `lookup` 规则中设置 `missing`"
        }
        "UID" => " UID",
        "id of FHIR" => " FHIR id（只能含字母、数字、`-` 和 `.`）",
        _ => "取值",
    }
}

/// The text of [`Refusal::Unknown`] for a patient who is not in the roster.
pub(super) const UNLISTED: &str = "subject: the table of --patients lacks this patient, or needs \
    `issuer` or `type` to tell two apart; complete it, or set `missing` in the `lookup` rule";
