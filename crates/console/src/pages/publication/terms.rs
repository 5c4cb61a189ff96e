//! The terms of a contract as a form.
//!
//! The terms that a template fixes are not listed here. The form asks the template's own rule which
//! changes would break it, and shows those terms as fixed.

use chrono::{DateTime, Local, NaiveDate, NaiveTime, TimeZone as _, Utc};
use maud::{Markup, html};
use medveil_deid::plan::{Plan, builtin};
use medveil_ledger::{
    DatasetId, Digest, OrganisationId, Slug,
    bounded::BoundedSet,
    role::Role,
    template::{Particulars, Template},
    terms::{
        Approvals, ConsentMode, Epsilon, ExportRule, OnWithdrawal, Price, RateLimit, ReleaseModel,
        Sandbox, Term, Terms,
    },
    vocabulary::{Condition, DataClass, Purpose, Recipients, StudyId},
};

use super::{Draft, plan};
use crate::{
    fields::{Checked, Field, decimal, millionths},
    names::Names,
    visit::Look,
    words,
};

const HOUR_MS: u64 = 3_600_000;
const DAY_MS: u64 = 24 * HOUR_MS;

/// The terms before anybody changes them: those of the contract that there is, or of the template.
fn beginning(draft: &Draft) -> Terms {
    let before = draft.before.as_ref().map(|before| before.terms.clone());
    match before.filter(|before| before.template == draft.template) {
        Some(before) => Terms { datasets: datasets(draft), ..before },
        None => of_template(draft),
    }
}

fn of_template(draft: &Draft) -> Terms {
    let plan = usual_plan(draft.template);
    let terms = draft.template.terms(&Particulars {
        owner: draft.publisher,
        datasets: datasets(draft),
        plan: Digest(plan.digest()),
        ethics: Digest([0; 32]),
        now_ms: draft.now_ms,
        committee: BoundedSet::new([draft.publisher]).expect("a committee may have one member"),
    });
    // With less risk than the plan promises, no release would ever be made.
    let promised = plan.privacy.as_ref().and_then(|privacy| privacy.max_risk).unwrap_or(0.0);
    let promised = (promised * 1_000_000.0).ceil() as u32;
    let fitting = Terms { max_risk_ppm: terms.max_risk_ppm.max(promised), ..terms.clone() };
    if fitting.template.check(&fitting).is_ok() { fitting } else { terms }
}

fn datasets(draft: &Draft) -> BoundedSet<DatasetId, 1, 32> {
    let datasets = draft.datasets.iter().map(|dataset| dataset.id);
    BoundedSet::new(datasets).expect("the first page has checked their number")
}

/// The built-in plan for the data of a template.
fn usual_plan(template: Template) -> Plan {
    let name = match template {
        Template::DiabetesStudy => "diabetes-research",
        Template::TeleConsultation | Template::ReferralExchange => "tele-consultation",
        Template::PublicHealthReport => "public-health-report",
        _ => "gbt-37964-controlled",
    };
    builtin::find(name).expect("this plan is built in").plan()
}

/// A template's terms, for testing which changes it allows.
struct Fixed(Terms);

impl Fixed {
    fn of(draft: &Draft) -> Self {
        let study = StudyId::derive(draft.chain, draft.publisher, draft.label);
        Self(Terms { study: Some(study), ..of_template(draft) })
    }

    /// Whether the terms still fit the template after a change.
    fn allows(&self, change: impl FnOnce(&mut Terms)) -> bool {
        let mut terms = self.0.clone();
        change(&mut terms);
        terms.template.check(&terms).is_ok()
    }
}

/// The values of a vocabulary that the template allows, as choices.
fn choices<T: Copy>(
    all: &[T],
    look: &Look,
    name: fn(T) -> &'static str,
    chinese: fn(T) -> &'static str,
    allows: impl Fn(T) -> bool,
) -> Vec<(String, String)> {
    let allowed = all.iter().copied().filter(|it| allows(*it));
    let named = |it: T| look.say(&name(it).replace('-', " "), chinese(it)).to_owned();
    allowed.map(|it| (name(it).to_owned(), named(it))).collect()
}

