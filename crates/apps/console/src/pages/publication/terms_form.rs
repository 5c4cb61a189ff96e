//! The form for a contract's terms: four main choices, and the rest in folds.

use maud::{Html, html};
use medveil_deid_core::plan::builtin;
use medveil_ledger::{
    Digest, OrganisationId,
    bounded::BoundedSet,
    role::Role,
    terms::{ConsentMode, ExportRule, OnWithdrawal, ReleaseModel, Terms},
    vocabulary::{Condition, DataClass, Purpose},
};
use medveil_words::Text;

use super::{
    Draft,
    defaults::{Fixed, beginning, plans},
    plan,
    terms::{DAY_MS, HOUR_MS, day_of},
};
use crate::{
    fields::{Checked, Field, decimal},
    names::Names,
    pages::contracts::plan_name,
    parts,
    visit::Look,
    words,
};

struct TermsForm<'a> {
    look: &'a Look,
    names: &'a Names,
    draft: &'a Draft,
    checked: &'a Checked<'a>,
    /// The initial values.
    terms: Terms,
    fixed: Fixed,
}

pub(super) fn form(look: &Look, names: &Names, draft: &Draft, checked: &Checked<'_>) -> Html {
    let (terms, fixed) = (beginning(draft), Fixed::of(draft));
    let form = TermsForm { look, names, draft, checked, terms, fixed };
    let fold = |label: Text, fields: &[&str], body: Html| {
        html! { details open[checked.has_fault(fields)] { summary { (look.text(&label)) } (body) } }
    };
    html! {
        (form.consent())
        (form.plan())
        (form.approval())
        (form.date("until", Text::new("End date", "截止日期"), form.terms.term.until_ms))
        (fold(
            Text::new("Purposes and recipients", "用途与使用方"),
            &["purpose", "role"],
            form.uses(),
        ))
        (fold(
            Text::new("Data and conditions", "数据与条件"),
            &["class", "study"],
            form.conditions(),
        ))
        (fold(
            Text::new("Privacy limits", "隐私保护"),
            &["risk", "cohort", "epsilon"],
            form.privacy(),
        ))
        (fold(Text::new("Committee", "审批委员会"), &["committee", "needed"], form.committee()))
        (fold(
            Text::new("Time limits", "时限与频次"),
            &["from", "access", "destroy", "rate"],
            form.times(),
        ))
        (fold(Text::new("Pricing", "定价与分成"), &["price", "share"], form.pricing()))
        (fold(Text::new("Regulatory sandbox", "监管沙盒"), &["sandbox"], form.sandbox()))
        (fold(Text::new("Advanced", "高级设置"), &["policy", plan::OWN], form.advanced()))
    }
}

