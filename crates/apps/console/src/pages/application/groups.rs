//! A need's groups of categories as one line: `Married = M, P; Other = *`.

use std::{collections::BTreeMap, fmt};

use medveil_deid_core::needs::Needs;
use serde::{Deserialize, Serialize};

#[derive(Default, PartialEq, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Groups {
    other: Option<String>,
    groups: BTreeMap<String, Vec<String>>,
}

impl Groups {
    /// `None` unless a hospital would accept them. Chinese punctuation counts too.
    pub(super) fn parse(line: &str) -> Option<Self> {
        let mut all = Self::default();
        for group in line.split([';', '；']).filter(|group| !group.trim().is_empty()) {
            let (label, values) = group.split_once(['=', '＝'])?;
            let label = label.trim().to_owned();
            let values = Vec::from_iter(values.split([',', '，', '、']).map(str::trim));
            match values[..] {
                ["*" | "＊"] if all.other.is_none() => all.other = Some(label),
                // A forgotten semicolon must not merge two groups.
                _ if values.iter().any(|value| value.contains(['=', '＝', '*', '＊'])) => {
                    return None;
                }
                _ => all
                    .groups
                    .entry(label)
                    .or_default()
                    .extend(values.into_iter().map(String::from)),
            }
        }
        let list = BTreeMap::from([("variables", BTreeMap::from([("category", &all)]))]);
        let text = toml::to_string(&list).ok()?;
        Needs::from_toml(&text).is_ok().then_some(all)
    }

    /// False if a label or a value has one of the separators.
    pub(super) fn fits_a_line(&self) -> bool {
        Self::parse(&self.to_string()).as_ref() == Some(self)
    }
}

impl fmt::Display for Groups {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let groups = self.groups.iter().map(|(label, all)| format!("{label} = {}", all.join(", ")));
        let other = self.other.iter().map(|label| format!("{label} = *"));
        f.write_str(&Vec::from_iter(groups.chain(other)).join("; "))
    }
}