/// All terms, each with what was typed or what it is at the beginning.
pub(super) fn form(look: &Look, names: &Names, draft: &Draft, checked: &Checked<'_>) -> Markup {
    let (terms, fixed) = (beginning(draft), Fixed::of(draft));
    let is_new = !checked.form.has("purpose") && !checked.form.has("policy");
    let is_on = |field: &str, value: &str, at_first: bool| match is_new {
        true => at_first,
        false => checked.form.all(field).any(|it| it == value),
    };
    let (roles, members) = (terms.recipients.roles(), terms.recipients.organisations());
    let purposes = Purpose::ALL.iter().copied().filter(|purpose| {
        fixed.allows(|terms| terms.purposes = BoundedSet::new([*purpose]).expect("one is allowed"))
    });
    let is_fixed = |condition: &Condition| {
        !fixed.allows(|terms| {
            let others = terms.conditions.iter().copied().filter(|it| it != condition);
            terms.conditions = BoundedSet::new(others).expect("there are fewer than before");
        })
    };
    let (fixed_conditions, free): (Vec<Condition>, Vec<Condition>) =
        Condition::ALL.iter().copied().partition(is_fixed);
    let consent = match terms.consent {
        ConsentMode::Required => "required",
        ConsentMode::OptOut => "opt-out",
        ConsentMode::Waiver { .. } => "waiver",
    };
    let modes = [
        (
            "required",
            look.say("Only patients who have agreed", "仅限已授权的患者"),
            ConsentMode::Required,
        ),
        ("opt-out", look.say("All who have not objected", "未反对的全部患者"), ConsentMode::OptOut),
        (
            "waiver",
            look.say(
                "All, since the law or an ethics committee allows it",
                "全部患者（依法或经伦理委员会豁免）",
            ),
            ConsentMode::Waiver { ethics: Digest([0; 32]) },
        ),
    ];
    let modes =
        modes.into_iter().filter(|(.., mode)| fixed.allows(|terms| terms.consent = mode.clone()));
    let commerce = [("no", look.say("No", "否")), ("yes", look.say("Yes", "是"))];
    let commerce = commerce
        .into_iter()
        .filter(|(name, _)| fixed.allows(|terms| terms.commercial = *name == "yes"));
    let owned = |(value, name): (&str, &str)| (value.to_owned(), name.to_owned());
    let short = |name: &'static str, label: &'static str, default: String| {
        checked.text(&Field { name, label, default: &default, ..Field::default() })
    };
    let study = draft.before.as_ref().and(terms.study).map(|study| study.to_string());
    html! {
        h2 { (look.say("What for, and by whom", "用途与使用者")) }
        (checked.checks("purpose", look.say("Purposes", "用途"), purposes.map(|it| {
            (
                it.name().to_owned(), words::purpose(look, it.name()),
                is_on("purpose", it.name(), terms.purposes.contains(&it))
            )
        })))
        (checked.checks("role", look.say("Who may ask", "可申请的机构类型"),
        Role::ALL.iter().map(|it| {
            (
                it.name().to_owned(), words::role(look, it.name()),
                is_on("role", it.name(), roles.contains(it))
            )
        })))
        details open[!members.is_empty()] {
            summary { (look.say("And these members, whatever they are", "以及以下成员")) }
            (checked.checks("member", look.say("Members", "成员"), names.all().map(|(id, name)| {
                (
                    id.to_owned(), name.to_owned(),
                    is_on("member", id, members.iter().any(|member| member.as_str() == id))
                )
            })))
        }
        (checked.checks("class", look.say("Classes of data", "数据类别"),
        DataClass::ALL.iter().map(|it| {
            (
                it.name().to_owned(), words::class(look, it.name()),
                is_on("class", it.name(), terms.classes.contains(it))
            )
        })))
        @if !fixed_conditions.is_empty() {
            p { (look.say("Fixed by the template: ", "模板固定条件："))
                @for (at, condition) in fixed_conditions.iter().enumerate() {
                    @if at > 0 { ", " } strong { (words::condition(look, condition.name())) }
                    input type="hidden" name="condition" value=(condition.name());
                }
            }
        }
        (checked.checks("condition", look.say("Conditions", "附加条件"), free.into_iter().map(|it| {
            (
                it.name().to_owned(), words::condition(look, it.name()),
                is_on("condition", it.name(), terms.conditions.contains(&it))
            )
        })))
        div .fields {
            (one(
                look, checked,
                &Field {
                    name: "commercial", label: look.say("Commercial use", "商业用途"),
                    default: if terms.commercial { "yes" } else { "no" }, ..Field::default()
                }, commerce.map(owned).collect()
            ))
            (checked.text(&Field {
                name: "study",
                label: look.say("Study", "研究"),
                about: look.say(
                    "As sponsor/name, such as hospital-1/sepsis; or nothing.",
                    "格式为 发起机构/名称，如 hospital-1/sepsis；可留空。"
                ),
                default: study.as_deref().unwrap_or_default(),
                ..Field::default()
            }))
            (one(
                look, checked,
                &Field {
                    name: "export", label: look.say("Out of the country", "数据出境"),
                    default: terms.export.name(), ..Field::default()
                },
                choices(
                    ExportRule::ALL, look, ExportRule::name, ExportRule::chinese,
                    |it| fixed.allows(|terms| terms.export = it)
                )))
        }
        h2 { (look.say("Protection", "保护措施")) }
        div .fields {
            (one(
                look, checked,
                &Field {
                    name: "consent", label: look.say("Whose data", "患者范围"), default: consent,
                    ..Field::default()
                },
                modes.map(|(name, text, _)| (name.to_owned(), text.to_owned())).collect()))
            (one(
                look, checked,
                &Field {
                    name: "withdrawal",
                    label: look.say("When a patient withdraws", "患者撤回授权后"),
                    default: terms.on_withdrawal.name(), ..Field::default()
                },
                choices(
                    OnWithdrawal::ALL, look, OnWithdrawal::name, OnWithdrawal::chinese,
                    |it| fixed.allows(|terms| terms.on_withdrawal = it)
                )))
            (one(
                look, checked,
                &Field {
                    name: "release", label: look.say("How it is released", "发布方式"),
                    default: terms.release.name(), ..Field::default()
                },
                choices(
                    ReleaseModel::ALL, look, ReleaseModel::name, ReleaseModel::chinese,
                    |it| fixed.allows(|terms| terms.release = it)
                )))
            (one(
                look, checked,
                &Field {
                    name: "plan", label: look.say("De-identification plan", "去标识化方案"),
                    default: &terms.plan.to_string(), ..Field::default()
                }, plans(look, &terms)
            ))
            (short(
                "risk", look.say("Highest risk for a patient, in %", "单个患者的最高风险（%）"),
                decimal(u64::from(terms.max_risk_ppm) * 100)
            ))
            (short(
                "cohort", look.say("Patients in a release at least", "每次发布的最少患者数"),
                terms.min_cohort.to_string()
            ))
            (short(
                "epsilon", look.say("Privacy budget of a request", "单次申请的隐私预算（ε）"),
                decimal(terms.epsilon.per_request)
            ))
            (short(
                "epsilon-total", look.say("Of all requests together", "全部申请合计"),
                decimal(terms.epsilon.total)
            ))
            (short(
                "epsilon-recipient",
                look.say("Of a recipient, over all contracts", "单个机构在全部合同中的合计"),
                decimal(terms.epsilon.per_recipient)
            ))
        }
        p {
            button .quiet formaction=(plan::PATH) {
                (look.say("See what the plan does, and change it", "查看并修改方案"))
            }
        }
        details open[consent == "waiver"] {
            summary {
                (look.say(
                    "If patients are not asked: the decision that allows it", "无需授权时：依据文件"
                ))
            }
            (checked.file(look, "ethics", look.say("Decision or legal basis", "决定或法律依据")))
        }
        details open[!checked.form.get(plan::OWN).is_empty()] {
            summary { (look.say("A plan of your own", "自定义方案")) }
            label .field.broad {
                (look.say(
                    "The plan as text (TOML or JSON). It replaces the choice above.",
                    "方案文本（TOML 或 JSON），将替代上面的选择。"
                ))
                textarea .code name=(plan::OWN) rows="6" spellcheck="false" {
                    (checked.form.get(plan::OWN))
                }
                (checked.fault(plan::OWN))
            }
        }
        h2 { (look.say("Time", "期限")) }
        div .fields {
            (date(checked, "from", look.say("From", "开始日期"), terms.term.from_ms))
            (date(checked, "until", look.say("Until", "结束日期"), terms.term.until_ms))
            (span(
                look, checked, "access", look.say("Each use lasts", "每次使用时长"),
                terms.term.access_ms
            ))
            (span(
                look, checked, "destroy", look.say("Destroyed within", "期满后销毁时限"),
                terms.term.destroy_ms
            ))
        }
        h2 { (look.say("Decision", "审批")) }
        (checked.checks("committee", look.say("Committee", "委员会"), names.all().map(|(id, name)| {
            let is_member = terms.approvals.committee.iter().any(|it| it.as_str() == id);
            (id.to_owned(), name.to_owned(), is_on("committee", id, is_member))
        })))
        div .fields {
            (checked.text(&Field {
                name: "needed",
                label: look.say("Approvals needed", "所需赞成票数"),
                about: look.say(
                    "0 without a committee: the terms alone decide.",
                    "无委员会时填 0，由条款自动裁决。"
                ),
                default: &terms.approvals.needed.to_string(),
                ..Field::default()
            }))
            (short(
                "rate-account", look.say("Requests of an account", "单个账户的申请次数"),
                terms.rate.per_account.to_string()
            ))
            (short(
                "rate-organisation", look.say("Requests of an organisation", "单个机构的申请次数"),
                terms.rate.per_organisation.to_string()
            ))
            (span(
                look, checked, "rate-window", look.say("Counted within", "统计周期"),
                terms.rate.window_ms
            ))
        }
        h2 { (look.say("Price", "价格")) }
        div .fields {
            (short(
                "price", look.say("Of a request, in yuan", "每次申请（元）"),
                decimal(terms.price.fen * 10_000)
            ))
            (short(
                "share-patients", look.say("Share of the patients, in %", "患者分成（%）"),
                decimal(u64::from(terms.price.patients) * 10_000)
            ))
            @for owner in owners(draft) {
                @let share = terms.price.organisations.get(&owner).copied().unwrap_or(0);
                @let label = format!(
                    "{} {}", look.say("Share, in %:", "分成（%）："), names.of(owner.as_str())
                );
                (checked.text(
                    &Field {
                        name: &format!("share-{owner}"), label: &label,
                        default: &decimal(u64::from(share) * 10_000), ..Field::default()
                    }
                ))
            }
        }
        details open[
            terms.sandbox.is_some() || !checked.form.get("sandbox-participants").is_empty()
        ] {
            summary { (look.say("Limits of a regulatory sandbox", "监管沙盒限制")) }
            div .fields {
                (short(
                    "sandbox-participants", look.say("Organisations at most", "最多参与机构数"),
                    terms.sandbox.map_or(String::new(), |it| it.participants.to_string())
                ))
                (short(
                    "sandbox-records", look.say("Records at most", "最多发布记录数"),
                    terms.sandbox.map_or(String::new(), |it| it.records.to_string())
                ))
                (date(
                    checked, "sandbox-until", look.say("Ends on", "截止日期"),
                    terms.sandbox.map_or(terms.term.until_ms, |it| it.until_ms)
                ))
            }
        }
    }
}

