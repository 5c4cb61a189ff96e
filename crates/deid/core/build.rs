//! Expands `plans/builtin.txt` into the text of every version of the built-in plans. The head of
//! that file describes its form.

use std::collections::BTreeMap;
use std::error::Error;
use std::path::PathBuf;

type Fault = Box<dyn Error>;

/// The plans while their texts grow.
#[derive(Default)]
struct Plans<'a> {
    /// For each alias, the names of its plans.
    aliases: BTreeMap<&'a str, Vec<&'a str>>,
    /// By name and version.
    texts: BTreeMap<(&'a str, u32), String>,
    /// The last line that began with `@`, as keyword and arguments.
    directive: (&'a str, &'a str),
}

impl<'a> Plans<'a> {
    fn read_line(&mut self, line: &'a str) -> Result<(), Fault> {
        if line.starts_with('@') {
            self.directive = line.split_once(' ').ok_or("a directive needs arguments")?;
            return self.begin_directive();
        }
        match self.directive {
            ("@text", plans) if line == "." => self.append(plans, "\n"),
            ("@text", plans) => self.append(plans, &format!("{line}\n")),
            ("@rule", matcher) => {
                let [plans, action, source] = fields(line, " | ")?;
                let settings = format!("match = {matcher}\naction = {action}\nsource = {source}");
                self.append(plans, &format!("\n[[rule]]\n{settings}\n"))
            }
            _ => Err("this line belongs to no @text or @rule".into()),
        }
    }

    fn begin_directive(&mut self) -> Result<(), Fault> {
        match self.directive {
            ("@plan", arguments) => {
                let [alias, name, versions] = fields(arguments, " ")?;
                let [first, last] = fields(versions, "-")?;
                self.aliases.insert(alias, vec![name]);
                let empty = |version| ((name, version), String::new());
                self.texts.extend((first.parse()?..=last.parse()?).map(empty));
            }
            ("@group", arguments) => {
                let [alias, members] = fields(arguments, " ")?;
                let names = members.split(' ').map(|member| self.names(member));
                let names = names.collect::<Result<Vec<_>, _>>()?;
                self.aliases.insert(alias, names.concat());
            }
            ("@section", arguments) => {
                let [plans, title] = fields(arguments, " | ")?;
                self.append(plans, &format!("\n# --- {title}\n"))?;
            }
            ("@text" | "@rule", _) => {}
            _ => return Err("unknown directive".into()),
        }
        Ok(())
    }

    fn names(&self, alias: &str) -> Result<Vec<&'a str>, Fault> {
        Ok(self.aliases.get(alias).ok_or_else(|| format!("unknown plan `{alias}`"))?.clone())
    }

    fn append(&mut self, plans: &str, lines: &str) -> Result<(), Fault> {
        for selector in plans.split(' ') {
            let (alias, versions) = selector.split_once('@').unwrap_or((selector, "1+"));
            let (first, last) = match (versions.strip_suffix('+'), versions.split_once('-')) {
                (Some(first), _) => (first.parse()?, u32::MAX),
                (_, Some((first, last))) => (first.parse()?, last.parse()?),
                _ => (versions.parse()?, versions.parse()?),
            };
            for name in self.names(alias)? {
                for ((_, version), text) in self.texts.range_mut((name, first)..=(name, last)) {
                    text.push_str(&lines.replace("{version}", &version.to_string()));
                }
            }
        }
        Ok(())
    }
}

fn fields<'a, const N: usize>(text: &'a str, separator: &str) -> Result<[&'a str; N], Fault> {
    let fields: Vec<&str> = text.splitn(N, separator).collect();
    fields.try_into().map_err(|_| format!("expected {N} fields").into())
}

/// Writes `NAME.toml` for each current plan, and `earlier.rs` with the texts of the other versions.
fn main() -> Result<(), Fault> {
    // The plans lie outside this crate. Cargo would remember them by their absolute paths, and miss
    // their changes in another checkout that shares the build folder.
    println!("cargo::rerun-if-changed=../../../plans");
    let table = std::fs::read_to_string("../../../plans/builtin.txt")?;
    let mut plans = Plans::default();
    for (number, line) in (1..).zip(table.lines()) {
        if !line.is_empty() && !line.starts_with(';') {
            plans.read_line(line).map_err(|fault| format!("builtin.txt:{number}: {fault}"))?;
        }
    }
    let out = PathBuf::from(std::env::var("OUT_DIR")?);
    let mut earlier = Vec::new();
    for ((name, version), text) in &plans.texts {
        if plans.texts.contains_key(&(name, version + 1)) {
            earlier.push(text);
        } else {
            std::fs::write(out.join(format!("{name}.toml")), text)?;
        }
    }
    Ok(std::fs::write(out.join("earlier.rs"), format!("&{earlier:?}"))?)
}
