//! What the sheet and the panel show of a trial run.

mod observed;
mod traits;

use std::{
    collections::BTreeMap,
    sync::Arc,
    time::{Duration, Instant},
};

use maud::{Html, html};
use medveil_run::sheet::Sheet;
use medveil_web::Look;

pub(crate) use self::observed::{Observed, Observer};
use crate::{
    backend::library::spawn,
    figures::Figures,
    job::{Job, Outcome},
    needs::Offer,
    parts,
    run::{Output, Run},
    tools::Failed,
    work::Work,
};

/// A run, as far as it has come.
pub(crate) struct Trial {
    pub(crate) run: Arc<Run>,
    pub(crate) outcome: Option<Outcome<Output>>,
    pub(crate) effects: Option<Arc<Effects>>,

    pub(crate) is_pending: bool,
}

/// What becomes of the cells. It holds patient data.
pub(crate) struct Effects {
    /// For each recoded column by id, a value before and after, if any of its first records leaves.
    pub(crate) outputs: BTreeMap<String, Option<[String; 2]>>,
    /// For each column of a table whose rows the list limits, a value that leaves. The sheet's own
    /// examples may be those of other items.
    pub(crate) samples: BTreeMap<String, String>,
    pub(crate) traits: BTreeMap<String, traits::TraitEffect>,
}

impl Trial {
    /// Waits no longer than `timeout`, so that a page still answers within a second.
    pub(crate) async fn so_far(
        run: Arc<Run>,
        sheet: Option<&Arc<Sheet>>,
        timeout: Duration,
    ) -> Self {
        let began = Instant::now();
        let outcome = run.job.outcome(timeout).await;
        let (Some(Ok(output)), Some(sheet)) = (outcome.clone(), sheet.cloned()) else {
            return Self { run, is_pending: outcome.is_none(), outcome, effects: None };
        };
        let draft = Arc::clone(&run.draft);
        let measuring = run.effects.get_or_start(|| {
            Job::start(spawn(move |_| {
                Ok(Effects::new(&output.observed, &Offer::new(&sheet, &draft)))
            }))
        });
        let effects = measuring.outcome(timeout.saturating_sub(began.elapsed())).await;
        Self { run, outcome, is_pending: effects.is_none(), effects: effects.and_then(Result::ok) }
    }

    pub(crate) fn output(&self) -> Option<&Output> {
        self.outcome.as_ref()?.as_deref().ok()
    }

    pub(crate) fn figures(&self) -> Option<&Figures> {
        self.output().map(|output| &output.figures)
    }

    pub(crate) fn failure(&self) -> Option<&Failed> {
        self.outcome.as_ref()?.as_ref().err()
    }

    pub(crate) fn progress(&self, look: &Look, work: &Work) -> Html {
        html! { @if self.is_pending { (parts::pending(look, work, &self.run.job)) } }
    }
}

impl Effects {
    fn new(observed: &Observed, offer: &Offer<'_>) -> Self {
        let (mut outputs, mut samples) = (BTreeMap::new(), BTreeMap::new());
        for (line, model) in offer.sheet.tables.iter().zip(offer.sheet.models()) {
            let is_limited = !offer.listed_items(model).is_empty();
            for name in model.columns.iter().map(|column| &column.name) {
                let Some(column) = observed.column(&model.file, name) else { continue };
                let id = line.id(name);
                if let Some(sample) = column.sample().filter(|_| is_limited) {
                    samples.insert(id.clone(), sample.to_owned());
                }
                let example = offer.sheet.entry(&id).and_then(|entry| entry.examples.first());
                if let Some(example) = example.filter(|_| column.is_recoded()) {
                    let pair = column.example(&example.input);
                    outputs.insert(id, pair.map(|pair| pair.map(str::to_owned)));
                }
            }
        }
        Effects { outputs, samples, traits: traits::measure(observed, offer) }
    }
}