/// The owners of the datasets, who may get a share of the price.
fn owners(draft: &Draft) -> std::collections::BTreeSet<OrganisationId> {
    draft.datasets.iter().map(|dataset| dataset.owner).collect()
}

/// The built-in plans by their digests, and that of the contract as it is.
fn plans(look: &Look, terms: &Terms) -> Vec<(String, String)> {
    let mut plans: Vec<(String, String)> = builtin::all()
        .map(|builtin| {
            let digest = Digest(builtin.plan().digest()).to_string();
            (digest, format!("{}: {}", builtin.name, look.say(builtin.title.en, builtin.title.zh)))
        })
        .collect();
    let plan = terms.plan.to_string();
    if plans.iter().all(|(digest, _)| *digest != plan) {
        plans
            .push((plan, look.say("The plan of the contract as it is", "合同现行方案").to_owned()));
    }
    plans
}

/// A choice of one. If the template leaves none, it says so.
fn one(
    look: &Look,
    checked: &Checked<'_>,
    field: &Field<'_>,
    choices: Vec<(String, String)>,
) -> Markup {
    let [(value, name)] = choices.as_slice() else { return checked.select(field, choices) };
    html! {
        div .field {
            (field.label)
            strong { (name) }
            small { (look.say("Fixed by the template", "由模板固定")) }
            input type="hidden" name=(field.name) value=(value);
        }
    }
}

