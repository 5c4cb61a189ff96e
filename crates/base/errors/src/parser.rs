//! Translates errors of serde, `serde_json` and `toml`, which are only available as English text.

use crate::{Message, through_serde};

/// The message for a parser's error text. A text from none of these parsers is quoted.
pub fn parser_error(text: &str) -> Message {
    let (detail, location) = split_location(text.trim()).unwrap_or((text.trim(), String::new()));
    if let Some(ours) = through_serde::rejection(detail) {
        return Message::new(ours.code, text, format!("{location}{}", ours.text.zh));
    }
    let chinese = field_error(detail)
        .or_else(|| type_error(detail))
        .or_else(|| syntax_error(detail))
        .unwrap_or_else(|| format!("语法或类型有误（{detail}）"));
    Message::new(crate::OTHER, text, format!("{location}{chinese}"))
}

/// Splits off the location that `serde_json` appends, and translates it.
fn split_location(text: &str) -> Option<(&str, String)> {
    let (detail, location) = text.rsplit_once(" at line ")?;
    let (line, column) = location.split_once(" column ")?;
    let (line, column) = (line.parse::<u64>().ok()?, column.parse::<u64>().ok()?);
    Some((detail, format!("第 {line} 行第 {column} 列：")))
}

fn field_error(text: &str) -> Option<String> {
    Some(match (text.split(" `").next()?, &quoted(text)[..]) {
        ("missing field", [name]) => format!("缺少字段 `{name}`"),
        ("duplicate field", [name]) => format!("字段 `{name}` 重复"),
        ("unknown field", [name]) => format!("未知字段 `{name}`"),
        ("unknown field", [name, known @ ..]) => {
            format!("未知字段 `{name}`，可用：{}", known.join("、"))
        }
        ("unknown variant", [name, known @ ..]) => {
            format!("取值 `{name}` 无效，可选：{}", known.join("、"))
        }
        _ => return None,
    })
}

fn type_error(text: &str) -> Option<String> {
    let problem = lookup(MISMATCHES, text)?;
    let expected = text.rsplit_once(", expected ").and_then(|(_, name)| {
        lookup(TYPES, name.trim_start_matches("a ").trim_start_matches("an "))
    });
    Some(expected.map_or_else(|| problem.to_owned(), |name| format!("{problem}，应为{name}")))
}

fn syntax_error(text: &str) -> Option<String> {
    let problem = lookup(SYNTAX, text)?;
    // Only a list that consists of tokens is complete without its English words.
    let expected = text.strip_prefix("expected ").or_else(|| text.split(", expected ").nth(1));
    Some(match expected.filter(|list| list.starts_with('`') && list.ends_with('`')) {
        Some(list) => format!("{problem}，此处应为 `{}`", quoted(list).join("` 或 `")),
        None => problem.to_owned(),
    })
}

fn quoted(text: &str) -> Vec<&str> {
    text.split('`').skip(1).step_by(2).collect()
}

fn lookup(table: Translations, text: &str) -> Option<&'static str> {
    let matches = |prefixes: &str| prefixes.split('|').any(|prefix| text.starts_with(prefix));
    table.iter().find(|(prefixes, _)| matches(prefixes)).map(|(_, chinese)| *chinese)
}

/// English prefixes, separated by `|`, and their translation. The first match counts.
type Translations = &'static [(&'static str, &'static str)];

const MISMATCHES: Translations = &[
    ("invalid type|data did not match|wanted string", "类型有误"),
    ("invalid value", "取值无效"),
    ("invalid length|wanted exactly", "元素个数有误"),
];

const TYPES: Translations = &[
    ("string|borrowed string|path", "带引号的字符串"),
    ("char", "单个字符"),
    ("bool", " `true` 或 `false`"),
    ("u8", " 0 至 255 的整数"),
    ("u16", " 0 至 65535 的整数"),
    ("u32|u64|usize", "允许范围内的非负整数"),
    ("nonzero", "非零整数"),
    ("i8|i16|i32|i64|integer", "允许范围内的整数"),
    ("f32|f64|number", "数字"),
    ("sequence|array|tuple|list", "数组"),
    ("map|struct|table|object", "键值表（对象）"),
];

const SYNTAX: Translations = &[
    ("EOF while", "内容不完整，文件可能为空或被截断"),
    ("duplicate key|cannot extend", "键重复定义"),
    ("key with no value|missing value|missing assignment", "键缺少取值"),
    ("string values must|missing opening quote", "取值缺失，或字符串未加半角引号"),
    ("key must be", "键须加半角双引号"),
    ("invalid key|invalid unquoted|unquoted keys|keys cannot", "键名无效（中文键名须加引号）"),
    ("invalid basic|invalid literal|invalid multi-line", "字符串未闭合或含无效字符"),
    ("control character", "字符串含换行或其他控制字符"),
    ("missing escaped|invalid escape", "转义无效（反斜杠须写两次）"),
    ("too few unicode|invalid unicode|lone leading|unexpected end of hex", "Unicode 转义无效"),
    ("unclosed|missing array|missing inline|missing table", "括号不配对"),
    ("missing comma", "缺少逗号"),
    ("extra comma|trailing comma", "有多余的逗号"),
    ("trailing characters|unexpected content|unexpected key or|extra ", "有多余的内容"),
    ("unexpected leading zero", "数字不能以 0 开头（编码请加引号）"),
    ("number out of|integer number over|floating-point number over", "数字超出范围"),
    ("invalid number|invalid integer|invalid float|`_` may|integers with|radix", "数字格式有误"),
    ("invalid date|invalid time|invalid offset", "日期或时间无效"),
    ("recursion limit|cannot recurse", "嵌套层数过多"),
    ("carriage return", "换行符须为 LF 或 CRLF"),
    ("Odd number of digits|Invalid string length|Invalid character", "十六进制值的长度或字符有误"),
    ("expected |unexpected |invalid |missing |redundant ", "语法有误"),
];

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Language;

    #[test]
    fn a_translation_keeps_the_location_and_what_was_expected() {
        for (english, chinese) in [
            ("unclosed table, expected `]`", "括号不配对，此处应为 `]`"),
            ("expected `,` or `}`", "语法有误，此处应为 `,` 或 `}`"),
            ("missing field `k` at line 2 column 7", "第 2 行第 7 列：缺少字段 `k`"),
            ("invalid type: string \"x, expected u8\", expected a sequence", "类型有误，应为数组"),
        ] {
            let message = parser_error(english);
            assert_eq!(message.in_language(Language::Zh), chinese);
            assert_eq!(message.to_string(), english);
        }
    }
}