impl TermsForm<'_> {
    fn consent(&self) -> Html {
        let waiver = ConsentMode::Waiver { ethics: Digest([0; 32]) };
        let modes = [
            (
                "required",
                Text::new("Only those who consented", "仅已授权的患者"),
                ConsentMode::Required,
            ),
            (
                "opt-out",
                Text::new("All who have not objected", "所有未拒绝的患者"),
                ConsentMode::OptOut,
            ),
            ("waiver", Text::new("All (consent waived)", "全部患者（免除知情同意）"), waiver),
        ];
        let modes: Vec<_> = modes
            .into_iter()
            .filter(|(.., mode)| self.fixed.allows(|terms| terms.consent = mode.clone()))
            .map(|(name, label, _)| (name, label))
            .collect();
        let (initial, ethics) = match self.terms.consent {
            ConsentMode::Required => ("required", None),
            ConsentMode::OptOut => ("opt-out", None),
            ConsentMode::Waiver { ethics } => ("waiver", (ethics.0 != [0; 32]).then_some(ethics)),
        };
        let ethics = parts::text(ethics);
        let basis =
            self.field("ethics", Text::new("Waiver or legal basis", "豁免批件或法律依据"), &ethics);
        html! {
            (self.choice(
                "consent",
                Text::new("Patients included", "患者范围"),
                initial,
                modes.clone(),
            ))
            @if modes.iter().any(|(name, _)| *name == "waiver") {
                div .waiver { (self.checked.document(self.look, &basis)) }
            }
        }
    }

    fn plan(&self) -> Html {
        let (look, mut plans) = (self.look, plans(self.draft));
        let initial = self.terms.plan;
        if !plans.contains(&initial) {
            // The contract's own form of a listed plan takes its place.
            if self.draft.is_hosted || builtin::all().any(|plan| plan.has_digest(&initial.0)) {
                plans.retain(|plan| plan_name(look, *plan) != plan_name(look, initial));
            }
            plans.push(initial);
        }
        let plans = plans.into_iter().map(|plan| (plan.to_string(), plan_name(look, plan).into()));
        let initial = initial.to_string();
        if self.draft.is_for_queries {
            let field = self.field("plan", Text::new("Disclosure rules", "披露控制规则"), &initial);
            return self.checked.select(&field, plans);
        }
        let field =
            self.field("plan", Text::new("De-identification plan", "去标识化方案"), &initial);
        html! {
            @if self.checked.form.get(plan::OWN).is_empty() {
                (self.checked.select(&field, plans))
            } @else {
                // This plan applies again if the custom text is cleared.
                input type="hidden" name="plan"
                    value=(self.checked.form.all("plan").next().unwrap_or(&initial));
                div .field {
                    (field.label)
                    strong { (look.say("Custom plan", "自定义方案")) }
                    small { (look.say(
                        "To discard it, clear its text under Advanced.",
                        "如需弃用，请在“高级设置”中清空方案文本。"
                    )) }
                }
            }
            @if !self.draft.is_hosted {
                button .quiet formaction=(plan::PATH) {
                    (look.say("Preview or edit the plan", "预览或修改方案"))
                }
            }
        }
    }

    fn approval(&self) -> Html {
        let initial = if self.terms.approvals.needed == 0 { "automatic" } else { "committee" };
        let choices = [
            ("committee", Text::new("A committee reviews each application", "委员会逐项审批")),
            ("automatic", Text::new("Automatic if the terms are met", "符合条款即自动批准")),
        ];
        self.choice("approval", Text::new("Approval", "审批方式"), initial, choices)
    }

    fn uses(&self) -> Html {
        let Self { look, terms, fixed, .. } = self;
        let only = |purpose: Purpose| BoundedSet::new([purpose]).expect("one is allowed");
        let purposes = Purpose::ALL
            .iter()
            .filter(|purpose| fixed.allows(|terms| terms.purposes = only(**purpose)))
            .map(|one| {
                (one.name(), words::purpose(look, one.name()), terms.purposes.contains(one))
            });
        let roles = Role::ALL.iter().map(|role| {
            (role.name(), words::role(look, role.name()), terms.recipients.roles().contains(role))
        });
        let members = Vec::from_iter(terms.recipients.organisations().iter().copied());
        html! {
            (self.checks("purpose", Text::new("Purposes", "用途"), purposes))
            (self.checks("role", Text::new("Who may apply", "可申请的机构类型"), roles))
            (self.members("member", Text::new("Also these members", "另行指定机构"), &members))
        }
    }

    fn conditions(&self) -> Html {
        let Self { look, terms, fixed, .. } = self;
        let classes = DataClass::ALL.iter().map(|class| {
            (class.name(), words::class(look, class.name()), terms.classes.contains(class))
        });
        let (free, required): (Vec<&Condition>, Vec<_>) = Condition::ALL.iter().partition(|one| {
            fixed.allows(|terms| {
                let others = terms.conditions.iter().filter(|other| other != one).copied();
                terms.conditions = BoundedSet::new(others).expect("there are fewer than before");
            })
        });
        let free = free.into_iter().map(|one| {
            (one.name(), words::condition(look, one.name()), terms.conditions.contains(one))
        });
        let mut commerce = vec![("no", Text::new("Not allowed", "不允许"))];
        if fixed.allows(|terms| terms.commercial = true) {
            commerce.push(("yes", Text::new("Allowed", "允许")));
        }
        let commercial = if terms.commercial { "yes" } else { "no" };
        let export = terms.export.name();
        let exports = [
            (ExportRule::Forbidden.name(), Text::new("Not allowed", "不得出境")),
            (
                ExportRule::Assessed.name(),
                Text::new("After a security assessment", "经安全评估可出境"),
            ),
        ];
        let study = Text::new("Study, as sponsor/name", "所属研究（发起机构/名称）");
        html! {
            (self.checks("class", Text::new("Types of data", "数据类别"), classes))
            (self.checks("condition", Text::new("Conditions", "附加条件"), free))
            @for condition in required {
                p {
                    (look.say("Required by the template: ", "模板要求："))
                    (words::condition(look, condition.name()))
                }
                input type="hidden" name="condition" value=(condition.name());
            }
            div .fields {
                (self.choice(
                    "commercial",
                    Text::new("Commercial use", "商业用途"),
                    commercial,
                    commerce,
                ))
                (self.choice("export", Text::new("Transfer abroad", "数据出境"), export, exports))
                (self.text("study", study, parts::text(terms.study)))
            }
        }
    }

    fn privacy(&self) -> Html {
        let (terms, budget) = (&self.terms, self.terms.epsilon);
        let withdrawal = [
            (OnWithdrawal::Refresh.name(), Text::new("Reissue without them", "剔除后重新交付")),
            (OnWithdrawal::Destroy.name(), Text::new("Destroy the release", "销毁发布包")),
        ];
        let gives_records = !self.draft.is_for_queries && !self.draft.is_hosted;
        let models = ReleaseModel::ALL
            .iter()
            .filter(|model| gives_records || **model == ReleaseModel::Enclave)
            .filter(|model| self.fixed.allows(|terms| terms.release = **model))
            .map(|model| (model.name(), Text::new(model.name(), model.chinese())));
        let numbers = [
            (
                "risk",
                Text::new("Maximum re-identification risk (%)", "重标识风险上限（%）"),
                u64::from(terms.max_risk_ppm) * 100,
            ),
            (
                "epsilon",
                Text::new("Privacy budget per application (ε)", "单次申请隐私预算（ε）"),
                budget.per_request,
            ),
            (
                "epsilon-total",
                Text::new("Total privacy budget (ε)", "隐私预算总额（ε）"),
                budget.total,
            ),
            (
                "epsilon-recipient",
                Text::new("Per recipient, over all contracts (ε)", "单个机构累计上限（ε）"),
                budget.per_recipient,
            ),
        ];
        let initial = terms.on_withdrawal.name();
        html! { div .fields {
            (self.choice(
                "withdrawal",
                Text::new("After a withdrawal", "撤回授权后"),
                initial,
                withdrawal,
            ))
            (self.choice(
                "release",
                Text::new("Release model", "共享方式"),
                terms.release.name(),
                models,
            ))
            (self.text(
                "cohort",
                Text::new("Minimum number of patients", "最少患者数"),
                terms.min_cohort,
            ))
            @for (name, label, millionths) in numbers {
                (self.text(name, label, decimal(millionths)))
            }
        } }
    }

    fn committee(&self) -> Html {
        let members = Vec::from_iter(self.terms.approvals.committee.iter().copied());
        html! {
            (self.members("committee", Text::new("Committee members", "委员会成员"), &members))
            (self.text(
                "needed",
                Text::new("Approvals needed", "所需赞成票数"),
                self.terms.approvals.needed,
            ))
        }
    }

    fn times(&self) -> Html {
        let Terms { term, rate, .. } = &self.terms;
        let span =
            |name, en, zh, ms| span(self.look, self.checked, name, self.look.say(en, zh), ms);
        let per_account = Text::new("Applications per account", "每个账户的申请次数");
        let per_member = Text::new("Applications per organisation", "每个机构的申请次数");
        html! { div .fields {
            (self.date("from", Text::new("Start date", "开始日期"), term.from_ms))
            (span("access", "Access period", "使用期限", term.access_ms))
            (span("destroy", "Then destroy within", "期满后销毁时限", term.destroy_ms))
            (self.text("rate-account", per_account, rate.per_account))
            (self.text("rate-organisation", per_member, rate.per_organisation))
            (span("rate-window", "Counted over", "计数周期", rate.window_ms))
        } }
    }

    fn pricing(&self) -> Html {
        let price = &self.terms.price;
        let percent = |share: u16| decimal(u64::from(share) * 10_000);
        let yuan = decimal(price.fen.saturating_mul(10_000));
        let share = |owner: OrganisationId| {
            let suffix = self.look.say(": share (%)", "分成（%）");
            self.checked.text(&Field {
                name: &format!("share-{owner}"),
                label: &format!("{}{suffix}", self.names.of(owner.as_str())),
                default: &percent(price.organisations.get(&owner).copied().unwrap_or(0)),
                ..Field::default()
            })
        };
        let patients = percent(price.patients);
        html! { div .fields {
            (self.text(
                "price",
                Text::new("Price per application (yuan)", "每次申请价格（元）"),
                yuan,
            ))
            (self.text(
                "share-patients",
                Text::new("Patients' share (%)", "患者分成（%）"),
                patients,
            ))
            @for owner in self.draft.owners() { (share(owner)) }
        } }
    }

    fn sandbox(&self) -> Html {
        let sandbox = self.terms.sandbox;
        let members = parts::text(sandbox.map(|sandbox| sandbox.participants));
        let records = parts::text(sandbox.map(|sandbox| sandbox.records));
        let until_ms = sandbox.map_or(self.terms.term.until_ms, |sandbox| sandbox.until_ms);
        html! { div .fields {
            (self.text(
                "sandbox-participants",
                Text::new("Maximum participants", "参与机构上限"),
                members,
            ))
            (self.text("sandbox-records", Text::new("Maximum records", "记录数上限"), records))
            (self.date("sandbox-until", Text::new("Sandbox ends", "沙盒结束日期"), until_ms))
        } }
    }

    fn advanced(&self) -> Html {
        let policy = self.draft.before.as_ref().and_then(|before| before.policy.as_deref());
        let area = |name: &str, label: Text, initial: Option<&str>| {
            let text = self.checked.form.all(name).next().or(initial).unwrap_or_default();
            html! { label .field.broad {
                (self.look.text(&label))
                textarea .code name=(name) rows="6" spellcheck="false" { (text) }
                (self.checked.fault(name))
            } }
        };
        html! {
            @if !self.draft.is_for_queries {
                (area(
                    plan::OWN,
                    Text::new("Plan text (TOML or JSON)", "方案文本（TOML 或 JSON）"),
                    None,
                ))
            }
            (area(
                "policy",
                Text::new("Further restrictions (Cedar)", "附加限制（Cedar 策略）"),
                policy,
            ))
        }
    }

    fn field<'f>(&self, name: &'f str, label: Text, default: &'f str) -> Field<'f> {
        Field { name, label: label.in_language(self.look.language), default, ..Field::default() }
    }

    fn text(&self, name: &str, label: Text, initial: impl ToString) -> Html {
        self.checked.text(&self.field(name, label, &initial.to_string()))
    }

    fn date(&self, name: &str, label: Text, ms: u64) -> Html {
        let zone = chrono::Local::now().format("UTC%:z");
        let about = &format!("{}{zone}", self.look.say("Node's time zone: ", "节点时区："));
        self.checked.text(&Field { kind: "date", about, ..self.field(name, label, &day_of(ms)) })
    }

    /// A drop-down, or plain text if the template leaves only one choice.
    fn choice(
        &self,
        name: &str,
        label: Text,
        initial: &str,
        choices: impl IntoIterator<Item = (&'static str, Text)>,
    ) -> Html {
        let (look, field) = (self.look, self.field(name, label, initial));
        let choices: Vec<(String, String)> = choices
            .into_iter()
            .map(|(value, text)| (value.into(), look.text(&text).into()))
            .collect();
        let [(value, text)] = choices.as_slice() else {
            return self.checked.select(&field, choices);
        };
        html! { div .field {
            (field.label)
            strong { (text) }
            small { (look.say("Fixed by the template", "模板规定，不可修改")) }
            input type="hidden" name=(name) value=(value);
        } }
    }

    fn checks<'c>(
        &self,
        name: &str,
        label: Text,
        choices: impl Iterator<Item = (&'c str, String, bool)>,
    ) -> Html {
        let form = self.checked.form;
        let is_new = !form.has("purpose") && !form.has("policy");
        let choices = choices.map(|(value, text, initial)| {
            let is_on = if is_new { initial } else { form.all(name).any(|sent| sent == value) };
            (value.to_owned(), text, is_on)
        });
        self.checked.checks(name, self.look.text(&label), choices)
    }

    fn members(&self, name: &str, label: Text, initial: &[OrganisationId]) -> Html {
        let has = |id: &str| initial.iter().any(|member| member.as_str() == id);
        self.checks(name, label, self.names.all().map(|(id, text)| (id, text.to_owned(), has(id))))
    }
}

/// A span of time: a number, and its unit.
fn span(look: &Look, checked: &Checked<'_>, name: &str, label: &str, ms: u64) -> Html {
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
