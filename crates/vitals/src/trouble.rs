//! The possible troubles of a message or a stream. No trouble repeats anything of a message.

use medveil_words::Text;

macro_rules! troubles {
    ($($variant:ident = $name:literal, $en:literal, $zh:literal;)*) => {
        /// A trouble of a reading, a message or a device.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Trouble { $(#[doc = $en] $variant,)* }

        impl Trouble {
            /// All troubles.
            pub const ALL: &[Trouble] = &[$(Trouble::$variant),*];

            /// The name for programs.
            pub const fn name(self) -> &'static str {
                match self { $(Trouble::$variant => concat!("vitals.", $name)),* }
            }

            /// Its meaning, in both languages.
            pub const fn words(self) -> Text {
                match self { $(Trouble::$variant => Text { en: $en, zh: $zh }),* }
            }
        }
    };
}

troubles! {
    Stranger = "stranger", "the device is not paired, or its secret is wrong", "设备未配对或密钥有误";
    TooLong = "too_long", "the message is longer than 256 KiB", "消息超过 256 KiB";
    Format = "format", "the message is no Observation of FHIR, nor a Bundle of them", "消息不是 FHIR Observation，也不是其 Bundle";
    OtherCode = "other_code", "the code is none of a vital sign in LOINC", "编码不是 LOINC 中的生命体征";
    Status = "status", "the reading is cancelled, or its meaning is modified", "读数已作废，或其含义被修饰";
    NoValue = "no_value", "the reading has no exact number", "读数没有确切数值";
    Unit = "unit", "the unit is none of this sign", "单位与该体征不符";
    Impossible = "impossible", "the value is impossible: check the sensor and the patient", "数值不可能出现：请检查传感器和患者";
    NoTime = "no_time", "the reading has no time with seconds and a zone", "读数没有带秒和时区的时间";
    Future = "future", "the device's clock is more than a minute ahead", "设备时钟快了一分钟以上";
    TooOld = "too_old", "the reading is more than a day old, or the device's clock is wrong", "读数已超过一天，或设备时钟有误";
    BeforePairing = "before_pairing", "the reading is from before the device was paired", "读数早于设备配对的时间";
    Conflict = "conflict", "the device gave another value for the same time: the first one stays", "设备对同一时刻给出了不同数值：保留先到的";
    Duplicate = "duplicate", "the reading came again, and counts once", "读数重复，只计一次";
    Late = "late", "the reading came more than a minute after its time", "读数迟到一分钟以上";
    Gap = "gap", "readings are missing", "读数有中断";
    Silent = "silent", "a device sends no new readings", "有设备不再发送新读数";
}

impl Trouble {
    /// The trouble with this name.
    pub fn named(name: &str) -> Option<Trouble> {
        Trouble::ALL.iter().copied().find(|trouble| trouble.name() == name)
    }

    /// Whether a reading with this trouble is lost.
    pub const fn refuses(self) -> bool {
        !matches!(self, Trouble::Duplicate | Trouble::Late | Trouble::Gap | Trouble::Silent)
    }
}
