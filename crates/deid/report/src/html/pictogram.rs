//! The risk that the plan limits and those beyond it, each as a picture of 100 patients.

use maud::{Html, html};
use medveil_deid_core::assess::Grade;
use medveil_words::{Text, Words};

use super::voice::Voice;
use crate::{Conclusion, NextStep, of_hundred};

pub(super) fn section(conclusion: &Conclusion, on_dates: Option<Text>, voice: Voice) -> Html {
    let higher = conclusion.higher_risks();
    let duties = [NextStep::RequireControls, NextStep::JudgePublication];
    let duty = conclusion.next_steps.iter().find(|step| duties.contains(step));
    html! { div .risks {
        (voice.heading(conclusion.limited_title()))
        (crowd(conclusion.grade(conclusion.knows), &conclusion.risk(), voice))
        @for caveat in conclusion.ranges().into_iter().chain(conclusion.gaps()) {
            p .name { (voice.words(&caveat)) }
        }
        @if !higher.is_empty() || duty.is_some() { (voice.heading(conclusion.unlimited_title())) }
        @for (grade, sentence) in &higher { (crowd(Some(*grade), sentence, voice)) }
        @if let Some(caveat) = on_dates { p { (voice.text(caveat)) } }
        @if let Some(duty) = duty { p { (voice.text(duty.text())) } }
    } }
}

fn crowd(grade: Option<&Grade>, sentence: &Words, voice: Voice) -> Html {
    html! { div .crowd {
        @if let Some(grade) = grade {
            @let found = of_hundred(grade.guess).min(100);
            @let lower = grade.lower_guess.map_or(found, of_hundred).min(found);
            svg viewBox="0 0 200 55" width="200" height="55" aria-hidden="true" {
                path .found d=(people(0..lower)) fill="#b5402f" {}
                @if lower < found { path d=(people(lower..found)) fill="#dba03c" {} }
                path d=(people(found..100)) fill="#c5ced6" {}
            }
        }
        p { (voice.words(sentence)) }
    } }
}

/// A head and shoulders for each place. Five rows fill from the left, like a bar.
fn people(places: std::ops::Range<u32>) -> String {
    let person = |place: u32| {
        let (x, y) = (place / 5 * 10 + 5, place % 5 * 11);
        format!("M{x} {y}a2.3 2.3 0 1 0 .01 0zm-4 9.6a4 4.6 0 0 1 8 0z")
    };
    places.map(person).collect()
}
