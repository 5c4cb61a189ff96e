//! Says how much of a decision is in force, and what overrules the rest. The wallet and the front
//! desk both show it, and the rule that selects a release's patients works it out.

use maud::{Html, html};
use medveil_ledger::{
    state::consent::Consent,
    vocabulary::{Effect, Provision},
};
use medveil_protocol::{
    choices::{Assessment, Cause, Choices, FiledForm, Force, Standing},
    register::{DecisionKind, RecordedDecision},
};

use super::{
    consents::{now_ms, sentences},
    phrases::{Names, sentence},
    recorded::{date, describe},
    uses::number,
};
use crate::{
    parts::{self, Tone},
    visit::Look,
};

/// The ledger's clock may be a little ahead of this one.
const CLOCK_LEAD_MS: u64 = 60_000;

/// A person's decisions, as one reader sees them.
pub(crate) struct Standings<'a> {
    look: &'a Look,
    names: &'a Names,
    choices: &'a Choices,
    assessment: Assessment,
    /// The path of the patient's page; `None` at the front desk.
    wallet: Option<String>,
}

impl<'a> Standings<'a> {
    pub(crate) fn new(
        look: &'a Look,
        names: &'a Names,
        choices: &'a Choices,
        wallet: Option<String>,
    ) -> Self {
        let assessment = Assessment::new(choices.now(), &names.members(), now_ms() + CLOCK_LEAD_MS);
        Self { look, names, choices, assessment, wallet }
    }

    pub(crate) fn of_form(&self, form: &RecordedDecision) -> Standing {
        self.assessment.form(form)
    }

    /// The standing of the permissions in a consent of the wallet's own account.
    pub(super) fn of_consent(&self, number: u32) -> Option<Standing> {
        self.assessment.consent(0, number)
    }

    pub(super) fn refuses_all(&self, denial: &Provision) -> bool {
        self.assessment.refuses_all(denial)
    }

    /// Like [`Self::refuses_all`], by online decisions alone.
    pub(super) fn refuses_all_online(&self, denial: &Provision) -> bool {
        let mut choices = self.choices.clone();
        choices.numbers.iter_mut().for_each(|number| number.forms.clear());
        Standings::new(self.look, self.names, &choices, None).refuses_all(denial)
    }

    /// A form with its standing, and whether any of it is in force. `record` is its number.
    pub(crate) fn form(&self, record: &str, form: &FiledForm) -> (Html, bool) {
        let (look, decision) = (self.look, &form.decision);
        let standing = form.undone.is_none().then(|| self.of_form(decision));
        let status = html! {
            @if self.choices.numbers.len() > 1 { "· " bdi { (record) } " " }
            @match &standing {
                Some(standing) => (mark(look, standing.force)),
                None => (parts::mark(
                    Tone::Plain, look.say("recorded by mistake, and undone", "误录，已撤销")
                )),
            }
        };
        let markup = html! {
            (describe(look, self.names, decision, status))
            @if let Some(standing) = &standing { (self.causes(standing, Some(decision))) }
        };
        (markup, standing.is_some_and(|it| matches!(it.force, Force::Whole | Force::Part)))
    }

    /// The notice beside a signed consent that has no effect, wholly or in part.
    pub(super) fn consent_note(&self, number: u32) -> Html {
        let (look, standing) = (self.look, self.of_consent(number));
        html! {
            @if let Some(standing) = standing.filter(|standing| !standing.causes.is_empty()) {
                div .notice {
                    p { strong { @if standing.force == Force::Part {
                        (look.say("This consent applies only in part.", "此授权仅部分生效。"))
                    } @else {
                        (look.say("This consent has no effect.", "此授权不会生效。"))
                    } } }
                    (self.causes(&standing, None))
                }
            }
        }
    }

    /// A panel for each online decision that counts, except those of the wallet's own account.
    pub(crate) fn other_online(&self) -> Vec<Html> {
        let mut panels = Vec::new();
        let accounts = self.choices.accounts.iter().enumerate();
        for (index, account) in accounts.skip(self.wallet.is_some().into()) {
            let is_attached = self.choices.numbers.iter().any(|it| it.account == Some(index));
            for consent in account.consents.iter().rev().filter_map(|choice| choice.latest()) {
                let denies = consent.provisions.iter().any(|rule| rule.effect == Effect::Deny);
                if consent.withdrawn.is_none() && (is_attached || denies) {
                    panels.push(self.online(index, consent));
                }
            }
        }
        panels
    }

    fn online(&self, account: usize, consent: &Consent) -> Html {
        let (look, standing) = (self.look, self.assessment.consent(account, consent.number));
        let force = standing.as_ref().map_or(Force::Whole, |standing| standing.force);
        let kind = match standing {
            Some(_) => look.say("Online consent", "线上授权"),
            None => look.say("Online objection", "线上拒绝"),
        };
        html! {
            section .panel {
                p .kicker { (kind) " " (mark(look, force)) }
                (sentences(look, self.names, &consent.provisions))
                @if let Some(standing) = &standing { (self.causes(standing, None)) }
            }
        }
    }

