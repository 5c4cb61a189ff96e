//! The parameters of queries and paths, with the limits that `query` enforces.

use medveil_ledger::{Text, action, event::KINDS, extension::EXTENSIONS};
use serde_json::{Map, Value, json};

use super::schema::{count, digest, either, matching, name, named, one_of, text, time};

/// A parameter of queries. Several may share a name in requests, such as cursors of different
/// lists.
struct Parameter {
    /// Its name in this document.
    key: &'static str,
    /// Its name in requests.
    name: &'static str,
    schema: Value,
    doc: Text,
}

/// The parameters of all queries.
fn all() -> Vec<Parameter> {
    let parameter =
        |key, name, schema, en, zh| Parameter { key, name, schema, doc: Text { en, zh } };
    let number = |most: u64| json!({ "type": "integer", "minimum": 0, "maximum": most });
    let height = || number(i64::MAX as u64);
    let actions: Vec<_> =
        action::ACTIONS.iter().chain(EXTENSIONS).map(|action| action.name).collect();
    let kinds: Vec<_> = KINDS.iter().map(|kind| kind.name).collect();
    let any_object = || named("ObjectRef");
    let flag = json!({ "type": "integer", "enum": [0, 1] });
    let limit = json!({ "type": "integer", "minimum": 1, "maximum": 500, "default": 50 });
    vec![
        parameter(
            "after",
            "after",
            height(),
            "The highest height that the client has seen: the response is at least as recent, or \
             `503 node.behind`",
            "客户端已见的最高高度：回答不会更旧",
        ),
        parameter("limit", "limit", limit, "The number of items in a page", "每页条数"),
        parameter(
            "cursor",
            "cursor",
            matching("^[0-9]{1,18}$"),
            "The previous page's `next` cursor",
            "上一页的 `next`",
        ),
        parameter(
            "cursor-place",
            "cursor",
            matching("^[0-9]{1,18}-[0-9]{1,4}$"),
            "The previous page's `next` cursor",
            "上一页的 `next`",
        ),
        parameter("from", "from", time(), "The earliest time of the block", "区块时间下限（含）"),
        parameter(
            "to",
            "to",
            time(),
            "The time before which the block was made",
            "区块时间上限（不含）",
        ),
        parameter(
            "organisation",
            "organisation",
            name(),
            "The responsible organisation",
            "责任机构",
        ),
        parameter("account", "account", digest(), "The account that acted", "操作账户"),
        parameter("action", "action", one_of(&actions), "The kind of transaction", "交易类型"),
        parameter("outcome", "outcome", one_of(&["applied", "refused"]), "The outcome", "交易结果"),
        parameter("kind", "kind", one_of(&kinds), "The kind of event", "事件类型"),
        parameter(
            "alert-status",
            "status",
            one_of(&crate::alerts::STATUSES),
            "The alert's status",
            "预警状态",
        ),
        parameter(
            "request-status",
            "status",
            one_of(&crate::objects::REQUEST_STATUSES),
            "The request's status; a page may be empty although more follow",
            "申请状态；某页为空时，后续页仍可能有结果",
        ),
        parameter(
            "surveillance-days",
            "days",
            json!({ "type": "integer", "minimum": 1, "maximum": 2200, "default": 28 }),
            "The number of days to show",
            "显示的天数",
        ),
        parameter("rule", "rule", name(), "The rule that raised the alert", "触发预警的规则"),
        parameter("alert-about", "about", any_object(), "The alert's subject", "预警对象"),
        parameter("object", "object", any_object(), "The object of the event", "事件对象"),
        parameter(
            "about",
            "about",
            any_object(),
            "The object that caused the event; cannot be combined with `object` or `account`",
            "相关对象，含由其引起的事件；不可与 `object` 或 `account` 同用",
        ),
        parameter(
            "version",
            "version",
            json!({ "type": "integer", "minimum": 1, "maximum": i64::MAX }),
            "The version number, starting at 1; cannot be combined with `at`",
            "版本号，从 1 起；不可与 `at` 同用",
        ),
        parameter(
            "at",
            "at",
            height(),
            "The height at which the version was in force; cannot be combined with `version`",
            "该高度时有效的版本；不可与 `version` 同用",
        ),
        parameter(
            "q",
            "q",
            json!({ "type": "string", "maxLength": 200 }),
            "Words that must all occur",
            "检索词，须全部出现",
        ),
        parameter(
            "activity",
            "activity",
            one_of(&crate::overview::activities()),
            "What was counted; `release` by default",
            "统计项目，默认为 `release`",
        ),
        parameter(
            "month",
            "month",
            matching("^[0-9]{4}-(0[1-9]|1[0-2])$"),
            "One month in UTC, instead of the last twelve",
            "指定月份（UTC），默认为最近 12 个月",
        ),
        parameter("party", "organisation", name(), "The sender or recipient", "提供方或接收方"),
        parameter("sender", "sender", name(), "The owner of the data", "数据提供方"),
        parameter("recipient", "recipient", name(), "The recipient of the data", "数据接收方"),
        parameter("year", "year", number(u16::MAX.into()), "A year in the period", "涵盖的年份"),
        parameter(
            "answer-format",
            "format",
            one_of(&["json", "html", "csv", "zip"]),
            "JSON by default; `html` is the report, and `zip` has all files",
            "默认为 JSON；`html` 为报告，`zip` 含全部文件",
        ),
        parameter(
            "answer-lang",
            "lang",
            one_of(&["en", "zh"]),
            "The report's language",
            "报告语言",
        ),
        parameter(
            "acting-account",
            "account",
            digest(),
            "The account that would act",
            "拟操作的账户",
        ),
        parameter("duties", "duties", flag.clone(), "1: with who must act", "1：附带待办事项"),
        parameter("content", "content", flag.clone(), "1: without tag and salt", "1：仅返回内容"),
        parameter("proof", "proof", flag, "1: include evidence in the response", "1：回答附带证据"),
        parameter(
            "wait",
            "wait",
            number(60),
            "The seconds to wait until the transaction is final",
            "等待交易最终确定的秒数",
        ),
        parameter(
            "request",
            "request",
            digest(),
            "The granted request for the key, for readers of other organisations",
            "已批准的密钥申请（供其他机构的读取者）",
        ),
        parameter("range-from", "from", height(), "The first byte", "起始字节"),
        parameter("range-to", "to", height(), "The end, exclusive", "结束字节（不含）"),
        parameter("label", "label", name(), "The owner's name for the object", "对象名称"),
        parameter(
            "fhir-format",
            "_format",
            one_of(&["json", "application/json", "application/fhir+json"]),
            "The format; only JSON",
            "格式，仅支持 JSON",
        ),
        parameter("fhir-pretty", "_pretty", text(), "Accepted and ignored", "可传入，但不影响结果"),
        parameter(
            "fhir-mode",
            "mode",
            text(),
            "Accepted; the full statement is always returned",
            "可传入，但始终返回完整的能力声明",
        ),
        parameter(
            "fhir-id",
            "_id",
            text(),
            "The id of one resource; cannot be combined with other filters",
            "单个资源的 ID；不可与其他筛选条件同用",
        ),
        parameter(
            "fhir-count",
            "_count",
            json!({ "type": "integer", "minimum": 0, "maximum": u32::MAX, "default": 50 }),
            "The number of resources in a page, at most 500; 0 returns only the total",
            "每页资源数，至多 500；为 0 时只返回总数",
        ),
        parameter(
            "fhir-cursor",
            "_cursor",
            matching("^[0-9]{1,18}(-[0-9]{1,4})?$"),
            "The cursor from the `next` link",
            "列表位置，取自 `next` 链接",
        ),
        parameter(
            "fhir-patient",
            "patient",
            matching("^(Patient/)?[0-9a-f]{64}$"),
            "The patient's handle",
            "患者账号",
        ),
        parameter(
            "fhir-date",
            "date",
            matching(
                "^(eq|ge|gt|le|lt)?[0-9]{4}(-[0-9]{2}(-[0-9]{2}(T[0-9]{2}:[0-9]{2}(:[0-9]{2}(\\.[0-\
                 9]+)?)?(Z|[+-][0-9]{2}:[0-9]{2})?)?)?)?$",
            ),
            "The time, with a prefix such as `ge`",
            "时间，可加 `ge` 等前缀",
        ),
        parameter(
            "fhir-entity",
            "entity",
            matching("^Consent/[0-9a-f]{64}$"),
            "The event's consent; cannot be combined with `patient`",
            "事件涉及的同意；不可与 `patient` 同用",
        ),
        parameter(
            "fhir-identifier",
            "entity:identifier",
            matching("^urn:medveil:(dataset|contract|request|release|access)\\|[0-9a-f]{64}$"),
            "The event's object; cannot be combined with `patient` or `entity`",
            "事件涉及的对象；不可与 `patient` 或 `entity` 同用",
        ),
        parameter(
            "beacon-filters",
            "filters",
            matching("^DUO:[0-9]{7}(,DUO:[0-9]{7})*$"),
            "Purposes as terms of the Data Use Ontology: all must be permitted",
            "用途（数据使用本体术语），须全部允许",
        ),
        parameter(
            "beacon-granularity",
            "requestedGranularity",
            one_of(&["boolean", "count", "record"]),
            "The granularity of the response",
            "回答的详细程度",
        ),
        parameter(
            "beacon-test",
            "testMode",
            one_of(&["true", "false"]),
            "Marks a test; the response is the same",
            "标记为测试请求，结果不变",
        ),
        parameter(
            "beacon-skip",
            "skip",
            number(1_000_000),
            "The number of pages to skip",
            "跳过的页数",
        ),
        parameter(
            "beacon-limit",
            "limit",
            number(500),
            "The number of items in a page",
            "每页条目数",
        ),
    ]
}

