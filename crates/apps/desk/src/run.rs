//! One de-identification of all inputs with one revision of the draft.
//!
//! The preview and the release are the same run: creating the release only verifies the output and
//! offers it for download.

use std::{
    collections::BTreeMap,
    fs,
    hash::{DefaultHasher, Hash as _, Hasher as _},
    path::PathBuf,
    sync::{Arc, OnceLock},
};

use medveil_deid_core::{image_review::PendingImage, needs::UnmetNeed};
use medveil_errors::{message, phrase};
use medveil_words::Language;
use zeroize::Zeroizing;

use crate::{
    backend::{self, Deid, Input, SETTINGS, TRIAL_CHOICES, library},
    comparison::Pseudonyms,
    curve::Point,
    draft::Draft,
    figures::{Figures, Totals},
    files::{Item, list},
    images::{IdScope, ImageChoice},
    job::{Job, OnDemand},
    phrases::Removal,
    plan::Plan,
    study::{
        Studies,
        archive::{self, Cover, Papers},
        delivery::Differences,
    },
    tools::Failed,
    trial::Effects,
    withdrawals::Lookup,
    work::{Folder, Work},
};

pub(crate) struct Run {
    pub(crate) revision: usize,
    pub(crate) draft: Arc<Draft>,
    pub(crate) plan: Plan,
    pub(crate) scope: IdScope,
    pub(crate) language: Language,
    /// The totals of the last finished run before this one.
    pub(crate) previous: Option<Totals>,
    pub(crate) job: Arc<Job<Output>>,
    /// The verified files, once the steward has asked for the release.
    pub(crate) release: OnceLock<Job<Vec<Item>>>,
    /// The results of the same plan with other values of k.
    pub(crate) curve: OnDemand<Vec<Point>>,
    pub(crate) pseudonyms: OnDemand<Pseudonyms>,
    pub(crate) effects: OnDemand<Effects>,
    /// The need for which it was refused.
    pub(crate) unmet: Arc<OnceLock<UnmetNeed>>,
    lookup: Arc<OnceLock<Lookup>>,
    folder: Folder,
}

#[derive(Default)]
pub(crate) struct Output {
    pub(crate) figures: Figures,
    pub(crate) removals: Vec<Removal>,
    pub(crate) differences: Option<Differences>,
    /// Empty unless the run was asked to list its pseudonyms.
    pub(crate) crosswalk: Zeroizing<Vec<u8>>,
    /// Covered or withheld images without a decision.
    pub(crate) images: Vec<Arc<PendingImage>>,
    /// The number of further such images.
    pub(crate) omitted_images: u64,
    /// Why it is no release, if every image was withheld.
    pub(crate) all_withheld: Option<medveil_errors::Message>,
}

/// What a run starts from.
#[derive(Clone)]
pub(crate) struct Setup {
    pub(crate) revision: usize,
    pub(crate) draft: Arc<Draft>,
    pub(crate) plan: Plan,
    pub(crate) input: Input,
    pub(crate) stamp: u64,
    pub(crate) language: Language,
    pub(crate) previous: Option<Totals>,
    pub(crate) lists_pseudonyms: bool,
}

impl Run {
    pub(crate) fn start(setup: Setup) -> Result<Self, Failed> {
        let Setup { revision, draft, plan, input, stamp, language, previous, lists_pseudonyms } =
            setup;
        let folder = Folder::new()?;
        let scope = IdScope { key: draft.key.clone(), study: draft.study(), stamp };
        // Uploads have no stamp, but each has a folder of its own.
        let mut occasion = DefaultHasher::new();
        (&input.base, stamp, &draft.withdrawn).hash(&mut occasion);
        let lookup = Arc::default();
        let deid = Deid {
            folder: folder.clone(),
            key: scope.key.clone(),
            study: scope.study.clone(),
            recipient: Some(draft.recipient.clone()).filter(|text| !text.is_empty()),
            purpose: Some(draft.purpose.clone()).filter(|text| !text.is_empty()),
            exports: draft.exports,
            earlier: draft.earlier.clone(),
            lists_pseudonyms,
            language,
            unmet: Arc::default(),
            occasion: occasion.finish(),
            lookup: Arc::clone(&lookup),
        };
        fs::create_dir(deid.path(SETTINGS))?;
        deid.write_setting(Deid::PLAN, &plan.text())?;
        deid.write_setting(Deid::KNOWN, &draft.known_list())?;
        deid.write_setting(Deid::WITHDRAWN, &draft.withdrawn)?;
        if draft.has_dictionary() {
            deid.write_setting(Deid::SCHEMA, &draft.dictionary.to_toml())?;
        }
        let (progress, unmet) = (Arc::clone(&input.progress), Arc::clone(&deid.unmet));
        let task = execute(input, deid, draft.images.clone(), scope.clone());
        let (job, release) = (Arc::new(Job::tracked(progress, task)), OnceLock::new());
        let (curve, pseudonyms) = (OnDemand::new(), OnDemand::new());
        Ok(Self {
            revision,
            draft,
            plan,
            scope,
            language,
            previous,
            job,
            release,
            curve,
            pseudonyms,
            effects: OnDemand::new(),
            unmet,
            lookup,
            folder,
        })
    }

