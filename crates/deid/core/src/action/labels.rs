//! The keywords of plans in plain words, for forms and the data dictionary.

use medveil_words::{Language, Text, words};
use serde_json::Value;

use super::method;
use crate::parameter::Shape;

/// An action and its settings as a phrase. Lists and maps are left out: they hold source values.
pub fn describe(language: Language, name: &str, settings: &Value) -> String {
    let unit = settings["to"].as_str().unwrap_or_default();
    let is_date = matches!(unit, "day" | "month" | "quarter" | "year" | "decade");
    let mut details = Vec::new();
    for (key, value) in settings.as_object().into_iter().flatten() {
        let value = match value {
            Value::Null | Value::Array(_) | Value::Object(_) => continue,
            Value::String(text) => text.clone(),
            other => other.to_string(),
        };
        details.push(detail(language, name, key, &value, is_date));
    }
    let (label, details) = (action(language, name), details.join(language.say(", ", "，")));
    if details.is_empty() {
        return label.to_owned();
    }
    words!("{label} ({details})", "{label}（{details}）").into_language(language)
}

fn detail(language: Language, name: &str, key: &str, value: &str, is_date: bool) -> String {
    let template = match (name, key) {
        ("round", "to") => language.say("to the nearest {}", "精确到 {}"),
        (_, "to") if value.parse::<f64>().is_ok() => language.say("in bands of {}", "组距为 {}"),
        (_, "to") => return [language.say("by ", "保留到"), class(language, value)].concat(),
        (_, "top") if is_date => language.say("ages {} and over combined", "{} 岁及以上合为一组"),
        (_, "top") => language.say("{} and over combined", "{} 及以上合为一组"),
        (_, "bottom") => language.say("under {} combined", "低于 {} 的合为一组"),
        (_, "digits") => language.say("significant digits: {}", "保留 {} 位有效数字"),
        (_, "max-days") => language.say("by up to {} days", "不超过 {} 天"),
        (_, "as-needed") if value == "true" => {
            language.say("a precision that the study states prevails", "研究指定的精度优先")
        }
        (_, "truncate") if value == "true" => language.say("truncated", "两端截断"),
        (_, "keep-time") if value == "false" => language.say("time of day not kept", "不保留时刻"),
        _ => {
            let value = if is_choice(name, key) { choice(language, value) } else { value };
            return [setting(language, key), language.say(": ", "："), value].concat();
        }
    };
    template.replace("{}", value)
}

/// Whether a setting takes keywords, as opposed to text that must be quoted unchanged.
fn is_choice(name: &str, key: &str) -> bool {
    let mut parameters = method(name).into_iter().flat_map(|method| method.parameters);
    parameters.any(|it| it.name == key && matches!(it.shape, Shape::Boolean | Shape::Choice(_)))
}

/// `keep` is not called so, because privacy models may still generalise the column.
pub fn action(language: Language, name: &str) -> &str {
    match name {
        "keep" => language.say("Include", "纳入发布包"),
        "redact" => language.say("Remove", "删除"),
        "pseudonymize" => language.say("Replace with a pseudonym", "替换为假名"),
        "drop" => language.say("Leave the column out", "不纳入该列"),
        "generalize" => language.say("Generalise", "泛化"),
        "round" => language.say("Round", "取整"),
        "shift-date" => language.say("Shift dates", "平移日期"),
        "age-from-date" => language.say("Convert to age", "换算为年龄"),
        "clean-text" => language.say("Clean the text", "清理文本中的个人信息"),
        "mask" => language.say("Mask characters", "屏蔽部分字符"),
        "drop-row" => language.say("Drop matching rows", "删除符合条件的行"),
        "encrypt" => language.say("Encrypt", "加密"),
        "hash" => language.say("Keyed hash", "带密钥哈希"),
        "gaussian" => language.say("Gaussian noise", "高斯噪声"),
        "laplace" => language.say("Laplace noise", "拉普拉斯噪声"),
        "square-wave" => language.say("Square-wave noise", "方波噪声"),
        "perturb" => language.say("Random perturbation", "随机扰动"),
        "lookup" => language.say("Look up a subject number", "查表替换为受试者编号"),
        "new-uid" => language.say("Assign a new UID", "重新生成 UID"),
        "recode" => language.say("Recode by rules", "按规则重编码"),
        "set" => language.say("Set a value", "设为指定值"),
        "substitute" => language.say("Substitute", "替换取值"),
        "truncate" => language.say("Truncate", "截断"),
        _ => name,
    }
}