/// A day. Its time is the beginning of the day where the node is.
fn date(checked: &Checked<'_>, name: &str, label: &str, ms: u64) -> Markup {
    checked.text(&Field { name, label, default: &day_of(ms), kind: "date", ..Field::default() })
}

fn day_of(ms: u64) -> String {
    let at = i64::try_from(ms).ok().and_then(DateTime::<Utc>::from_timestamp_millis);
    at.map_or(String::new(), |at| at.with_timezone(&Local).format("%Y-%m-%d").to_string())
}

/// The time of a day. A day that nobody has changed keeps its time, so that the terms are the same.
fn read_date(text: &str, before: u64) -> Option<u64> {
    if text == day_of(before) {
        return Some(before);
    }
    let day = NaiveDate::parse_from_str(text, "%Y-%m-%d").ok()?.and_time(NaiveTime::MIN);
    u64::try_from(Local.from_local_datetime(&day).earliest()?.timestamp_millis()).ok()
}

/// A span of time: a number, and its unit.
fn span(look: &Look, checked: &Checked<'_>, name: &str, label: &str, ms: u64) -> Markup {
    let (number, unit) =
        if ms.is_multiple_of(DAY_MS) { (ms / DAY_MS, "days") } else { (ms / HOUR_MS, "hours") };
    let unit_name = format!("{name}-unit");
    let (typed, unit) = match checked.form.has(name) {
        true => (checked.form.get(name).to_owned(), checked.form.get(&unit_name)),
        false => (number.to_string(), unit),
    };
    let units = [("days", look.say("days", "天")), ("hours", look.say("hours", "小时"))];
    html! {
        div .field {
            label for=(name) { (label) }
            span .pair {
                input #(name) name=(name) value=(typed) inputmode="numeric";
                select name=(unit_name) aria-label=(look.say("Unit", "单位")) {
                    @for (value, name) in units {
                        option value=(value) selected[value == unit] { (name) }
                    }
                }
            }
            (checked.fault(name))
        }
    }
}

