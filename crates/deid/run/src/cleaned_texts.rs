//! What remains to say of the cleaned texts: their share in the risk, and those to look at.

use std::io::{self, Read};
use std::path::Path;

use medveil_deid_core::assess::person;
use medveil_deid_core::cell::identity;
use medveil_deid_core::csv::encoding::note_text;
use medveil_deid_core::extract::Extract;
use medveil_deid_core::kind::Kind;
use medveil_deid_core::plan::Knowledge;
use medveil_deid_core::text_issues::TextIssue;
use medveil_errors::io_error;
use medveil_intake::discovery::open_content;
use medveil_intake::error::DatasetError;
use medveil_intake::format::Format;
use medveil_intake::formats::cda;
use medveil_intake::packing::Packing;
use medveil_intake::request::Request;
use medveil_intake::source::Source;
use medveil_report::Warning;
use medveil_risk::{Column, Grain, Layout, Linker, Record, Role};
use medveil_schema::ValueType;
use medveil_scratch::Content;
use medveil_words::{Text, words};

/// Lets the measure read the notes that were released as files, as it reads a column of notes.
pub(crate) fn measure(
    linker: &mut Linker,
    request: &Request<'_>,
    sources: &[Source],
    folder: &Path,
) -> Result<(), DatasetError> {
    if !request.plan.recodes_locally()
        || Knowledge::assumed_by(request.plan) != Knowledge::Demographics
    {
        return Ok(());
    }
    let layout = Layout { columns: vec![NOTES], grain: Grain::Patient, is_linked: true };
    let notes = sources.iter().filter(|it| it.format == Format::Text && !cda::is_cda(it));
    for (number, source) in (0..).zip(notes) {
        let Some(found) = source.patient.as_ref().filter(|it| !it.is_excluded) else { continue };
        let patient = person(&identity(request.study.patient(&found.number)));
        if linker.guide().leaves_out(&layout, patient) {
            continue;
        }
        let text = released_text(source, folder)
            .map_err(|error| DatasetError::File { file: source.name.clone(), error })?;
        linker.add_block(&layout, &mut |reader| {
            reader.add(Record {
                patient: Some(patient),
                visit: None,
                number,
                is_released: !text.is_empty(),
                cell: &|_| [text.as_str(); 2],
                answers: &[],
                relatives: &[],
            });
        });
    }
    linker.end_table("notes");
    Ok(())
}

fn released_text(source: &Source, folder: &Path) -> io::Result<String> {
    let (path, mut bytes) = (folder.join(&source.name), Vec::new());
    let mut file = match source.packing {
        Packing::Plain => Content::open(path)?,
        _ => open_content(&path).map_err(io_error)?,
    };
    file.read_to_end(&mut bytes)?;
    Ok(note_text(&bytes, None).unwrap_or_else(|_| String::from_utf8_lossy(&bytes).into()))
}

/// One warning for each issue that texts had.
pub(crate) fn warnings(extract: &Extract) -> Vec<Warning> {
    let warning = |(issue, count, (file, record)): (TextIssue, u64, (&str, u64))| {
        let Text { en, zh } = match issue {
            TextIssue::UnknownPatient => Text::new(
                "of an unknown patient, cleaned without a patient record",
                "所属患者不明，清理时未能参照患者信息",
            ),
            TextIssue::OtherPatient => Text::new(
                "that cites another patient, whose number was replaced",
                "提及其他患者，其编号已替换",
            ),
            TextIssue::RelativesAge => {
                Text::new("that states a relative's age, which was replaced", "含亲属年龄，已替换")
            }
            TextIssue::Garbled => Text::new(
                "whose garbled Chinese was removed (export it again in its own character set)",
                "含乱码，所在行已删除（请按原字符集重新导出）",
            ),
        };
        let words = words!(
            "records with a text {en}: {count}; the first is record {record} of {file}",
            "{count} 条记录的文本{zh}；首见于 {file} 的第 {record} 条记录"
        );
        Warning { code: "cleaned-texts", words }
    };
    extract.text_issues().summary().map(warning).collect()
}

const NOTES: Column = Column {
    kind: Some(Kind::FreeText),
    role: Role::FreeText,
    topic: None,
    is_named: false,
    is_shifted: false,
    value_type: ValueType::Text,
    date_order: None,
};
