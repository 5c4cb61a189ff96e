//! A study: the releases to one recipient.

use std::path::{Path, PathBuf};

use medveil_deid_core::input;
use medveil_errors::{Coded, Language};
use medveil_run::{RawData, Run, RunOptions, key_file};
use medveil_schema::Schema;

use crate::job::job;
use crate::{Error, Exports, Plan, Release, Verdict, verdict};

/// The releases to one recipient. They join each other, and no release of another study.
///
/// Its record lies beside the key, so a later program continues it under the same name and key.
#[derive(Clone)]
pub struct Study {
    name: String,
    key: PathBuf,
    plan: Plan,
    dictionary: Option<PathBuf>,
    needs: Vec<String>,
    exports: Option<Exports>,
    withdrawn: Vec<String>,
    earlier: Vec<PathBuf>,
}

impl Study {
    /// The study of this name under the [key](crate::create_key) in the file `key`.
    pub fn new(name: impl Into<String>, key: impl Into<PathBuf>, plan: Plan) -> Study {
        Study {
            name: name.into(),
            key: key.into(),
            plan,
            dictionary: None,
            needs: Vec::new(),
            exports: None,
            withdrawn: Vec::new(),
            earlier: Vec::new(),
        }
    }

    /// Follows the source dictionary that `medveil review` has written.
    #[must_use]
    pub fn with_dictionary(self, path: impl Into<PathBuf>) -> Study {
        Study { dictionary: Some(path.into()), ..self }
    }

    /// Adds a variable that must stay useful, as `--need` does: `sex`, or `age=5y`.
    #[must_use]
    pub fn with_need(mut self, need: impl Into<String>) -> Study {
        self.needs.push(need.into());
        self
    }

    /// States whether each export has all of the study's patients. The record keeps it.
    #[must_use]
    pub fn with_exports(self, exports: Exports) -> Study {
        Study { exports: Some(exports), ..self }
    }

    /// Adds any number, or the pseudonym, of a patient who has withdrawn. The record keeps it. Each
    /// release leaves the patient out, and the next lists them for [deletion](Release::deletions).
    /// One that names nobody stops the release, until it is corrected or begins with `dismiss:`.
    #[must_use]
    pub fn with_withdrawal(mut self, patient: impl Into<String>) -> Study {
        self.withdrawn.push(patient.into());
        self
    }

    /// Adds the folder of a release that the recipient has, and that the record lacks. Add the
    /// oldest first.
    #[must_use]
    pub fn with_earlier(mut self, release: impl Into<PathBuf>) -> Study {
        self.earlier.push(release.into());
        self
    }

    /// De-identifies files and folders into the new folder `out`, as the study's next delivery.
    ///
    /// # Errors
    /// Nothing is then written, and the study's record is as before.
    pub fn deliver(
        &self,
        inputs: impl IntoIterator<Item = impl Into<PathBuf>>,
        out: impl AsRef<Path>,
    ) -> Result<Release, Error> {
        let options = self.options()?;
        let run = Run::new(self.plan.for_run(&options), options).map_err(Error::invalid)?;

        let inputs: Vec<PathBuf> = inputs.into_iter().map(Into::into).collect();
        let request = run.request(&inputs, Language::En).map_err(Error::invalid)?;
        let approve = &mut |_: &_, _: &mut _| Ok(());
        let outcome =
            medveil_run::deidentify_and_approve(&request, out.as_ref(), false, &job(), approve);
        Ok(Release::new(outcome.map_err(Error::of_run)?, request.study))
    }

    /// Checks all that [`verify`](crate::verify) does, and that the release in `folder` is what its
    /// plan makes of these inputs.
    ///
    /// # Errors
    /// The key, the receipt or an input cannot be read.
    pub fn verify(
        &self,
        folder: impl AsRef<Path>,
        inputs: impl IntoIterator<Item = impl Into<PathBuf>>,
    ) -> Result<Verdict, Error> {
        let inputs: Vec<PathBuf> = inputs.into_iter().map(Into::into).collect();
        let raw = RawData {
            inputs: &inputs,
            key: &key_file::read_to_look_up(&self.key).map_err(Error::invalid)?,
            seed: None,
            folder: self.plan.folder.as_deref(),
        };
        verdict::check(folder.as_ref(), Some(&raw))
    }

    fn options(&self) -> Result<RunOptions, Error> {
        Ok(RunOptions {
            key: Some(self.key.clone()),
            study: Some(self.name.clone()),
            schema: self.dictionary.as_deref().map(read_dictionary).transpose()?,
            need: self.needs.clone(),
            exports: self.exports,
            withdrawn: self.withdrawn.clone(),
            plan_folder: self.plan.folder.clone(),
            earlier: self.earlier.clone(),
            ..RunOptions::default()
        })
    }
}

/// It leaves out the numbers of withdrawn patients.
impl std::fmt::Debug for Study {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Study").field("name", &self.name).finish_non_exhaustive()
    }
}

fn read_dictionary(path: &Path) -> Result<Schema, Error> {
    let text = std::fs::read(path).and_then(|bytes| input::decode(&bytes));
    let text = text.map_err(|error| Error::Invalid(error.located(path.display())))?;
    Schema::from_toml(&text).map_err(|error| Error::Invalid(error.located(path.display())))
}
