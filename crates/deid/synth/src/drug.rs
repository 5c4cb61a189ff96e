//! The prescribed drugs, with their usual doses and frequencies.

/// A drug in one form.
#[derive(Debug, PartialEq, Eq)]
pub struct Drug {
    /// An invented code in the form of ATC, which has no groups V90 to V99. The terms of the real
    /// codes forbid commercial distribution.
    pub atc: &'static str,
    /// Generic name with the form.
    pub name: &'static str,
    /// Single doses, in thousandths of the unit.
    pub doses: &'static [u32],
    /// The unit of the dose.
    pub unit: Unit,
    /// Times a day.
    pub daily: u8,
    /// 口服, 皮下注射, ...
    pub route: &'static str,
    /// Days of one prescription.
    pub days: u8,
}

/// A unit of dose.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unit {
    Gram,
    Milligram,
    Microgram,
    Millilitre,
    /// International unit.
    International,
    /// Puff, drop or application.
    Dose,
}

impl Unit {
    /// The printed form.
    pub fn text(self) -> &'static str {
        match self {
            Self::Gram => "g",
            Self::Milligram => "mg",
            Self::Microgram => "μg",
            Self::Millilitre => "ml",
            Self::International => "IU",
            Self::Dose => "次",
        }
    }

    /// The code in UCUM.
    pub fn ucum(self) -> &'static str {
        match self {
            Self::Gram => "g",
            Self::Milligram => "mg",
            Self::Microgram => "ug",
            Self::Millilitre => "mL",
            Self::International => "[iU]",
            Self::Dose => "{dose}",
        }
    }
}

impl Drug {
    /// The frequency in Chinese, such as 每日2次.
    pub fn frequency(&self) -> &'static str {
        match self.daily {
            1 => "每日1次",
            2 => "每日2次",
            3 => "每日3次",
            _ => "每日4次",
        }
    }
}

macro_rules! drugs {
    (
        $(
            $id:ident: $atc:literal $name:literal [$($dose:literal),+] $unit:ident $daily:literal
                $route:literal $days:literal;
        )*
    ) => {
        $(pub(crate) static $id: Drug = Drug {
            atc: $atc, name: $name, doses: &[$($dose),+], unit: Unit::$unit, daily: $daily,
            route: $route, days: $days,
        };)*
        /// Every drug.
        pub(crate) static ALL: &[&Drug] = &[$(&$id),*];
    };
}

