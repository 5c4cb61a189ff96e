//! Errors of serde's parsers, which are only available as English text.

use crate::{Message, recall};

/// The message for a parser's error text. Our own errors and serde's most common ones are
/// translated. Any other detail is quoted.
pub fn parser_error(text: &str) -> Message {
    let ours = recall(text);
    if ours != Message::verbatim(text) {
        return ours;
    }
    let names: Vec<_> = text.split('`').skip(1).step_by(2).collect();
    let chinese = match (text.split(" `").next().unwrap_or_default(), &names[..]) {
        ("missing field", [name]) => format!("缺少字段 `{name}`"),
        ("duplicate field", [name]) => format!("字段 `{name}` 重复"),
        ("unknown field", [name]) => format!("未知字段 `{name}`"),
        ("unknown field", [name, known @ ..]) => {
            format!("未知字段 `{name}`，可用：{}", known.join("、"))
        }
        ("unknown variant", [name, known @ ..]) => {
            format!("取值 `{name}` 无效，可选：{}", known.join("、"))
        }
        _ => format!("语法或类型有误（{text}）"),
    };
    Message::new(crate::OTHER, text, chinese)
}
