//! The built-in plans.
//!
//! `medveil plan show NAME > my-plan.toml` copies a plan. The build expands those of [`list`] from
//! one table, `plans/builtin.txt`. They decide about every
//! [`Kind`](crate::kind::Kind) and every type of FHIR element, and drop anything unknown.
//! The others are for images alone. Each rule names the clause that requires it. A test pins the
//! digest of each plan, so that nobody changes one by accident.

use std::sync::{LazyLock, OnceLock};

use super::Plan;
use crate::kind::Text;

/// A built-in plan.
#[derive(Debug)]
pub struct Builtin {
    /// The name, as in the plan.
    pub name: &'static str,
    /// The purpose, as in the plan.
    pub title: Text,
    /// The TOML.
    pub text: &'static str,
}

impl Builtin {
    pub fn plan(&self) -> Plan {
        Plan::from_toml(self.text).expect("a test reads every built-in plan")
    }

    /// The digest of the plan. Only the first call reads it.
    pub fn digest(&self) -> [u8; 32] {
        let version = VERSIONS.iter().find(|version| version.text == self.text);
        version.map_or_else(|| self.plan().digest(), |version| version.digests()[0])
    }

    /// Whether this is its digest, with or without the demand for a confirmed source dictionary.
    pub fn has_digest(&self, digest: &[u8; 32]) -> bool {
        VERSIONS.iter().any(|it| it.text == self.text && it.digests().contains(digest))
    }
}

/// A current or earlier version of a built-in plan.
struct Version {
    text: &'static str,
    /// Kept, because pages and custodians look for a plan by its digest at each request.
    digests: OnceLock<[[u8; 32]; 2]>,
}

impl Version {
    fn plan(&self) -> Plan {
        Plan::from_toml(self.text).expect("a test reads every version of the built-in plans")
    }

    /// Its own digest, and that with the demand for a confirmed source dictionary.
    fn digests(&self) -> &[[u8; 32]; 2] {
        self.digests.get_or_init(|| {
            let plan = self.plan();
            [plan.digest(), plan.requiring_confirmed(true).digest()]
        })
    }
}

static VERSIONS: LazyLock<Vec<Version>> = LazyLock::new(|| {
    let texts = all().map(|builtin| builtin.text).chain(EARLIER.iter().copied());
    texts.map(|text| Version { text, digests: OnceLock::new() }).collect()
});

/// The built-in plans that work on every format.
pub fn list() -> &'static [Builtin] {
    BUILTINS
}

/// Every built-in plan: those of [`list`], and then those for images alone.
pub fn all() -> impl Iterator<Item = &'static Builtin> {
    BUILTINS.iter().chain(FOR_IMAGES)
}

/// The built-in plan with this name.
pub fn find(name: &str) -> Option<&'static Builtin> {
    all().find(|builtin| builtin.name == name)
}

/// The text of a built-in plan: `NAME` for the current version, `NAME@2` for a certain one.
pub fn text(name: &str) -> Option<&'static str> {
    let Some((name, version)) = name.split_once('@') else {
        return find(name).map(|builtin| builtin.text);
    };
    let head = format!("\nname = \"{name}\"\nversion = {version}\n");
    VERSIONS.iter().map(|version| version.text).find(|text| text.contains(&head))
}

/// The built-in plan with this digest, from this version or an earlier one. A contract names the
/// digest of its plan, and must find the plan for as long as it is valid. The contract may have
/// added the demand for a confirmed source dictionary.
pub fn of_digest(digest: &[u8; 32]) -> Option<Plan> {
    let version = VERSIONS.iter().find(|version| version.digests().contains(digest))?;
    Some(version.plan().requiring_confirmed(version.digests()[0] != *digest))
}

/// The built-in plan of which this is the digest, or that of an earlier version.
pub fn in_any_version(digest: &[u8; 32]) -> Option<&'static Builtin> {
    let version = VERSIONS.iter().find(|version| version.digests().contains(digest))?;
    all().find(|builtin| version.text.contains(&format!("\nname = \"{}\"\n", builtin.name)))
}