/// The parameters as components, by their keys.
pub(super) fn components() -> Map<String, Value> {
    let component = |Parameter { key, name, schema, doc }| {
        let value = json!({
            "name": name, "in": "query", "schema": schema, "description": doc.en,
            "x-description-zh": doc.zh,
        });
        (String::from(key), value)
    };
    all().into_iter().map(component).collect()
}

/// The schema of a form with these parameters.
pub(super) fn form(keys: &[&str]) -> Value {
    let fields = all().into_iter().filter(|field| keys.contains(&field.key));
    let properties: Value = fields.map(|field| (field.name, field.schema)).collect();
    json!({ "type": "object", "properties": properties })
}

/// A reference to a parameter.
pub(super) fn reference(key: &str) -> Value {
    json!({ "$ref": format!("#/components/parameters/{key}") })
}

/// The type of `{id}` in a path.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Id {
    /// 64 hexadecimal digits.
    #[default]
    Digest,
    /// The name of an organisation.
    Name,
    /// A number.
    Number,
    /// It depends on the kind of the object.
    OfKind,
    /// The place of an event, `HEIGHT-INDEX`.
    Place,
}

/// The variable parts of a path.
pub(super) fn of_path(path: &str, id: Id) -> Vec<Value> {
    let variable = |part: &str| part.strip_prefix('{')?.strip_suffix('}').map(str::to_owned);
    let parts = path.split('/').filter_map(variable).map(|name| {
        let number = |most: u64| json!({ "type": "integer", "minimum": 0, "maximum": most });
        let schema = match (name.as_str(), id) {
            ("id", Id::Digest) | ("message" | "digest", _) => digest(),
            ("id", Id::Name) => self::name(),
            ("id", Id::Number) | ("height", _) => count(),
            ("id", Id::Place) => matching("^[0-9]{1,18}-[0-9]{1,4}$"),
            ("id", Id::OfKind) => either([digest(), self::name(), count()]),
            ("kind", _) => named("ObjectKind"),
            ("index", _) => number(u16::MAX.into()),
            ("epoch", _) => either([count(), one_of(&["current"])]),
            ("shard", _) => number(u8::MAX.into()),
            ("key", _) => matching("^([0-9a-f]{2}){1,47}$"),
            _ => count(),
        };
        json!({ "name": name, "in": "path", "required": true, "schema": schema })
    });
    parts.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_limits_are_those_of_the_query() {
        let limit = &components()["limit"]["schema"];
        let read = |query: String| {
            let uri = format!("/x?{query}").parse().unwrap();
            crate::query::Params::read(&uri, &["limit", "wait"]).unwrap()
        };
        let page = |limit: u64| read(format!("limit={limit}")).page::<u64>().is_ok();
        let most = limit["maximum"].as_u64().unwrap();
        assert!(page(1) && page(most) && !page(0) && !page(most + 1));
        assert_eq!(read(String::new()).page::<u64>().unwrap().limit, limit["default"]);
        let most = components()["wait"]["schema"]["maximum"].as_u64().unwrap();
        assert!(read(format!("wait={most}")).wait().is_ok());
        assert!(read(format!("wait={}", most + 1)).wait().is_err());
    }

    #[test]
    fn variable_parts_are_described_in_their_order() {
        let parts = of_path("/api/v1/events/{height}/{index}", Id::Digest);
        assert_eq!((&parts[0]["name"], &parts[1]["name"]), (&json!("height"), &json!("index")));
        assert_eq!(parts[1]["schema"]["maximum"], 65535);
    }
}
