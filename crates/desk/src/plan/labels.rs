//! Form labels for the keywords of plans.

use medveil_web::Look;

/// `keep` is not called so, because privacy models may still generalise the column.
pub(super) fn action<'a>(look: &Look, name: &'a str) -> &'a str {
    match name {
        "keep" => look.say("Include", "纳入发布包"),
        "redact" => look.say("Remove", "删除"),
        "pseudonymize" => look.say("Replace with a pseudonym", "替换为假名"),
        "generalize" => look.say("Generalise", "泛化"),
        "round" => look.say("Round", "取整"),
        "shift-date" => look.say("Shift dates", "平移日期"),
        "age-from-date" => look.say("Convert to age", "换算为年龄"),
        "clean-text" => look.say("Clean the text", "清理文本中的个人信息"),
        "mask" => look.say("Mask characters", "屏蔽部分字符"),
        "drop-row" => look.say("Drop matching rows", "删除符合条件的行"),
        "encrypt" => look.say("Encrypt", "加密"),
        "hash" => look.say("Keyed hash", "带密钥哈希"),
        "gaussian" => look.say("Gaussian noise", "高斯噪声"),
        "laplace" => look.say("Laplace noise", "拉普拉斯噪声"),
        "square-wave" => look.say("Square-wave noise", "方波噪声"),
        "perturb" => look.say("Random perturbation", "随机扰动"),
        "lookup" => look.say("Look up a subject number", "查表替换为受试者编号"),
        "new-uid" => look.say("Assign a new UID", "重新生成 UID"),
        "recode" => look.say("Recode by rules", "按规则重编码"),
        "set" => look.say("Set a value", "设为指定值"),
        "substitute" => look.say("Substitute", "替换取值"),
        "truncate" => look.say("Truncate", "截断"),
        _ => name,
    }
}

/// The label of a parameter.
pub(super) fn setting<'a>(look: &Look, name: &'a str) -> &'a str {
    match name {
        "to" => look.say("Precision", "精度"),
        "top" => look.say("Top-code from", "顶端合并起点"),
        "bottom" => look.say("Bottom-code below", "底端合并界限"),
        "bin" => look.say("Interval width", "区间宽度"),
        "origin" => look.say("Interval start", "区间起点"),
        "as-of" => look.say("Reference date", "基准日期"),
        "at" => look.say("Age at", "年龄计算时点"),
        "map" => look.say("Mapping", "映射表"),
        "other" => look.say("Other values", "其他取值"),
        "otherwise" => look.say("Otherwise", "其余情况"),
        "with" => look.say("Replace with", "替换为"),
        "digits" => look.say("Significant digits", "有效数字"),
        "decimals" => look.say("Decimals", "小数位数"),
        "max-days" => look.say("Maximum days", "最大天数"),
        "keep-time" => look.say("Time of day", "保留时刻"),
        "keep-weekday" => look.say("Same weekday", "保持星期几"),
        "keep-first" => look.say("Visible at start", "开头可见位数"),
        "keep-last" => look.say("Visible at end", "末尾可见位数"),
        "fill" => look.say("Mask character", "屏蔽字符"),
        "stand-ins" => look.say("Replacements", "替代内容"),
        "caution" => look.say("Caution", "严格程度"),
        "keep" => look.say("Exempt kinds", "不清理的类型"),
        "language-model" => look.say("Chinese model", "中文模型"),
        "english-model" => look.say("English model", "英文模型"),
        "values" => look.say("Values", "取值列表"),
        "value" => look.say("Value", "取值"),
        "from" => look.say("Source", "来源"),
        "format" => look.say("Format", "格式"),
        "length" => look.say("Length", "长度"),
        "missing" => look.say("If missing", "查不到时"),
        "epsilon" => look.say("Privacy budget ε", "隐私预算 ε"),
        "delta" => look.say("δ", "δ"),
        "lower" => look.say("Lower bound", "下限"),
        "upper" => look.say("Upper bound", "上限"),
        "span" => look.say("Span", "幅度"),
        "range" => look.say("Span type", "幅度类型"),
        "window" => look.say("Window", "窗口"),
        "scope" => look.say("Scope", "范围"),
        "reversible" => look.say("Reversible", "可还原"),
        "alphabet" => look.say("Characters", "字符集"),
        "prefix" => look.say("Prefix", "前缀"),
        "namespace" => look.say("Namespace", "命名空间"),
        "codes" => look.say("Generation", "生成方式"),
        "linkage" => look.say("Linkage", "关联范围"),
        "cases" => look.say("Rules", "规则"),
        "partial" => look.say("Partial", "部分删除"),
        "restricted-zips" => look.say("Restricted ZIP codes", "受限邮编"),
        _ => name,
    }
}

/// The label of a parameter's value.
pub(super) fn choice<'a>(look: &Look, name: &'a str) -> &'a str {
    match name {
        "" => look.say("Default", "默认"),
        "true" => look.say("Yes", "是"),
        "false" => look.say("No", "否"),
        "tags" => look.say("Tags", "标签"),
        "surrogates" => look.say("Surrogates", "仿真值"),
        "token" => look.say("Token", "令牌"),
        "preserve" => look.say("Original format", "保持原格式"),
        "fail" => look.say("Stop", "报错"),
        "drop-row" => look.say("Drop the row", "删除该行"),
        "pseudonymize" => look.say("Pseudonym", "生成假名"),
        "fixed" => look.say("Fixed", "固定"),
        "proportional" => look.say("Proportional", "按比例"),
        "study" => look.say("Study", "整个研究"),
        "file" => look.say("File", "单个文件"),
        "auto" => look.say("Automatic", "自动"),
        "hex" => look.say("Hexadecimal", "十六进制"),
        "digits" => look.say("Digits", "数字"),
        "keyed" => look.say("From the key", "由密钥派生"),
        "random" => look.say("Random", "随机"),
        "local" => look.say("This hospital", "本院"),
        "consortium" => look.say("Consortium", "联盟"),
        "redact" => look.say("Remove", "删除"),
        "keep" => look.say("Include", "纳入"),
        _ => name,
    }
}

/// A level of generalisation as it is typed in the page's language.
pub(super) fn class<'a>(look: &Look, name: &'a str) -> &'a str {
    CLASSES.iter().find(|(en, _)| *en == name).map_or(name, |&(en, zh)| look.say(en, zh))
}

/// The inverse of [`class`].
pub(super) fn class_name(typed: &str) -> &str {
    CLASSES.iter().find(|(_, zh)| *zh == typed).map_or(typed, |&(en, _)| en)
}

const CLASSES: &[(&str, &str)] = &[
    ("day", "日"),
    ("month", "月"),
    ("quarter", "季度"),
    ("year", "年"),
    ("decade", "十年"),
    ("street", "街道"),
    ("district", "区县"),
    ("prefecture", "地市"),
    ("province", "省"),
    ("zip3", "邮编前三位"),
    ("category", "类目"),
    ("block", "节"),
    ("chapter", "章"),
];
