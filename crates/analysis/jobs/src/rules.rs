//! Disclosure rules for groups of patients.

use medveil_deid_core::kind::Text;
use serde::Serialize;

/// The rules for one answer.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub struct Rules {
    /// The name by which they are known.
    pub name: &'static str,
    /// The minimum number of patients of a cell that is shown.
    pub fewest: u64,
    /// Whether a cell without any patient is shown as 0.
    pub zero: bool,
    /// Counts are rounded to multiples of this.
    pub round: u64,
    /// The highest share that one patient may have of a sum.
    pub largest_share: f64,
    /// Where they come from.
    pub source: &'static str,
}

/// The rules that add repeatable noise to every figure. The key of the patients' fingerprints must
/// be secret, and the same for all answers.
pub const CELL_KEY: Rules = Rules {
    name: "cell-key",
    fewest: 10,
    zero: false,
    round: 1,
    largest_share: 0.5,
    source: "After the cell-key method and Diffix: repeatable noise, a noisy threshold and \
             flattened outliers",
};

/// The known rules without noise.
pub const PRESETS: [Rules; 4] = [
    Rules {
        name: "opensafely",
        fewest: 8,
        zero: false,
        round: 5,
        largest_share: 0.5,
        source: "OpenSAFELY, Statistical disclosure control: redact counts up to 7, then round to \
                 the nearest 5",
    },
    Rules {
        name: "cms",
        fewest: 11,
        zero: true,
        round: 1,
        largest_share: 0.5,
        source: "Centers for Medicare & Medicaid Services, Cell Size Suppression Policy: no cell \
                 of 1 to 10, nor a figure from which it follows",
    },
    Rules {
        name: "essnet",
        fewest: 10,
        zero: true,
        round: 1,
        largest_share: 0.5,
        source: "ESSnet SDC, Guidelines for the checking of output based on microdata research: at \
                 least 10 units, no contribution above 50 %",
    },
    Rules {
        name: "datashield",
        fewest: 3,
        zero: true,
        round: 1,
        largest_share: 0.5,
        source: "DataSHIELD, nfilter.tab = 3",
    },
];

impl Rules {
    /// The rules with this name.
    pub fn named(name: &str) -> Option<Rules> {
        PRESETS.into_iter().chain([CELL_KEY]).find(|rules| rules.name == name)
    }

    /// Their [source](Self::source) in both languages.
    pub fn citation(&self) -> Text {
        let zh = match self.name {
            "cell-key" => "参照单元格密钥法（cell-key）和 Diffix：固定扰动、阈值加噪、极端值缩尾",
            "opensafely" => "依据 OpenSAFELY 披露控制规则：隐藏不超过 7 的计数，其余按 5 取整",
            "cms" => "依据美国 CMS 小单元格抑制政策：不公开 1 至 10 的计数及可反推出它的数字",
            "essnet" => "依据 ESSnet 微观数据研究结果审查指南：至少 10 个个体，单个占比不超过 50%",
            "datashield" => "依据 DataSHIELD 规则：每个单元格至少 3 人（nfilter.tab = 3）",
            _ => self.source,
        };
        // `source` is part of answer.json, so it cannot be reworded.
        let en = if self.is_noisy() {
            "Based on the cell-key method and Diffix: repeatable noise, a noisy threshold and \
             flattened outliers"
        } else {
            self.source
        };
        Text { en, zh }
    }

    /// Whether figures get [cell-key noise](CELL_KEY).
    pub fn is_noisy(&self) -> bool {
        self.name == CELL_KEY.name
    }

    /// Whether a cell with this many patients may be shown.
    pub fn allows(&self, patients: u64) -> bool {
        patients >= self.fewest || patients == 0 && self.zero
    }

    /// A count as it is shown.
    pub fn rounded(&self, count: u64) -> u64 {
        (count + self.round / 2) / self.round * self.round
    }
}
