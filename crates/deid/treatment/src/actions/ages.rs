//! Ages that the source has already grouped: `[70-80)`, `65-74`, `>89`.

use medveil_deid_core::action::{Cell, Effect, Reads, Refusal, Secret, Takes, Transform};

/// A group that lies within one of the plan's classes becomes that class. A wider one stays.
pub(crate) struct AgeGroups(pub(crate) Box<dyn Transform>);

impl Transform for AgeGroups {
    fn apply(&self, cell: &Cell<'_>, out: &mut String) -> Result<Effect, Refusal> {
        let Some((youngest, oldest)) = bounds(&cell.value.text()) else {
            return self.0.apply(cell, out);
        };
        let class = |age: u8| {
            let (age, mut class) = (age.to_string(), String::new());
            Ok::<_, Refusal>((
                self.0.apply(&Cell { value: Secret(&age), ..*cell }, &mut class)?,
                class,
            ))
        };
        let first = class(youngest)?;
        if first != class(oldest)? {
            return Ok(Effect::Kept);
        }
        out.push_str(&first.1);
        Ok(first.0)
    }

    fn reads(&self) -> Reads {
        self.0.reads()
    }

    fn takes(&self) -> Takes {
        self.0.takes()
    }
}

/// The end of an open group.
pub const OLDEST: u8 = 150;

/// The youngest and the oldest age of a group.
pub fn bounds(text: &str) -> Option<(u8, u8)> {
    const OPEN: [&str; 7] =
        ["+", "and over", "and older", "or older", "and above", "及以上", "以上"];
    if text.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let text = text.to_lowercase().replace("years", "").replace('岁', "");
    let text = text.trim_end();
    let age = |text: &str| text.trim_matches(['[', '(', ')', ']', '=', ' ']).parse::<u8>().ok();
    if let Some(limit) = text.strip_prefix("under").or_else(|| text.strip_prefix("不满")) {
        return Some((0, age(limit)?.saturating_sub(1)));
    }
    let open = || OPEN.iter().find_map(|end| text.strip_suffix(end));
    if let Some(above) = text.strip_prefix(['>', '≥']).or(text.strip_prefix("over")).or_else(open)
    {
        return Some((age(above)?, OLDEST));
    }
    if let Some(below) = text.strip_prefix(['<', '≤']) {
        return Some((0, age(below)?));
    }
    let comma = || text.split_once(',').filter(|_| text.starts_with(['[', '(']));
    let (low, high) =
        text.split_once(['-', '~']).or_else(|| text.split_once("to")).or_else(comma)?;
    let (low, high) = (age(low)?, age(high)?.saturating_sub(u8::from(text.ends_with(')'))));
    (low <= high).then_some((low, high.min(OLDEST)))
}