/// The earlier versions of the built-in plans. A released version never changes.
const EARLIER: &[&str] = include!(concat!(env!("OUT_DIR"), "/earlier.rs"));

macro_rules! builtins {
    ($list:ident in $folder:expr; $($name:literal, $en:literal, $zh:literal;)*) => {
        const $list: &[Builtin] = &[$(Builtin {
            name: $name,
            title: Text { en: $en, zh: $zh },
            text: include_str!(concat!($folder, "/", $name, ".toml")),
        },)*];
    };
}

builtins! {
    BUILTINS in env!("OUT_DIR");
    "hipaa-safe-harbor", "De-identified data under the Safe Harbor method of HIPAA",
        "按 HIPAA 安全港方法去标识化的数据";
    "hipaa-limited-data-set", "A limited data set under HIPAA, for recipients with a data use \
        agreement", "HIPAA 有限数据集，供签有数据使用协议的接收方使用";
    "gbt-37964-public", "De-identified data for anybody, under GB/T 37964-2019",
        "按 GB/T 37964-2019 去标识化，完全公开共享";
    "gbt-37964-controlled", "De-identified data for named recipients under contract, under GB/T \
        37964-2019", "按 GB/T 37964-2019 去标识化，受控公开共享";
    "gbt-37964-enclave", "De-identified data for use in a protected environment, under GB/T \
        37964-2019", "按 GB/T 37964-2019 去标识化，领地公开共享";
    "tele-consultation", "A de-identified history for a doctor of another hospital, for the time \
        of a consultation", "远程会诊期间供外院医生查看的去标识化病史";
    "public-health-report", "Case reports for trends and outbreak signals",
        "用于趋势分析与暴发预警的病例报告";
    "diabetes-research", "Diabetes research: noise on glucose and medication figures, names and \
        numbers masked", "糖尿病研究：血糖与用药数值加噪，姓名与证件号屏蔽";
    "research-cohort", "A research cohort with exact medical histories, for recipients under \
        contract", "保留完整病史的科研队列，供签约接收方使用";
}