drugs! {
    METFORMIN: "V90ZZ01" "二甲双胍片" [500, 850] Gram 2 "口服" 30;
    ACARBOSE: "V90ZZ02" "阿卡波糖片" [50_000, 100_000] Milligram 3 "口服" 30;
    GLIMEPIRIDE: "V90ZZ03" "格列美脲片" [1_000, 2_000, 4_000] Milligram 1 "口服" 30;
    SITAGLIPTIN: "V90ZZ04" "西格列汀片" [100_000] Milligram 1 "口服" 28;
    DAPAGLIFLOZIN: "V90ZZ05" "达格列净片" [5_000, 10_000] Milligram 1 "口服" 28;
    GLARGINE: "V90ZZ06"
        "甘精胰岛素注射液" [10_000, 14_000, 18_000, 24_000] International 1 "皮下注射" 30;
    ASPART: "V90ZZ07" "门冬胰岛素注射液" [4_000, 6_000, 8_000] International 3 "皮下注射" 30;
    AMLODIPINE: "V90ZZ08" "氨氯地平片" [5_000, 10_000] Milligram 1 "口服" 28;
    VALSARTAN: "V91ZZ01" "缬沙坦胶囊" [80_000, 160_000] Milligram 1 "口服" 28;
    IRBESARTAN: "V91ZZ02" "厄贝沙坦片" [150_000, 300_000] Milligram 1 "口服" 28;
    METOPROLOL: "V91ZZ03" "美托洛尔缓释片" [23_750, 47_500] Milligram 1 "口服" 28;
    INDAPAMIDE: "V91ZZ04" "吲达帕胺缓释片" [1_500] Milligram 1 "口服" 30;
    FUROSEMIDE: "V91ZZ05" "呋塞米片" [20_000, 40_000] Milligram 1 "口服" 14;
    SPIRONOLACTONE: "V91ZZ06" "螺内酯片" [20_000] Milligram 1 "口服" 28;
    ATORVASTATIN: "V91ZZ07" "阿托伐他汀钙片" [10_000, 20_000, 40_000] Milligram 1 "口服" 28;
    ROSUVASTATIN: "V91ZZ08" "瑞舒伐他汀钙片" [5_000, 10_000] Milligram 1 "口服" 28;
    FENOFIBRATE: "V92ZZ01" "非诺贝特胶囊" [200_000] Milligram 1 "口服" 30;
    ASPIRIN: "V92ZZ02" "阿司匹林肠溶片" [100_000] Milligram 1 "口服" 30;
    CLOPIDOGREL: "V92ZZ03" "氯吡格雷片" [75_000] Milligram 1 "口服" 28;
    WARFARIN: "V92ZZ04" "华法林钠片" [1_250, 2_500, 3_000] Milligram 1 "口服" 28;
    RIVAROXABAN: "V92ZZ05" "利伐沙班片" [15_000, 20_000] Milligram 1 "口服" 28;
    ISOSORBIDE: "V92ZZ06" "单硝酸异山梨酯片" [20_000] Milligram 2 "口服" 28;
    IRON: "V92ZZ07" "硫酸亚铁片" [300_000] Milligram 3 "口服" 30;
    FOLIC_ACID: "V92ZZ08" "叶酸片" [400, 5_000] Milligram 1 "口服" 30;
    EPOETIN: "V93ZZ01" "重组人促红素注射液" [3_000_000] International 1 "皮下注射" 7;
    ALLOPURINOL: "V93ZZ02" "别嘌醇片" [100_000] Milligram 2 "口服" 30;
    FEBUXOSTAT: "V93ZZ03" "非布司他片" [20_000, 40_000] Milligram 1 "口服" 28;
    COLCHICINE: "V93ZZ04" "秋水仙碱片" [500] Milligram 2 "口服" 7;
    TIOTROPIUM: "V93ZZ05" "噻托溴铵粉吸入剂" [18_000] Microgram 1 "吸入" 30;
    BUDESONIDE: "V93ZZ06" "布地奈德福莫特罗吸入粉雾剂" [1_000, 2_000] Dose 2 "吸入" 30;
    SALBUTAMOL: "V93ZZ07" "沙丁胺醇气雾剂" [100_000] Microgram 3 "吸入" 14;
    MONTELUKAST: "V93ZZ08" "孟鲁司特钠片" [10_000] Milligram 1 "口服" 28;
    AMBROXOL: "V94ZZ01" "氨溴索片" [30_000] Milligram 3 "口服" 7;
    LEVOTHYROXINE: "V94ZZ02"
        "左甲状腺素钠片" [25_000, 50_000, 75_000, 100_000] Microgram 1 "口服" 28;
    METHIMAZOLE: "V94ZZ03" "甲巯咪唑片" [5_000, 10_000] Milligram 1 "口服" 28;
    OMEPRAZOLE: "V94ZZ04" "奥美拉唑肠溶胶囊" [20_000] Milligram 2 "口服" 14;
    RABEPRAZOLE: "V94ZZ05" "雷贝拉唑钠肠溶片" [10_000, 20_000] Milligram 1 "口服" 14;
    MOSAPRIDE: "V94ZZ06" "莫沙必利片" [5_000] Milligram 3 "口服" 14;
    CALCIUM: "V94ZZ07" "碳酸钙D3片" [600_000] Milligram 1 "口服" 30;
    ALENDRONATE: "V94ZZ08" "阿仑膦酸钠片" [10_000] Milligram 1 "口服" 28;
    FINASTERIDE: "V95ZZ01" "非那雄胺片" [5_000] Milligram 1 "口服" 28;
    TAMSULOSIN: "V95ZZ02" "坦索罗辛缓释胶囊" [200] Milligram 1 "口服" 28;
    ENTECAVIR: "V95ZZ03" "恩替卡韦片" [500] Milligram 1 "口服" 28;
    TENOFOVIR: "V95ZZ04" "替诺福韦片" [300_000] Milligram 1 "口服" 30;
    LAMIVUDINE: "V95ZZ05" "拉米夫定片" [300_000] Milligram 1 "口服" 30;
    SERTRALINE: "V95ZZ06" "舍曲林片" [50_000, 100_000] Milligram 1 "口服" 28;
    ESCITALOPRAM: "V95ZZ07" "艾司西酞普兰片" [10_000] Milligram 1 "口服" 28;
    ALPRAZOLAM: "V95ZZ08" "阿普唑仑片" [400] Milligram 1 "口服" 14;
    ZOPICLONE: "V96ZZ01" "佐匹克隆片" [7_500] Milligram 1 "口服" 14;
    LEVODOPA: "V96ZZ02" "多巴丝肼片" [125_000, 250_000] Milligram 3 "口服" 30;
    METHOTREXATE: "V96ZZ03" "甲氨蝶呤片" [2_500] Milligram 1 "口服" 14;
    GEFITINIB: "V96ZZ04" "吉非替尼片" [250_000] Milligram 1 "口服" 30;
    CAPECITABINE: "V96ZZ05" "卡培他滨片" [500_000, 1_000_000] Milligram 2 "口服" 14;
    TAMOXIFEN: "V96ZZ06" "他莫昔芬片" [10_000] Milligram 2 "口服" 30;
    CELECOXIB: "V96ZZ07" "塞来昔布胶囊" [200_000] Milligram 1 "口服" 14;
    IBUPROFEN: "V96ZZ08" "布洛芬缓释胶囊" [300_000] Milligram 2 "口服" 5;
    IBUPROFEN_DROPS: "V96ZZ08" "布洛芬混悬液" [4_000, 6_000] Millilitre 3 "口服" 3;
    ACETAMINOPHEN: "V97ZZ01" "对乙酰氨基酚片" [500_000] Milligram 3 "口服" 3;
    AMOXICILLIN: "V97ZZ02" "阿莫西林胶囊" [500_000] Milligram 3 "口服" 7;
    CEFUROXIME: "V97ZZ03" "头孢呋辛酯片" [250_000, 500_000] Milligram 2 "口服" 7;
    CEFTRIAXONE: "V97ZZ04" "注射用头孢曲松钠" [2_000] Gram 1 "静脉滴注" 7;
    AZITHROMYCIN: "V97ZZ05" "阿奇霉素片" [250_000, 500_000] Milligram 1 "口服" 5;
    LEVOFLOXACIN: "V97ZZ06" "左氧氟沙星片" [500_000] Milligram 1 "口服" 7;
    METRONIDAZOLE: "V97ZZ07" "甲硝唑氯化钠注射液" [500_000] Milligram 2 "静脉滴注" 5;
    OSELTAMIVIR: "V97ZZ08" "奥司他韦胶囊" [75_000] Milligram 2 "口服" 5;
    LORATADINE: "V98ZZ01" "氯雷他定片" [10_000] Milligram 1 "口服" 7;
    MOMETASONE: "V98ZZ02" "糠酸莫米松鼻喷雾剂" [1_000] Dose 1 "鼻腔喷入" 14;
    HYDROCORTISONE: "V98ZZ03" "丁酸氢化可的松乳膏" [1_000] Dose 2 "外用" 7;
    SMECTITE: "V98ZZ04" "蒙脱石散" [3_000] Gram 3 "口服" 3;
    DROTAVERINE: "V98ZZ05" "屈他维林片" [40_000] Milligram 3 "口服" 5;
    BETAHISTINE: "V98ZZ06" "倍他司汀片" [6_000, 12_000] Milligram 3 "口服" 14;
    FLUNARIZINE: "V98ZZ07" "氟桂利嗪胶囊" [5_000] Milligram 1 "口服" 14;
    EYE_DROPS: "V98ZZ08" "左氧氟沙星滴眼液" [1_000] Dose 3 "滴眼" 7;
    DIOSMIN: "V99ZZ01" "地奥司明片" [450_000] Milligram 2 "口服" 14;
    OXYTOCIN: "V99ZZ02" "缩宫素注射液" [10_000] International 1 "肌内注射" 1;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn codes_have_the_form_of_atc_but_are_in_none_of_its_groups() {
        for drug in ALL {
            let bytes = drug.atc.as_bytes();
            assert!(bytes.len() == 7 && bytes.starts_with(b"V9"), "{}", drug.atc);
            assert!(
                bytes[0].is_ascii_uppercase() && bytes[1..3].iter().all(u8::is_ascii_digit),
                "{}",
                drug.atc
            );
            assert!(bytes[3..5].iter().all(u8::is_ascii_uppercase), "{}", drug.atc);
            assert!(bytes[5..].iter().all(u8::is_ascii_digit), "{}", drug.atc);
        }
    }
}