    /// What overrules a `form` or a signed consent, and what can be done about it.
    pub(crate) fn causes(&self, standing: &Standing, form: Option<&RecordedDecision>) -> Html {
        html! { @for cause in &standing.causes { p .note { (self.cause(cause, form)) } } }
    }

    fn cause(&self, cause: &Cause, form: Option<&RecordedDecision>) -> Html {
        let look = self.look;
        let is_refusal = form.is_some_and(|form| form.kind.effect() == Effect::Deny);
        let text = match cause {
            Cause::Refusal(refusal) => return self.refusal(refusal, form),
            Cause::Objection { account, number } => return self.objection(*account, *number),
            Cause::Revocation => look.say(
                "An online consent to the same use was withdrawn or narrowed. Only a new online \
                 consent allows it again.",
                "同一用途的线上授权已撤回或缩小，只有新的线上授权才能重新允许。",
            ),
            Cause::LaterConsent if is_refusal => look.say(
                "A later consent lifts it, for the uses and the record number of that consent.",
                "此后的授权已将其解除，范围以该授权的用途和病案号为限。",
            ),
            Cause::LaterConsent => {
                look.say("A later form takes its place.", "已由此后签署的表单取代。")
            }
            Cause::Detached => look.say(
                "Its account is no longer linked to the hospital's records.",
                "其所在账户已不再关联医院的病历。",
            ),
        };
        html! { (text) }
    }

    fn refusal(&self, refusal: &RecordedDecision, form: Option<&RecordedDecision>) -> Html {
        let (look, day) = (self.look, date(refusal));
        let kind = match refusal.kind {
            DecisionKind::Superseded => look.say("narrower consent", "范围更窄的授权"),
            DecisionKind::Objection => look.say("objection", "拒绝"),
            _ => look.say("withdrawal", "撤回"),
        };
        let (en, zh) =
            (format!("The {kind} of {day} overrules it. "), format!("以 {day} 的{kind}为准。"));
        let is_same_day = form.is_some_and(|form| form.date_ms == refusal.date_ms);
        let is_later = form.is_none_or(|form| form.date_ms > refusal.date_ms);
        let advice = match refusal.kind {
            DecisionKind::Superseded => "",
            _ if is_same_day => look.say(
                "A refusal wins over a paper consent of the same day. A new consent counts at once \
                 if it is given online, and on paper from the next day.",
                "同一天的拒绝或撤回优先于纸质同意。如需重新允许，线上授权立即生效，\
                 纸质同意须次日起签署。",
            ),
            DecisionKind::Objection if is_later => look.say(
                "Only a new consent that names nothing but the refused uses lifts an objection.",
                "只有仅针对被拒绝用途的新授权，才能解除该拒绝。",
            ),
            _ => look.say("A new consent allows the use again.", "重新授权即可再次允许。"),
        };
        html! { (look.say(&en, &zh)) (advice) }
    }

    fn objection(&self, account: usize, objection: u32) -> Html {
        let look = self.look;
        if let (Some(wallet), 0) = (&self.wallet, account) {
            return html! {
                (look.say("Your objection takes precedence: ", "您已拒绝此用途，以拒绝为准："))
                a href={ (wallet) "#consent-" (objection) } { (number(look, objection)) }
                (look.say(
                    ". Withdraw it if you want to allow this use.", "。如要同意，请先撤回该项。"
                ))
            };
        }
        let signed = self.choices.accounts.get(account).into_iter().flat_map(|it| &it.consents);
        let signed =
            signed.filter_map(|choice| choice.latest()).filter(|it| it.number == objection);
        let provisions = signed.flat_map(|consent| consent.provisions.iter());
        html! {
            @if self.wallet.is_some() {
                (look.say(
                    "An objection in another account for your records takes precedence, and can be \
                     withdrawn only there: ",
                    "关联您病历的另一账户已作出拒绝，以拒绝为准，且只能在该账户中撤回："
                ))
            } @else {
                (look.say(
                    "An online objection takes precedence. Only the patient can withdraw it, under \
                     My data: ",
                    "以线上拒绝为准，只能由患者本人在“我的数据”中撤回："
                ))
            }
            @for denial in provisions.filter(|provision| provision.effect == Effect::Deny) {
                (sentence(look, self.names, denial)) " "
            }
        }
    }
}

fn mark(look: &Look, force: Force) -> Html {
    let (tone, word) = match force {
        Force::Whole => (Tone::Good, look.say("in force", "生效中")),
        Force::Part => (Tone::Waiting, look.say("applies in part", "部分有效")),
        Force::Overruled => (Tone::Plain, look.say("no longer applies", "已失效")),
        Force::Expired => (Tone::Plain, look.say("expired", "已到期")),
    };
    parts::mark(tone, word)
}