builtins! {
    FOR_IMAGES in "../../../../../plans";
    "dicom-basic", "Images alone, by the Basic Profile of DICOM PS3.15",
        "仅用于图像，按 DICOM PS3.15 基本保密配置去标识化";
    "imaging-research", "Images for research, with acquisition parameters and shifted dates",
        "科研用影像：保留采集参数，平移日期";
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::path::Path;

    use super::*;
    use crate::kind::{Class, Kind};
    use crate::plan::{Match, Unmatched};

    /// The SHA-256 of the canonical JSON of each plan. A change here changes what is released under
    /// a published name.
    #[test]
    fn changing_a_builtin_plan_is_a_decision() {
        let found: String = all()
            .map(|builtin| format!("{}  {}\n", hex::encode(builtin.plan().digest()), builtin.name))
            .collect();
        let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../plans/SHA256SUMS");
        if std::env::var_os("MEDVEIL_WRITE_DOCS").is_some() {
            std::fs::write(&file, &found).unwrap();
        }
        let pinned = std::fs::read_to_string(&file).unwrap_or_default();
        for (found, pinned) in found.lines().zip(pinned.lines()) {
            assert_eq!(
                found, pinned,
                "a plan has changed: raise its version, then MEDVEIL_WRITE_DOCS=1 pins it"
            );
        }
        assert_eq!(
            found.lines().count(),
            pinned.lines().count(),
            "plans/SHA256SUMS lists every plan"
        );
    }

    /// Contracts and receipts name these digests.
    #[test]
    fn built_in_plans_of_before_are_found_by_their_digests() {
        let pinned = include_str!("../../../../../plans/SHA256SUMS.earlier");
        assert_eq!(pinned.lines().count(), EARLIER.len());
        for line in pinned.lines() {
            let (digest, file) = line.split_once("  ").unwrap();
            let plan = of_digest(&hex::decode(digest).unwrap().try_into().unwrap());
            let plan = plan
                .unwrap_or_else(|| panic!("{file}: a plan that was released reads as another one"));
            assert_eq!(format!("{}-{}", plan.head.name, plan.head.version), file);
        }
    }

    #[test]
    fn every_version_is_selectable_by_name() {
        for builtin in list() {
            let first = if builtin.name == "research-cohort" { 4 } else { 1 };
            for version in first..=builtin.plan().head.version {
                let found = text(&format!("{}@{version}", builtin.name)).unwrap();
                let plan = Plan::from_toml(found).unwrap();
                assert_eq!(plan.head.version, version);
            }
        }
        assert!(text("hipaa-safe-harbor@99").is_none());
    }

    #[test]
    fn titles_and_names_are_those_of_the_file_in_both_languages() {
        for builtin in all() {
            let head = builtin.plan().head;
            assert_eq!(head.name, builtin.name);
            assert_eq!(head.title, builtin.title.en, "{}", builtin.name);
            assert_eq!(head.title_zh, builtin.title.zh, "{}", builtin.name);
            assert!(!head.basis.is_empty(), "{}", builtin.name);
            assert!(find(builtin.name).is_some_and(|found| found.text == builtin.text));
        }
        assert!(find("no-such-plan").is_none());
    }

    #[test]
    fn every_kind_is_decided_once_and_what_is_unknown_is_dropped() {
        for builtin in list() {
            let plan = builtin.plan();
            assert_eq!(plan.head.unmatched, Unmatched::Drop, "{}", builtin.name);
            let decided: Vec<Kind> = plan
                .rules
                .iter()
                .filter_map(|rule| match rule.matcher {
                    Match::Kind(kind) if !rule.is_conditional() => Some(kind),
                    _ => None,
                })
                .collect();
            let unique: BTreeSet<Kind> = decided.iter().copied().collect();
            assert_eq!(unique, Kind::ALL.iter().copied().collect(), "{}", builtin.name);
            assert_eq!(decided.len(), unique.len(), "{}: a kind is decided twice", builtin.name);
        }
    }

    #[test]
    fn no_direct_identifier_and_no_free_text_is_kept() {
        for builtin in list() {
            for rule in builtin.plan().rules {
                if let Match::Kind(kind) = rule.matcher
                    && matches!(kind.class(), Class::DirectIdentifier | Class::FreeText)
                {
                    assert_ne!(rule.action.method().name, "keep", "{}: {kind}", builtin.name);
                }
            }
        }
    }

    #[test]
    fn every_rule_names_its_source() {
        for builtin in all() {
            for rule in builtin.plan().rules {
                let source = rule.source.unwrap_or_default();
                assert!(
                    source.contains(|c: char| c.is_ascii_digit()),
                    "{}: {}",
                    builtin.name,
                    rule.matcher
                );
            }
        }
    }

    #[test]
    fn every_primitive_type_of_fhir_is_decided() {
        const PRIMITIVES: [&str; 20] = [
            "base64Binary",
            "boolean",
            "canonical",
            "code",
            "date",
            "dateTime",
            "decimal",
            "id",
            "instant",
            "integer",
            "markdown",
            "oid",
            "positiveInt",
            "string",
            "time",
            "unsignedInt",
            "uri",
            "url",
            "uuid",
            "xhtml",
        ];
        for builtin in list() {
            let rules = builtin.plan().rules;
            for primitive in PRIMITIVES {
                let path = format!("nodesByType('{primitive}')");
                let found = rules.iter().any(|rule| rule.matcher == Match::Fhir(path.clone()));
                assert!(found, "{}: {primitive}", builtin.name);
            }
        }
    }

    #[test]
    fn no_rule_stands_twice() {
        for builtin in list() {
            let mut seen = BTreeSet::new();
            for rule in builtin.plan().rules.iter().filter(|rule| !rule.is_conditional()) {
                assert!(
                    seen.insert(rule.matcher.to_string()),
                    "{}: {}",
                    builtin.name,
                    rule.matcher
                );
            }
        }
    }
}
