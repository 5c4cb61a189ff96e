//! Sends de-identified studies with C-STORE.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{Cursor, Read, Seek, SeekFrom};
use std::path::Path;

use dicom_dictionary_std::tags;
use medveil_dicom::exchange::{Instance, to_implicit};
use medveil_errors::phrase;

use crate::association::Association;
use crate::command::{C_STORE, Elements, SUCCESS, is_warning};
use crate::contexts::Context;
use crate::error::DimseError;
use crate::find::Pacs;
use crate::store::digest;

/// A study whose images all declare that the patient's identity is removed.
#[derive(Default)]
pub struct OutgoingStudy<'a> {
    /// Its Study Instance UID.
    pub uid: String,
    /// The identical copies that are left out.
    pub duplicates: u64,
    files: Vec<(&'a Path, Instance)>,
}

impl<'a> OutgoingStudy<'a> {
    /// Checks files and groups them by study.
    ///
    /// # Errors
    /// An image that is not de-identified, lacks a UID, or shares its UID with a different image.
    pub fn group(paths: impl IntoIterator<Item = &'a Path>) -> Result<Vec<Self>, DimseError> {
        let refuse = |reason| Err(DimseError::NotSendable(reason));
        let (mut studies, mut seen) = (BTreeMap::<String, Self>::new(), BTreeMap::new());
        for path in paths {
            let instance = Instance::read(path)?;
            if !instance.is_deidentified {
                return refuse(phrase!(
                    "Patient Identity Removed (0012,0062) of an image is not `YES`",
                    "某幅图像的“患者身份已移除”(0012,0062) 不是 `YES`",
                ));
            }
            if instance.class.is_empty() || instance.uid.is_empty() || instance.study.is_empty() {
                return refuse(phrase!(
                    "an image lacks its SOP class, instance or study UID (its path then has a `0` \
                     for the UID); repair or remove it in the input, and release again",
                    "某幅图像缺少 SOP 类、实例或检查的 UID（其路径中以 `0` 代替 UID）；\
                     请在输入中修复或移除该图像后重新发布",
                ));
            }
            let study = studies.entry(instance.study.clone()).or_default();
            match seen.insert(instance.uid.clone(), path) {
                None => study.files.push((path, instance)),
                Some(other) if digest(other)? == digest(path)? => study.duplicates += 1,
                Some(_) => {
                    return refuse(phrase!(
                        "different images share a SOP Instance UID, so the receiver would lose \
                         one; `deid` lists them",
                        "不同的图像使用了同一 SOP 实例 UID，接收方会丢失其中一幅；\
                         `deid` 会列出这些图像",
                    ));
                }
            }
        }
        Ok(studies.into_iter().map(|(uid, study)| Self { uid, ..study }).collect())
    }

    /// The number of distinct images.
    pub fn images(&self) -> usize {
        self.files.len()
    }
}

/// The result of sending a study.
#[derive(Debug, Default)]
#[must_use]
pub struct Sent {
    /// The images that the receiver confirmed.
    pub images: usize,
    /// Those of them that it stored with a warning, for example after changing attributes.
    pub warnings: u64,
    /// Why the others were not sent.
    pub error: Option<DimseError>,
}

impl Pacs<'_> {
    /// Sends a study, unless the receiver refuses one of its SOP classes or compressed transfer
    /// syntaxes. An uncompressed image is converted to the default syntax if its own is refused.
    /// After a broken association, it resumes at the first unconfirmed image.
    pub fn send(&self, study: &OutgoingStudy<'_>) -> Sent {
        let mut sent = Sent::default();
        sent.error = self.retry(|| self.send_files(&study.files[sent.images..], &mut sent)).err();
        sent
    }

    fn send_files(&self, files: &[(&Path, Instance)], sent: &mut Sent) -> Result<(), DimseError> {
        let own = |instance: &Instance| Context {
            class: instance.class.clone(),
            syntax: instance.syntax.clone(),
        };
        let default =
            |instance: &Instance| instance.is_native.then(|| Context::service(&instance.class));
        let instances = || files.iter().map(|(_, instance)| instance);
        // The files' own syntaxes come first, since an association has room for only so many.
        let preferred: BTreeSet<_> = instances().map(own).collect();
        let fallbacks: BTreeSet<_> = instances().filter_map(default).collect();
        let proposed = preferred.iter().chain(fallbacks.difference(&preferred));
        let proposed: Vec<_> = proposed.cloned().collect();
        let mut association = Association::request(self.address, &proposed, &[], self.cancelled)?;
        let choose = |instance: &Instance| match association.id(&own(instance)) {
            Some(id) => Ok((id, false)),
            None => default(instance)
                .and_then(|context| Some((association.id(&context)?, true)))
                .ok_or_else(|| own(instance).refusal()),
        };
        let chosen = instances().map(choose).collect::<Result<Vec<_>, _>>()?;
        for ((path, instance), (id, is_converted)) in files.iter().zip(chosen) {
            let data: Box<dyn Read> = if is_converted {
                Box::new(Cursor::new(to_implicit(&std::fs::read(path)?)?))
            } else {
                let mut file = File::open(path)?;
                file.seek(SeekFrom::Start(instance.offset))?;
                Box::new(file)
            };
            let request = Elements::request(C_STORE, &instance.class);
            association
                .send_command(id, request.uid(tags::AFFECTED_SOP_INSTANCE_UID, &instance.uid))?;
            association.send_data(id, data)?;
            match association.command()?.status(C_STORE)? {
                SUCCESS => {}
                status if is_warning(status) => sent.warnings += 1,
                status => return Err(DimseError::Status(status)),
            }
            sent.images += 1;
        }
        association.release();
        Ok(())
    }
}
