//! `--codes`, `--belongs-to` and `--preview`: what the rows of a table mean to a doctor.

use medveil_clinical_record::tables::{PatientPreview, set_codes, set_parent};
use medveil_errors::{Message, message};
use medveil_run::sheet::SamplePatients;
use medveil_schema::Schema;
use serde_json::json;

use super::flags::pairs;
use super::{Review, inspect};
use crate::console::{printable, wrap};
use crate::failure::Failure;

/// The dictionary with the codes and parents of the command line.
pub(super) fn apply(review: &Review<'_>) -> Result<Schema, Message> {
    let mut dictionary = review.dictionary.clone();
    for (id, text) in pairs(&review.args.codes, &review.sheet)? {
        let codes = text.split([',', '，']).filter(|_| text != "none");
        let codes = codes.map(|pair| pair.rsplit_once([':', '：']).unwrap_or((pair, "")));
        dictionary = set_codes(&dictionary, id, &Vec::from_iter(codes))?;
    }
    for (id, parent) in pairs(&review.args.belongs_to, &review.sheet)? {
        dictionary = set_parent(&dictionary, id, Some(parent).filter(|it| *it != "nothing"))?;
    }
    Ok(dictionary)
}

/// Prints the entries of the patient with this number, or of any if it is empty.
pub(super) fn preview(review: &Review<'_>, number: &str) -> Result<(), Failure> {
    let Review { args, console, dictionary, .. } = review;
    let number = Some(number).filter(|number| !number.is_empty());
    let sample = inspect(args, dictionary, console, |request, job| {
        SamplePatients::read(request, job, number)
    })?;
    let Some(patient) = sample.fullest(None) else {
        return Err(Failure::invalid(message!(
            "schema.no_patient",
            "--preview: no table has rows of such a patient",
            "--preview：各表中均没有该患者的记录"
        )));
    };
    let page = PatientPreview::new(&sample.tables(dictionary, patient));
    let (number, language) = (&sample.patients[patient], console.language());
    if args.json {
        return console.json(&json!({ "patient": number, "sections": page.sections }));
    }

    console.print(format_args!("{} {}", console.text("Patient", "患者"), printable(number)))?;
    for section in &page.sections {
        console.print(format_args!("\n{}", section.title.in_language(language)))?;
        for line in &section.lines {
            console.print(wrap(&format!("  {}", printable(line.in_language(language))), 6))?;
        }
    }
    Ok(())
}