    /// The setup of a trial with the same draft, which never becomes the release.
    pub(crate) fn trial(&self, work: &Work) -> Setup {
        Setup {
            revision: self.revision,
            draft: Arc::clone(&self.draft),
            plan: self.plan.clone(),
            input: work.input(&self.draft.reading),
            stamp: self.scope.stamp,
            language: self.language,
            previous: None,
            lists_pseudonyms: false,
        }
    }

    /// Verifies the finished output and records the delivery, whether or not a page is open.
    /// A draft stops that. So do new withdrawals, unless they have the steward's
    /// [`Lookup::confirmation`].
    pub(crate) fn approve(&self, studies: &Studies, confirmation: &str) {
        let (lookup, confirmation) = (Arc::clone(&self.lookup), confirmation.to_owned());
        let (studies, draft) = (studies.clone(), Arc::clone(&self.draft));
        let (job, folder) = (Arc::clone(&self.job), self.folder.clone());
        let (key, choices) = (folder.aside().join(&self.scope.key), self.path(TRIAL_CHOICES));
        self.release.get_or_init(|| {
            Job::start(async move {
                if job.finished().await?.figures.is_draft() {
                    return Err(Failed::coded(message!(
                        "schema.unconfirmed",
                        "a draft cannot be released; confirm the columns first",
                        "草稿不能发布；请先确认各列"
                    )));
                }
                if let Some(reason) = job.finished().await?.all_withheld.clone() {
                    return Err(Failed::coded(reason));
                }
                lookup.get().ok_or_else(Failed::stopped)?.check(&confirmation)?;
                let written = folder.aside();
                backend::verify(&folder.aside()).await?;
                library::spawn(move |_| {
                    let number = medveil_run::trial_delivery(&key, &choices).map(|it| it.number);
                    let cover = Cover { number, time: archive::now(), draft: false };
                    let archive = studies.archive(&studies.id(&draft.key, &draft.study()));
                    let mut papers = Papers::stage(&archive, &written, &cover)?;
                    papers.push(studies.stage(&draft)?);
                    medveil_run::deliver_trial(&key, &choices, papers).map_err(Failed::coded)?;
                    studies.forget_work(&draft);
                    Ok(())
                })
                .await?;
                Ok(list(&folder.aside().join("release")))
            })
        });
    }

    /// Whom the withdrawals have found; nobody while the run has not searched.
    pub(crate) fn lookup(&self) -> &Lookup {
        self.lookup.get().unwrap_or(Lookup::EMPTY)
    }

    pub(crate) fn is_delivered(&self) -> bool {
        self.release.get().and_then(Job::succeeded) == Some(true)
    }

    pub(crate) fn is_busy(&self) -> bool {
        self.job.peek().is_none() || self.release.get().is_some_and(|job| job.peek().is_none())
    }

    /// A file or folder that the run writes.
    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.folder.aside().join(name)
    }
}

/// Image ids depend on the key and the study. If those changed after a review, the decided images
/// turn up as undecided: they are recognised by name and pixels, and the run is repeated.
async fn execute(
    input: Input,
    deid: Deid,
    mut choices: BTreeMap<String, ImageChoice>,
    scope: IdScope,
) -> Result<Output, Failed> {
    backend::ensure_key(&deid.folder.aside(), &deid.key)?;
    loop {
        let current = choices.values().filter(|choice| choice.scope == scope);
        let lines: Vec<String> = current.map(ImageChoice::line).collect();
        deid.write_setting(Deid::IMAGES, &lines.concat())?;
        let output = backend::deidentify(input.clone(), deid.clone()).await?;
        if lines.len() == choices.len() {
            return library::spawn(move |_| {
                Ok(Output { differences: Differences::read(&deid), ..output })
            })
            .await;
        }
        let mut has_progressed = false;
        for image in &output.images {
            let outdated = choices.get_mut(&image.name).filter(|choice| choice.scope != scope);
            if let Some(choice) = outdated.filter(|choice| choice.shows(image)) {
                (choice.image, choice.scope) = (Arc::clone(image), scope.clone());
                has_progressed = true;
            }
        }
        if !has_progressed {
            return Err(Failed::coded(phrase!(
                "a reviewed image has changed; clear the image decisions in the Review step",
                "已审核的图像发生了变化；请在“审核”一步清除图像审核结果"
            )));
        }
    }
}
