//! Duties to notify, with their deadlines. `docs/spec/oversight/breach-notices.md` lists the
//! sources.
//!
//! Where a law leaves a choice, the earlier time is taken. Conditions that need judgement are
//! stated, not decided.

use chrono::{Datelike as _, NaiveDate};
use medveil_words::Text;
use serde::{Deserialize, Serialize};

use crate::affected::Affected;
use crate::impact::Impact;
use crate::time::{DAY_MS, HOUR_MS, date};

/// The laws of a place.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Law {
    /// China.
    Cn,
    /// China, for critical information infrastructure.
    CnCritical,
    /// The European Union: GDPR.
    Eu,
    /// The United States: HIPAA.
    Us,
}

impl Law {
    /// All laws.
    pub const ALL: &[Law] = &[Law::Cn, Law::CnCritical, Law::Eu, Law::Us];

    /// The name in commands and files.
    pub const fn name(self) -> &'static str {
        match self {
            Law::Cn => "cn",
            Law::CnCritical => "cn-critical",
            Law::Eu => "eu",
            Law::Us => "us",
        }
    }
}

/// The recipient of a notice.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Addressee {
    /// An authority.
    Regulator,
    /// The patients, and the public.
    Patients,
    /// The organisation whose data another one handles.
    Owner,
}

/// A duty to notify.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Duty {
    /// The article.
    pub source: Text,
    /// The draft that serves it.
    pub addressee: Addressee,
    /// The party that must be notified.
    pub whom: Text,
    /// When, in the law's terms.
    pub when: Text,
    /// The last moment; `None` if the law names no number.
    pub due_ms: Option<u64>,
    /// When the duty holds.
    pub condition: Text,
}

/// From this number of people on, a leak is "relatively major" (Measures, annex, part 3, item 5).
const RELATIVELY_MAJOR: u64 = 1_000_000;

/// The number of people in 45 CFR 164.406 and 164.408.
const MANY: u64 = 500;

/// 国卫规划发〔2026〕6号, third paragraph of the article.
pub(crate) const HEALTH_MEASURES: Text = Text::new(
    "Measures for Health Institutions' Data Security and Personal Information Protection, Art. 25",
    "《医疗卫生机构数据安全和个人信息保护管理办法（试行）》第 25 条",
);

const PATIENTS: Text = Text::new("the patients", "患者本人");
const AT_ONCE: Text = Text::new("immediately", "立即");
const PROMPTLY: Text = Text::new("promptly", "及时");
const SOON: Text = Text::new("without undue delay", "不得无故拖延");
const SIXTY_DAYS: Text = Text::new(
    "without unreasonable delay, within 60 calendar days",
    "不得无故拖延，至迟 60 个日历日内",
);
const UNSECURED: Text = Text::new(
    "if unsecured protected health information is breached",
    "涉及未受保护措施保障的受保护健康信息时",
);

/// The duties under these laws, for an incident that was discovered at this time.
pub fn duties(laws: &[Law], discovered_ms: u64, affected: &Affected) -> Vec<Duty> {
    Impact::from(affected.clone()).duties(laws, discovered_ms)
}

impl Impact {
    /// See [`duties`].
    pub fn duties(&self, laws: &[Law], discovered_ms: u64) -> Vec<Duty> {
        let mut duties = Vec::new();
        let is_critical = laws.contains(&Law::CnCritical);
        if is_critical || laws.contains(&Law::Cn) {
            duties.extend(china(is_critical, discovered_ms, self));
            duties.extend(chinese_health_sector());
        }
        if laws.contains(&Law::Eu) {
            duties.extend(europe(discovered_ms));
        }
        if laws.contains(&Law::Us) {
            duties.extend(america(discovered_ms, self));
        }
        duties
    }
}

fn china(is_critical: bool, discovered_ms: u64, affected: &Impact) -> [Duty; 5] {
    let pipl = Text::new("PIPL Art. 57", "《个人信息保护法》第 57 条");
    let graded = match affected.at_least() >= RELATIVELY_MAJOR {
        true => Text::new(
            "a million people or more are affected: as a rule \"relatively major\" or worse",
            "涉及 100 万人以上：通常属于较大以上事件",
        ),
        false => Text::new(
            "if the incident is graded \"relatively major\" or worse, as from a million people on",
            "经研判属于较大以上事件时，如泄露 100 万人以上个人信息",
        ),
    };
    let (whom, when, hours) = match is_critical {
        true => (
            Text::new("the protection department and the police", "保护工作部门和公安机关"),
            Text::new("first thing, within 1 hour", "第一时间，至迟 1 小时内"),
            1,
        ),
        false => (
            Text::new("the province's cyberspace administration", "属地省级网信部门"),
            Text::new(
                "promptly, within 4 hours; units directly under central state organs within 2, to \
                 their own",
                "及时，至迟 4 小时内；中央和国家机关直属单位 2 小时内向本部门网信工作机构报告",
            ),
            4,
        ),
    };
    [
        Duty {
            source: pipl,
            addressee: Addressee::Regulator,
            whom: Text::new(
                "the department that protects personal information",
                "履行个人信息保护职责的部门",
            ),
            when: AT_ONCE,
            due_ms: None,
            condition: Text::new(
                "if personal information was or may be leaked, altered or lost",
                "发生或者可能发生个人信息泄露、篡改、丢失时",
            ),
        },
        Duty {
            source: pipl,
            addressee: Addressee::Patients,
            whom: PATIENTS,
            when: AT_ONCE,
            due_ms: None,
            condition: Text::new(
                "unless measures effectively avoid harm and the department does not ask for it",
                "措施能够有效避免危害且该部门未要求通知的，可以不通知",
            ),
        },
        Duty {
            source: Text::new(
                "Regulations on Network Data Security Management, Art. 11",
                "《网络数据安全管理条例》第 11 条",
            ),
            addressee: Addressee::Patients,
            whom: Text::new("those concerned", "利害关系人"),
            when: PROMPTLY,
            due_ms: None,
            condition: Text::new("if their lawful interests are harmed", "对其合法权益造成危害时"),
        },
        Duty {
            source: Text::new(
                "Measures for Reporting National Cybersecurity Incidents, Art. 4",
                "《国家网络安全事件报告管理办法》第 4 条",
            ),
            addressee: Addressee::Regulator,
            whom,
            when,
            due_ms: Some(discovered_ms.saturating_add(hours * HOUR_MS)),
            condition: graded,
        },
        Duty {
            source: Text::new(
                "Measures for Reporting National Cybersecurity Incidents, Art. 8",
                "《国家网络安全事件报告管理办法》第 8 条",
            ),
            addressee: Addressee::Regulator,
            whom,
            when: Text::new(
                "a summary, within 30 days after the handling has ended",
                "处置结束后 30 日内提交总结报告",
            ),
            due_ms: None,
            condition: Text::new("if it was reported under Art. 4", "已依第 4 条报告的"),
        },
    ]
}

