//! Finds the losses that a run would meet, and lets a person accept them.

use std::collections::BTreeMap;

use medveil_deid_core::delivery::DeliveryTerms;
use medveil_deid_core::detect::Options;
use medveil_deid_core::job::Job;
use medveil_errors::{Message, message};
use medveil_intake::error::DatasetError;
use medveil_intake::format::Format;
use medveil_intake::formats::{messages, texts};
use medveil_intake::loss::Loss;
use medveil_intake::losses::search::{in_images, malformed, take_listed};
use medveil_intake::losses::{entry, gaps};
use medveil_intake::request::Request;
use medveil_intake::scanned::scan_checked;
use medveil_intake::source::{Source, Sources, content};
use medveil_intake::temporary::PrivateFolder;
use medveil_platform::paths;
use medveil_schema::AcceptedLoss;

use crate::{pipeline, prepare};

/// Reads all inputs for the losses that a run would meet.
///
/// # Errors
/// The inputs cannot be listed, or a file that is named itself cannot be read.
pub fn find_losses(request: &Request<'_>, job: &Job<'_>) -> Result<Vec<Loss>, DatasetError> {
    let mut sources = prepare::for_run(request, job)?;
    let known =
        request.study.extract().map(|extract| extract.schema().tables()).unwrap_or_default();
    let mut losses = take_listed(&mut sources, known);
    losses.extend(gaps::take(&mut sources)?);
    losses.extend(take_probed(request, &mut sources, job)?);
    Ok(losses)
}

/// Reads each source, and takes out those that a run could not read.
/// Damaged images stay among the others, since a run passes over them.
pub(crate) fn take_probed(
    request: &Request<'_>,
    sources: &mut Sources,
    job: &Job<'_>,
) -> Result<Vec<Loss>, DatasetError> {
    let job = &Job { progress: &|_| (), ..*job };
    let mut losses = Vec::new();
    for source in std::mem::take(&mut sources.files) {
        if source.format == Format::Dicom {
            losses.extend(in_images(source.images(), job)?);
            sources.files.push(source);
        } else if let Some(cause) = probe(request, &source, job)? {
            losses.push(Loss::of_source(&source, cause));
        } else {
            sources.files.push(source);
        }
    }
    Ok(losses)
}

/// The reason why a file of a folder cannot be read, if there is one.
fn probe(
    request: &Request<'_>,
    source: &Source,
    job: &Job<'_>,
) -> Result<Option<Message>, DatasetError> {
    let file = source.path.display().to_string();
    let checked = match source.format {
        Format::Text => texts::check_readable(source, job).map(|()| None),
        Format::Hl7 => {
            let input = content(source)?;
            let letters = messages::letters(&source.job(job));
            medveil_hl7::first_damage(input, letters, job)
                .map_err(|error| DatasetError::Hl7 { file: file.clone(), error })
        }
        // Reading all records shows whether they are whole. Their kinds do not matter here.
        _ if source.format.table().is_some() => source
            .cells(&mut |_| (), &source.job(job))?
            .map(|()| None)
            .map_err(|error| DatasetError::Table { file: file.clone(), error }),
        _ => scan_checked(source, Options::default(), job)
            .map(|(_, damaged)| damaged.into_iter().next().map(|(_, cause)| cause)),
    };
    let cause = match checked {
        Ok(cause) => cause,
        Err(error) => {
            let cause = malformed(&error).map(|(_, cause)| cause.to_message());
            Some(cause.ok_or(error)?)
        }
    };

    // A scan is cheaper than a run, but also rejects records that a plan merely redacts. If the
    // file alone fails for another reason, the scan's finding stands.
    let cause = match cause {
        Some(cause) if source.format != Format::Text => {
            let error = run_alone(request, source, job)?;
            error.map(|error| malformed(&error).map_or(cause, |(_, own)| own.to_message()))
        }
        other => other,
    };
    match cause {
        Some(reason) if !source.in_folder => Err(DatasetError::Unusable { file, reason }),
        cause => Ok(cause),
    }
}

/// The error of a run that has only this file.
fn run_alone(
    request: &Request<'_>,
    source: &Source,
    job: &Job<'_>,
) -> Result<Option<DatasetError>, DatasetError> {
    let folder = PrivateFolder::new().map_err(DatasetError::TemporaryFolder)?;
    let mut alone = Sources { files: vec![source.clone()], ..Sources::default() };
    // One file cannot tell whom the study's withdrawals name.
    let study = &request.study.clone().with_delivery_terms(DeliveryTerms::default());
    let request = Request { earlier: &[], study, ..*request };
    Ok(pipeline::run(&request, &mut alone, None, folder.path(), job).err())
}

/// The entries by which a person accepts the loss of these files, each given by its name in the
/// input or by its path. An entry has no effect while its file can be read.
///
/// # Errors
/// The input has no such file.
pub fn accept_losses(
    request: &Request<'_>,
    files: &[String],
    by: &str,
    job: &Job<'_>,
) -> Result<Vec<AcceptedLoss>, DatasetError> {
    let sources = prepare::for_run(request, job)?;
    let images = sources.files.iter().flat_map(|source| source.images());
    let found;
    let mut sizes: BTreeMap<&str, u64> = (sources.files.iter())
        .filter(|source| source.images().is_empty())
        .map(|source| (source.input_name(), source.size))
        .chain(images.map(|image| (image.name.as_str(), image.size)))
        .chain(sources.unreadable.iter().map(|file| (file.name.as_str(), file.size)))
        .chain(sources.empty.iter().map(|name| (name.as_str(), 0)))
        .collect();

    // A gap is no file, and only a search finds it.
    if !files.iter().all(|file| sizes.contains_key(file.as_str())) {
        found = find_losses(request, job)?;
        sizes.extend(found.iter().map(|loss| (loss.file.as_str(), loss.bytes)));
    }

    let mut entries = Vec::new();
    for given in files {
        let accepted = find_file(&sizes, given).and_then(|(file, bytes)| entry(file, bytes, by));
        let unusable = |reason| DatasetError::Unusable { file: given.clone(), reason };
        entries.push(accepted.map_err(unusable)?);
    }
    Ok(entries)
}

/// The name and size of the file that a person means. A path may have more folders in front.
fn find_file<'a>(sizes: &BTreeMap<&'a str, u64>, given: &str) -> Result<(&'a str, u64), Message> {
    let path = paths::with_slashes(given.as_ref());
    let inner = path.match_indices('/').map(|(at, _)| &path[at + 1..]);
    let found = [&path[..]].into_iter().chain(inner).find_map(|name| sizes.get_key_value(name));
    found.map(|(file, bytes)| (*file, *bytes)).ok_or_else(|| {
        message!(
            "io.not_found",
            "the input has no such file; name it as the error did",
            "输入中没有此文件；请按错误信息中的名称填写"
        )
    })
}