/// The terms that the form has. What cannot be read is noted beside its field.
pub(super) fn read(look: &Look, draft: &Draft, checked: &mut Checked<'_>) -> Option<Terms> {
    let form = checked.form;
    let wrong = look.say("This is not a number that fits here.", "数值无效。");
    let some = look.say("Choose at least one.", "请至少选择一项。");
    let purposes = form.chosen("purpose", Purpose::ALL, Purpose::name);
    let purposes = checked.need(
        "purpose",
        BoundedSet::new(purposes).ok(),
        look.say("Choose one to sixteen.", "请选择一至十六项。"),
    );
    let classes = form.chosen("class", DataClass::ALL, DataClass::name);
    let classes = checked.need("class", BoundedSet::new(classes).ok(), some);
    let conditions =
        BoundedSet::new(form.chosen("condition", Condition::ALL, Condition::name)).ok();
    let roles = form.chosen("role", Role::ALL, Role::name);
    let members = form.all("member").filter_map(|id| id.parse().ok());
    let recipients = checked.need("role", Recipients::new(roles, members).ok(), some);
    let study = study(look, draft, checked);
    let plan = digest_of_plan(checked);
    let ethics = checked.digest(look, "ethics");
    let consent = match form.get("consent") {
        "opt-out" => Some(ConsentMode::OptOut),
        "waiver" => {
            let missing = look
                .say("This is needed, since patients are not asked.", "未征得患者授权时必须提供。");
            checked.need("ethics", ethics, missing).map(|ethics| ConsentMode::Waiver { ethics })
        }
        _ => Some(ConsentMode::Required),
    };
    let mut millionths = |name: &str| checked.need(name, millionths(form.get(name)), wrong);
    let risk = millionths("risk").and_then(|percent| u32::try_from(percent / 100).ok());
    let epsilon =
        [millionths("epsilon"), millionths("epsilon-total"), millionths("epsilon-recipient")];
    let fen = millionths("price").map(|yuan| yuan / 10_000);
    let mut share = |name: &str| millionths(name).and_then(|it| u16::try_from(it / 10_000).ok());
    let patients = share("share-patients");
    let shares =
        owners(draft).into_iter().map(|owner| Some((owner, share(&format!("share-{owner}"))?)));
    let shares: Option<std::collections::BTreeMap<OrganisationId, u16>> = shares.collect();
    let shares = shares.map(|shares| shares.into_iter().filter(|(_, share)| *share > 0).collect());
    let cohort = checked.need("cohort", form.get("cohort").parse().ok(), wrong);
    let needed = checked.need("needed", form.get("needed").parse().ok(), wrong);
    let per_account = checked.need("rate-account", form.get("rate-account").parse().ok(), wrong);
    let per_organisation =
        checked.need("rate-organisation", form.get("rate-organisation").parse().ok(), wrong);
    let mut span = |name: &str| {
        let unit = if form.get(&format!("{name}-unit")) == "hours" { HOUR_MS } else { DAY_MS };
        let ms = form.get(name).parse::<u64>().ok().and_then(|number| number.checked_mul(unit));
        checked.need(name, ms, wrong)
    };
    let (access_ms, destroy_ms, window_ms) = (span("access"), span("destroy"), span("rate-window"));
    let day = look.say("This is not a day.", "日期无效。");
    let before = beginning(draft).term;
    let from_ms = checked.need("from", read_date(form.get("from"), before.from_ms), day);
    let until_ms = checked.need("until", read_date(form.get("until"), before.until_ms), day);
    let sandbox = if form.get("sandbox-participants").is_empty() {
        Some(None)
    } else {
        let participants = checked.need(
            "sandbox-participants",
            form.get("sandbox-participants").parse().ok(),
            wrong,
        );
        let records =
            checked.need("sandbox-records", form.get("sandbox-records").parse().ok(), wrong);
        let until_ms = checked.need(
            "sandbox-until",
            read_date(form.get("sandbox-until"), before.until_ms),
            day,
        );
        participants.zip(records).zip(until_ms).map(|((participants, records), until_ms)| {
            Some(Sandbox { participants, records, until_ms })
        })
    };
    let committee = form.all("committee").filter_map(|id| id.parse().ok());
    let committee = checked.need(
        "committee",
        BoundedSet::new(committee).ok(),
        look.say("At most sixteen members.", "最多十六个成员。"),
    );
    let [per_request, total, per_recipient] = epsilon;
    Some(Terms {
        template: draft.template,
        study: study?,
        datasets: datasets(draft),
        purposes: purposes?,
        conditions: conditions?,
        recipients: recipients?,
        classes: classes?,
        commercial: form.get("commercial") == "yes",
        consent: consent?,
        on_withdrawal: only(form.chosen("withdrawal", OnWithdrawal::ALL, OnWithdrawal::name))?,
        plan: plan?,
        release: only(form.chosen("release", ReleaseModel::ALL, ReleaseModel::name))?,
        max_risk_ppm: risk?,
        min_cohort: cohort?,
        epsilon: Epsilon {
            per_request: per_request?,
            total: total?,
            per_recipient: per_recipient?,
        },
        price: Price { fen: fen?, organisations: shares?, patients: patients? },
        rate: RateLimit {
            per_account: per_account?,
            per_organisation: per_organisation?,
            window_ms: window_ms?,
        },
        term: Term {
            from_ms: from_ms?,
            until_ms: until_ms?,
            access_ms: access_ms?,
            destroy_ms: destroy_ms?,
        },
        approvals: Approvals { committee: committee?, needed: needed? },
        sandbox: sandbox?,
        export: only(form.chosen("export", ExportRule::ALL, ExportRule::name))?,
    })
}

fn only<T: Copy>(chosen: Vec<T>) -> Option<T> {
    chosen.first().copied()
}

/// The study: its id, or its sponsor and name.
fn study(look: &Look, draft: &Draft, checked: &mut Checked<'_>) -> Option<Option<StudyId>> {
    let text = checked.form.get("study");
    if text.is_empty() {
        return Some(None);
    }
    let named = text.split_once('/').and_then(|(sponsor, label)| {
        Some(StudyId::derive(draft.chain, sponsor.parse().ok()?, Slug::new(label).ok()?))
    });
    let study = named.or_else(|| text.parse().ok());
    let wrong = look.say("Write it as sponsor/name.", "请按 发起机构/名称 的格式填写。");
    checked.need("study", study, wrong).map(Some)
}

/// The digest of the plan that was chosen or written.
fn digest_of_plan(checked: &mut Checked<'_>) -> Option<Digest> {
    match checked.form.get(plan::OWN) {
        "" => checked.form.get("plan").parse().ok(),
        text => match Plan::read(text.as_bytes()) {
            Ok(plan) => Some(Digest(plan.digest())),
            Err(fault) => {
                checked.refuse(plan::OWN, fault.to_string());
                None
            }
        },
    }
}
