//! What the sheet and the panel show of a trial run. They read the files that it has written, which
//! are those of the release.

mod estimate;
mod pairs;
mod traits;

use std::{
    collections::BTreeMap,
    ops::ControlFlow,
    path::PathBuf,
    sync::{Arc, atomic::AtomicBool},
    time::{Duration, Instant},
};

use maud::{Html, html};
use medveil_run::{Discovery, Source, sheet::Sheet};
use medveil_schema::Table;
use medveil_table::Hints;
use medveil_web::Look;

pub(crate) use self::{estimate::Estimate, traits::InputValues};
use crate::{
    backend::library::{job, spawn},
    draft::Draft,
    figures::Figures,
    job::{Job, Outcome},
    needs::Offer,
    parts,
    run::{Output, Run},
    scan::Scan,
    tools::Failed,
    work::Work,
};

/// A run, as far as it has come.
pub(crate) struct Trial {
    pub(crate) run: Arc<Run>,
    pub(crate) outcome: Option<Outcome<Output>>,
    pub(crate) effects: Option<Arc<Effects>>,
    /// What stands in for the results while they are pending.
    pub(crate) estimate: Option<Arc<Estimate>>,
    pub(crate) is_pending: bool,
}

/// What the written files show. It holds patient data.
pub(crate) struct Effects {
    /// For each recoded column by id, what became of its first example, if its row can be told.
    pub(crate) outputs: BTreeMap<String, Option<String>>,
    /// For each column of a table whose rows the list limits, a value that leaves.
    pub(crate) samples: BTreeMap<String, String>,
    pub(crate) traits: BTreeMap<String, traits::TraitEffect>,
}

/// The input and the output of a finished run.
struct Files {
    scan: Arc<Scan>,
    draft: Arc<Draft>,
    output: Arc<Output>,
    release: PathBuf,
}

/// A table, to be read by the columns of its model.
struct Rows<'a> {
    source: Source,
    hints: Hints,
    model: &'a Table,
}

impl Trial {
    /// Waits no longer than `timeout`, so that a page still answers within a second.
    pub(crate) async fn so_far(
        run: Arc<Run>,
        scan: &Arc<Scan>,
        sheet: Option<&Arc<Sheet>>,
        timeout: Duration,
    ) -> Self {
        let began = Instant::now();
        let outcome = run.job.outcome(timeout).await;
        let (Some(Ok(output)), Some(sheet)) = (outcome.clone(), sheet.cloned()) else {
            return Self {
                run,
                is_pending: outcome.is_none(),
                outcome,
                effects: None,
                estimate: None,
            };
        };
        let (scan, draft) = (Arc::clone(scan), Arc::clone(&run.draft));
        let files = Files { scan, draft, output, release: run.path("release") };
        let reading = run
            .effects
            .get_or_start(|| Job::start(spawn(move |cancelled| files.effects(&sheet, cancelled))));
        let effects = reading.outcome(timeout.saturating_sub(began.elapsed())).await;
        Self {
            run,
            outcome,
            is_pending: effects.is_none(),
            effects: effects.and_then(Result::ok),
            estimate: None,
        }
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

impl Files {
    fn effects(&self, sheet: &Sheet, cancelled: &AtomicBool) -> Result<Effects, Failed> {
        let offer = Offer::new(sheet, &self.draft);
        Ok(Effects {
            outputs: pairs::find(self, sheet, cancelled)?,
            samples: pairs::samples(self, &offer, cancelled)?,
            traits: traits::measure(self, &offer, cancelled)?,
        })
    }

    fn released<'a>(&self, model: &'a Table) -> Option<Rows<'a>> {
        let file = self.output.figures.file(&model.file)?;
        let found = Discovery::new(&[self.release.join(&file.path)]).ok()?;
        let source = found.ignore_skipped("a released file is one table").into_iter().next()?;
        let header = Some(!file.format.contains("no header"));
        Some(Rows { source, hints: Hints { clean: true, header, ..Hints::default() }, model })
    }
}

impl<'a> Rows<'a> {
    fn input(scan: &Scan, draft: &Draft, file: &str, model: &'a Table) -> Option<Self> {
        let at = scan.tables.iter().position(|table| table.path == file)?;
        Some(Rows {
            source: scan.sources.get(at)?.clone(),
            hints: draft.reading.hints().ok()?,
            model,
        })
    }

    /// A column that the file lacks has empty cells.
    fn each(
        &self,
        cancelled: &AtomicBool,
        mut visit: impl FnMut(&[&str]) + Send,
    ) -> Result<(), Failed> {
        let mut positions: Option<Vec<Option<usize>>> = None;
        let (job, model) = (job(self.hints, cancelled), self.model);
        medveil_run::read_variables(&self.source, Some(model), &job, &mut |cells| {
            if let Some(positions) = &positions {
                let ordered = positions.iter().map(|at| cells.get((*at)?).copied());
                visit(&Vec::from_iter(ordered.map(Option::unwrap_or_default)));
            } else {
                let found: BTreeMap<&str, usize> = cells.into_iter().zip(0..).collect();
                let columns = model.columns.iter();
                positions = Some(columns.map(|it| found.get(it.name.as_str()).copied()).collect());
            }
            ControlFlow::Continue(())
        })
        .map_err(Failed::coded)
    }

    /// The position of the column that leads to the patient.
    fn link(&self) -> Option<usize> {
        self.model.position(&self.model.link()?.name)
    }
}
