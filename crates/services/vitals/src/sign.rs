//! The vital signs, with their codes and units.
//!
//! Codes and units are those of the profile [Vital Signs] of FHIR R4. The bounds are not medical
//! advice: they lie beyond what living people have, so that only faults of sensors are refused.
//!
//! [Vital Signs]: https://hl7.org/fhir/R4/observation-vitalsigns.html

use medveil_words::Text;

/// A vital sign.
#[derive(Debug)]
pub struct Sign {
    /// Its name for programs, and on disk.
    pub name: &'static str,
    /// Its name for people.
    pub title: Text,
    /// Its codes in LOINC. The first one is written.
    pub codes: &'static [&'static str],
    /// Its unit in UCUM.
    pub unit: &'static str,
    /// The unit as people write it.
    pub symbol: Text,
    /// The lowest and the highest possible value.
    pub possible: (f64, f64),
    /// Units that are understood.
    units: &'static [Unit],
}

/// The spellings of a unit; what is subtracted from a value, and by what it is then multiplied.
type Unit = (&'static [&'static str], f64, f64);

impl Sign {
    /// The sign with this name.
    pub fn named(name: &str) -> Option<&'static Sign> {
        SIGNS.iter().find(|sign| sign.name == name)
    }

    /// The sign with this code of LOINC.
    pub fn of_code(code: &str) -> Option<&'static Sign> {
        SIGNS.iter().find(|sign| sign.codes.contains(&code))
    }

    /// A value in the sign's own unit. `None` if the sign has no such unit.
    pub fn convert(&self, value: f64, unit: &str) -> Option<f64> {
        // In UCUM, an annotation in braces means nothing, and `1/min` is `/min`.
        let bare: String = unit.split(['{', '}']).step_by(2).collect();
        let unit = bare.strip_prefix('1').filter(|rest| rest.starts_with('/')).unwrap_or(&bare);
        let (_, zero, factor) = self.units.iter().find(|(names, ..)| names.contains(&unit))?;
        Some((value - zero) * factor)
    }
}

const PRESSURE: &[Unit] = &[(&["mm[Hg]", "mmHg"], 0.0, 1.0), (&["kPa"], 0.0, 1.0 / 0.133_322)];

/// All signs.
pub static SIGNS: [Sign; 7] = [
    Sign {
        name: "heart-rate",
        title: Text { en: "Heart rate", zh: "心率" },
        codes: &["8867-4"],
        unit: "/min",
        symbol: Text { en: "/min", zh: "次/分" },
        // A monitor that finds no pulse says 0, and the doctor must see that.
        possible: (0.0, 400.0),
        units: &[(&["/min", "bpm", "次/分"], 0.0, 1.0)],
    },
    Sign {
        name: "oxygen-saturation",
        title: Text { en: "Oxygen saturation", zh: "血氧饱和度" },
        codes: &["2708-6", "59408-5"],
        unit: "%",
        symbol: Text { en: "%", zh: "%" },
        possible: (10.0, 100.0),
        units: &[(&["%"], 0.0, 1.0)],
    },
    Sign {
        name: "respiratory-rate",
        title: Text { en: "Respiratory rate", zh: "呼吸频率" },
        codes: &["9279-1"],
        unit: "/min",
        symbol: Text { en: "/min", zh: "次/分" },
        possible: (0.0, 200.0),
        units: &[(&["/min", "次/分"], 0.0, 1.0)],
    },
    Sign {
        name: "systolic-pressure",
        title: Text { en: "Systolic pressure", zh: "收缩压" },
        codes: &["8480-6"],
        unit: "mm[Hg]",
        symbol: Text { en: "mmHg", zh: "mmHg" },
        possible: (20.0, 400.0),
        units: PRESSURE,
    },
    Sign {
        name: "diastolic-pressure",
        title: Text { en: "Diastolic pressure", zh: "舒张压" },
        codes: &["8462-4"],
        unit: "mm[Hg]",
        symbol: Text { en: "mmHg", zh: "mmHg" },
        possible: (5.0, 300.0),
        units: PRESSURE,
    },
    Sign {
        name: "temperature",
        title: Text { en: "Body temperature", zh: "体温" },
        codes: &["8310-5", "8331-1"],
        unit: "Cel",
        symbol: Text { en: "°C", zh: "°C" },
        possible: (10.0, 47.0),
        units: &[
            (&["Cel", "°C", "℃"], 0.0, 1.0),
            (&["[degF]", "°F"], 32.0, 5.0 / 9.0),
            (&["K"], 273.15, 1.0),
        ],
    },
    Sign {
        name: "weight",
        title: Text { en: "Body weight", zh: "体重" },
        codes: &["29463-7"],
        unit: "kg",
        symbol: Text { en: "kg", zh: "kg" },
        possible: (0.2, 700.0),
        units: &[
            (&["kg"], 0.0, 1.0),
            (&["g"], 0.0, 0.001),
            (&["[lb_av]", "lb"], 0.0, 0.453_592_37),
        ],
    },
];