fn chinese_health_sector() -> [Duty; 2] {
    let authority = Text::new("the local health authority", "属地卫生健康行政部门");
    [(Addressee::Regulator, authority), (Addressee::Patients, PATIENTS)].map(|(addressee, whom)| {
        Duty {
            source: HEALTH_MEASURES,
            addressee,
            whom,
            when: PROMPTLY,
            due_ms: None,
            condition: Text::new(
                "if a health institution's data are affected",
                "发生医疗卫生机构数据安全事件时",
            ),
        }
    })
}

fn europe(discovered_ms: u64) -> [Duty; 3] {
    [
        Duty {
            source: Text::new("GDPR Art. 33(1)", "GDPR 第 33 条第 1 款"),
            addressee: Addressee::Regulator,
            whom: Text::new("the supervisory authority", "监管机构"),
            when: Text::new(
                "without undue delay, where feasible within 72 hours",
                "不得无故拖延，可行时至迟 72 小时内",
            ),
            due_ms: Some(discovered_ms.saturating_add(72 * HOUR_MS)),
            condition: Text::new(
                "unless a risk to people is unlikely",
                "不太可能给个人带来风险的除外",
            ),
        },
        Duty {
            source: Text::new("GDPR Art. 33(2)", "GDPR 第 33 条第 2 款"),
            addressee: Addressee::Owner,
            whom: Text::new("the controller", "控制者"),
            when: SOON,
            due_ms: None,
            condition: Text::new("if it happened at a processor", "事件发生在处理者处时"),
        },
        Duty {
            source: Text::new("GDPR Art. 34", "GDPR 第 34 条"),
            addressee: Addressee::Patients,
            whom: PATIENTS,
            when: SOON,
            due_ms: None,
            condition: Text::new(
                "if a high risk to them is likely, save for the cases of Art. 34(3)",
                "可能给其带来高风险时，第 34 条第 3 款的情形除外",
            ),
        },
    ]
}

fn america(discovered_ms: u64, affected: &Impact) -> Vec<Duty> {
    let duty = |source, addressee, whom, condition| Duty {
        source: Text::new(source, source),
        addressee,
        whom,
        when: SIXTY_DAYS,
        due_ms: Some(discovered_ms.saturating_add(60 * DAY_MS)),
        condition,
    };
    let mut duties = vec![duty("45 CFR 164.404", Addressee::Patients, PATIENTS, UNSECURED)];
    if affected.at_most().is_none_or(|most| most > MANY) {
        let whom = Text::new("prominent media of the State", "该州的主要媒体");
        let condition =
            Text::new("if more than 500 live in one State", "同一州的居民超过 500 人时");
        duties.push(duty("45 CFR 164.406", Addressee::Patients, whom, condition));
    }
    let whom = Text::new("the Secretary of Health and Human Services", "美国卫生与公众服务部部长");
    let secretary = duty("45 CFR 164.408", Addressee::Regulator, whom, UNSECURED);
    duties.push(match affected.at_most() {
        Some(most) if most < MANY => Duty {
            when: Text::new(
                "fewer than 500 people: within 60 days after the end of the year",
                "不足 500 人：当年结束后 60 日内",
            ),
            due_ms: after_the_year(discovered_ms),
            ..secretary
        },
        _ => Duty {
            when: Text::new(
                "from 500 people on: together with the notice to them",
                "500 人以上：与通知个人同时",
            ),
            ..secretary
        },
    });
    let condition = Text::new("if it happened at a business associate", "事件发生在业务伙伴处时");
    let whom = Text::new("the covered entity", "受管辖实体");
    duties.push(duty("45 CFR 164.410", Addressee::Owner, whom, condition));
    duties
}

/// The beginning, in UTC, of the 60th day after the year of a discovery.
fn after_the_year(discovered_ms: u64) -> Option<u64> {
    // The year is that of the westernmost time zone. In UTC, a discovery on the evening of
    // 31 December in America would get a year too much.
    let year = date(discovered_ms.saturating_sub(12 * HOUR_MS))?.year();
    let day = NaiveDate::from_yo_opt(year + 1, 60)?;
    u64::try_from(day.and_hms_opt(0, 0, 0)?.and_utc().timestamp_millis()).ok()
}