/// The label of a parameter.
pub fn setting(language: Language, name: &str) -> &str {
    match name {
        "to" => language.say("Precision", "精度"),
        "top" => language.say("Top-code from", "顶端合并起点"),
        "bottom" => language.say("Bottom-code below", "底端合并界限"),
        "bin" => language.say("Interval width", "区间宽度"),
        "origin" => language.say("Interval start", "区间起点"),
        "as-needed" => language.say("Follow the needs of the study", "按研究所需"),
        "as-of" => language.say("Reference date", "基准日期"),
        "at" => language.say("Age at", "年龄计算时点"),
        "map" => language.say("Mapping", "映射表"),
        "other" => language.say("Other values", "其他取值"),
        "otherwise" => language.say("Otherwise", "其余情况"),
        "with" => language.say("Replace with", "替换为"),
        "digits" => language.say("Significant digits", "有效数字"),
        "decimals" => language.say("Decimals", "小数位数"),
        "max-days" => language.say("Maximum days", "最大天数"),
        "truncate" => language.say("Truncate", "两端截断"),
        "keep-time" => language.say("Time of day", "保留时刻"),
        "keep-weekday" => language.say("Same weekday", "保持星期几"),
        "keep-first" => language.say("Visible at start", "开头可见位数"),
        "keep-last" => language.say("Visible at end", "末尾可见位数"),
        "fill" => language.say("Mask character", "屏蔽字符"),
        "stand-ins" => language.say("Replacements", "替代内容"),
        "caution" => language.say("Caution", "严格程度"),
        "keep" => language.say("Exempt kinds", "不清理的类型"),
        "language-model" => language.say("Chinese model", "中文模型"),
        "english-model" => language.say("English model", "英文模型"),
        "values" => language.say("Values", "取值列表"),
        "value" => language.say("Value", "取值"),
        "from" => language.say("Source", "来源"),
        "format" => language.say("Format", "格式"),
        "length" => language.say("Length", "长度"),
        "missing" => language.say("If missing", "查不到时"),
        "epsilon" => language.say("Privacy budget ε", "隐私预算 ε"),
        "delta" => language.say("δ", "δ"),
        "lower" => language.say("Lower bound", "下限"),
        "upper" => language.say("Upper bound", "上限"),
        "span" => language.say("Span", "幅度"),
        "range" => language.say("Span type", "幅度类型"),
        "window" => language.say("Window", "窗口"),
        "scope" => language.say("Scope", "范围"),
        "reversible" => language.say("Reversible", "可还原"),
        "alphabet" => language.say("Characters", "字符集"),
        "prefix" => language.say("Prefix", "前缀"),
        "namespace" => language.say("Namespace", "命名空间"),
        "codes" => language.say("Generation", "生成方式"),
        "linkage" => language.say("Linkage", "关联范围"),
        "cases" => language.say("Rules", "规则"),
        "partial" => language.say("Partial", "部分删除"),
        "restricted-zips" => language.say("Restricted ZIP codes", "受限邮编"),
        _ => name,
    }
}

/// The label of a parameter's value.
pub fn choice(language: Language, name: &str) -> &str {
    match name {
        "" => language.say("Default", "默认"),
        "true" => language.say("Yes", "是"),
        "false" => language.say("No", "否"),
        "tags" => language.say("Tags", "标签"),
        "surrogates" => language.say("Surrogates", "仿真值"),
        "token" => language.say("Token", "令牌"),
        "preserve" => language.say("Original format", "保持原格式"),
        "fail" => language.say("Stop", "报错"),
        "drop-row" => language.say("Drop the row", "删除该行"),
        "pseudonymize" => language.say("Pseudonym", "生成假名"),
        "fixed" => language.say("Fixed", "固定"),
        "proportional" => language.say("Proportional", "按比例"),
        "study" => language.say("Study", "整个研究"),
        "file" => language.say("File", "单个文件"),
        "auto" => language.say("Automatic", "自动"),
        "hex" => language.say("Hexadecimal", "十六进制"),
        "digits" => language.say("Digits", "数字"),
        "keyed" => language.say("From the key", "由密钥派生"),
        "random" => language.say("Random", "随机"),
        "local" => language.say("This hospital", "本院"),
        "consortium" => language.say("Consortium", "联盟"),
        "redact" => language.say("Remove", "删除"),
        "keep" => language.say("Include", "纳入"),
        _ => name,
    }
}

/// A level of generalisation as it is typed in the page's language.
pub fn class(language: Language, name: &str) -> &str {
    CLASSES.iter().find(|class| class.en == name).map_or(name, |class| class.in_language(language))
}

/// The inverse of [`class`].
pub fn class_name(typed: &str) -> &str {
    CLASSES.iter().find(|class| class.zh == typed).map_or(typed, |class| class.en)
}

const CLASSES: &[Text] = &[
    Text::new("day", "日"),
    Text::new("month", "月"),
    Text::new("quarter", "季度"),
    Text::new("season", "季节"),
    Text::new("year", "年"),
    Text::new("decade", "十年"),
    Text::new("street", "街道"),
    Text::new("district", "区县"),
    Text::new("prefecture", "地市"),
    Text::new("province", "省"),
    Text::new("zip3", "邮编前三位"),
    Text::new("zip3-populated", "有居民的邮编前三位"),
    Text::new("category", "类目"),
    Text::new("block", "节"),
    Text::new("chapter", "章"),
];

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn descriptions_translate_keywords_but_not_values_and_omit_maps() {
        for (name, settings, expected) in [
            ("generalize", json!({ "to": "5", "top": 90 }), "泛化（组距为 5，90 及以上合为一组）"),
            ("generalize", json!({ "to": "prefecture" }), "泛化（保留到地市）"),
            ("generalize", json!({ "map": { "a": "b" } }), "泛化"),
            ("shift-date", json!({ "keep-weekday": true }), "平移日期（保持星期几：是）"),
            ("set", json!({ "value": "random" }), "设为指定值（取值：random）"),
        ] {
            assert_eq!(describe(Language::Zh, name, &settings), expected);
        }
    }
}
