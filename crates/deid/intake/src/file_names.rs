//! Replaces file and folder names that could identify a person.
//!
//! A table is usually named after its subject, so its name stays unless it looks like a person, a
//! date or a number. A note, message or Bundle is often named after its patient, so its name stays
//! only if it consists of generic words. The new name is a pseudonym under the study's key: it is
//! the same in each release, and does not depend on the other files.
//!
//! Names that Windows cannot store change on every system, so that a release is the same on all.

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::sync::LazyLock;

use medveil_deid_core::detect::{Strength, hidden_identifier, is_header_word};
use medveil_deid_core::kind::Kind;
use medveil_deid_core::plan::{Match, Plan, Rule};
use medveil_deid_core::study::{Prf, Study};
use medveil_fhir::model::Model;
use medveil_identifiers::name::{self, is_eastern, is_given_name, is_western_name};
use medveil_notes::{COMMON_WORDS, Cleaner, Scope};
use medveil_platform::paths;
use medveil_schema::{PSEUDONYM_LETTERS, Schema, before_pseudonym, split_extension, table_name};
use medveil_words::Words;

use crate::dictionary_entries::{is_named_after_patient, reads_file_name};
use crate::format::Format;
use crate::formats::documents;
use crate::source::data_files::ends_in;
use crate::source::{Source, Sources, bare, holds_data};
use crate::source_error::SourceError;

/// Renames the sources, except those whose names `is_fixed` accepts.
pub fn rename(
    sources: &mut Sources,
    plan: &Plan,
    study: &Study,
    is_fixed: &dyn Fn(&str) -> bool,
) -> Result<(), SourceError> {
    let key = study.prf(&["file-names"]);
    let is_open = |source: &Source| source.origin.is_none() && !is_fixed(&source.name);
    let documents = sources.files.iter().filter(|source| is_document(source));
    let document_folders: BTreeSet<String> =
        documents.flat_map(|source| source.name.rsplit('/').skip(1)).map(str::to_owned).collect();
    for source in sources.files.iter_mut().filter(|source| is_open(source)) {
        let mut parts: Vec<String> = source.name.split('/').map(str::to_owned).collect();
        let Some((file, folders)) = parts.split_last_mut() else { continue };
        for folder in folders {
            if could_identify(folder, document_folders.contains(folder)) {
                *folder = pseudonym(folder, "folder", &key);
            }
        }
        let has_extension = holds_data(file)
            || source.container.is_some() && ends_in(bare(file).as_ref(), documents::EXTENSIONS);
        let known = bare(file).rsplit_once('.').filter(|_| has_extension);
        let stem = known.map_or(bare(file), |(stem, _)| stem);
        if could_identify(stem, is_document(source)) && !is_in_plan(file, plan)
            || is_variable(source, &pseudonym(stem, "file", &key), study)
        {
            let added = known.is_none().then(|| documents::extension(source));
            let added = added.map(|extension| format!(".{extension}")).unwrap_or_default();
            *file = format!("{}{added}{}", pseudonym(stem, "file", &key), &file[stem.len()..]);
        }
        if !is_in_plan(file, plan) {
            parts.iter_mut().for_each(|part| *part = paths::portable_name(part));
        }
        source.rename(parts.join("/"));
    }
    sources.sort()
}

/// Whether a node registers a file under another name. Releases and audits keep a dataset's names,
/// so messages and resources get theirs beforehand. Tables keep those that the dictionary knows,
/// and images get new ones in each release.
pub fn is_renamed_on_nodes(name: &str, format: Format) -> bool {
    let (path, _) = split_extension(name);
    format.table().is_none()
        && !format.is_folder()
        && path.split('/').any(|part| is_telling(part, format))
}

/// The name under which a node registers such a file. `study` is that of the dataset.
pub fn name_on_nodes(name: &str, format: Format, study: &Study) -> String {
    let key = study.prf(&["file-names"]);
    let (path, extension) = split_extension(name);
    let mut parts = Vec::from_iter(path.split('/').map(str::to_owned));
    let last = parts.len() - 1;
    for (at, part) in parts.iter_mut().enumerate().filter(|(_, part)| is_telling(part, format)) {
        *part = pseudonym(part, if at == last { "file" } else { "folder" }, &key);
    }
    parts.join("/") + extension
}

fn is_telling(part: &str, format: Format) -> bool {
    before_pseudonym(part).is_none() && could_identify(part, holds_documents(format))
}

/// Whether the path of one patient's table has that patient's `number`, or names a person.
pub fn is_named_after(name: &str, number: &str) -> bool {
    let (path, _) = split_extension(name);
    let own = tokens(number);
    path.split('/').any(|part| {
        let tokens = tokens(part);
        let words = tokens.iter().copied().filter(|token| !is_number(token) && !is_generic(token));
        !own.is_empty() && tokens.windows(own.len()).any(|run| run == own)
            || hidden_identifier(part).is_some()
            || resembles_person(&Vec::from_iter(words))
    })
}

/// Adds a note for the steward on the input of each renamed file.
pub fn note_origins(sources: &[Source], notes: &mut [(String, Vec<Words>)]) {
    let renamed = sources.iter().filter(|source| source.origin.is_some());
    let paths: BTreeMap<_, _> = renamed.map(|source| (&source.name, &source.path)).collect();
    for (name, notes) in notes {
        if let Some(path) = paths.get(name) {
            let path = paths::with_slashes(path).escape_debug().to_string();
            notes.push(Words { en: format!("made of {path}"), zh: format!("来自 {path}") });
        }
    }
}

/// A declared schema, which knows tables by their names in the input, for the renamed sources.
pub fn rename_in_schema<'a>(
    declared: &Schema,
    sources: impl Iterator<Item = &'a Source>,
) -> Schema {
    let mut tables = declared.tables().to_vec();
    for source in sources {
        let Some(origin) = &source.origin else { continue };
        let (old, new) = (format!("{}.", table_name(origin)), table_name(&source.name));
        for table in &mut tables {
            if table.file == *origin {
                table.file.clone_from(&source.name);
            }
            // Keys are named after their tables, and appear in the receipt.
            let keys =
                table.columns.iter_mut().flat_map(|column| [&mut column.key, &mut column.space]);
            for key in keys.flatten().filter(|key| key.starts_with(&old)) {
                key.replace_range(..old.len() - 1, new);
            }
        }
    }
    Schema::new(tables)
}

/// Whether the dictionary makes a variable of a table's name. A receipt has only the new names.
fn is_variable(source: &Source, pseudonym: &str, study: &Study) -> bool {
    source.format.table().is_some()
        && study.extract().is_some_and(|given| match given.is_final() {
            true => given
                .schema()
                .tables()
                .iter()
                .any(|it| table_name(&it.file) == pseudonym && reads_file_name(it)),
            false => is_named_after_patient(given.schema(), &source.name),
        })
}

/// Whether a rule names the table, as in `table.column`. It would not match another name, and the
/// receipt quotes it anyway.
pub(super) fn is_in_plan(file: &str, plan: &Plan) -> bool {
    let prefix = format!("{}.", table_name(file));
    let names_table =
        |rule: &Rule| matches!(&rule.matcher, Match::Column(name) if name.starts_with(&prefix));
    plan.rules.iter().any(names_table)
}

fn is_document(source: &Source) -> bool {
    holds_documents(source.format)
}

fn holds_documents(format: Format) -> bool {
    matches!(format, Format::Text | Format::Hl7 | Format::FhirJson)
}

/// The generic words of a name, followed by its keyed letters.
fn pseudonym(name: &str, otherwise: &str, key: &Prf) -> String {
    let words = tokens(name).into_iter().filter(|word| word.len() > 2 && is_generic(word));
    let words = words.take(4).collect::<Vec<_>>().join("_");
    format!("{}-{}", if words.is_empty() { otherwise } else { &words }, keyed_letters(name, key))
}

/// 64 bits of a keyed hash, as consonants, so that they resemble neither a number nor a name.
pub(super) fn keyed_letters(name: &str, key: &Prf) -> String {
    let letter = |byte: &u8| char::from(PSEUDONYM_LETTERS[usize::from(byte & 15)]);
    key.tag(&[name.as_bytes()])[..16].iter().map(letter).collect()
}

/// Those of a name's tokens that say what a table holds, and are hardly part of a person's name.
pub(super) fn telling_words<'a>(tokens: &[&'a str]) -> Vec<&'a str> {
    let others = tokens.iter().copied().filter(|token| !is_number(token) && !is_generic(token));
    let names_person = resembles_person(&Vec::from_iter(others));
    let is_harmless = |word: &str| {
        if !word.is_ascii() {
            return without_generic(word) != word;
        }
        let is_abbreviation =
            word.bytes().all(|byte| byte.is_ascii_uppercase() && !b"AEIOUY".contains(&byte));
        word.len() > 3 && (is_abbreviation || !is_rare(word) && !is_western_name(word))
    };

    // A counter stays with its word, unless it may be the number of a person.
    let mut counts = false;
    let mut telling = tokens.to_vec();
    telling.retain(|token| {
        if is_number(token) {
            return std::mem::take(&mut counts);
        }
        let stays = is_generic(token) || !names_person && is_harmless(token);
        counts = stays && !is_listed(PERSONS, token);
        stays
    });
    telling
}

pub fn could_identify(name: &str, is_document: bool) -> bool {
    let tokens = tokens(name);
    let words: Vec<&str> =
        tokens.iter().copied().filter(|token| !is_number(token) && !is_generic(token)).collect();
    let names_person = || {
        if is_document {
            words.len() > 1 || words.iter().any(|word| word.len() > 1)
        } else {
            resembles_person(&words)
        }
    };
    name.contains(['=', '@'])
        || hidden_identifier(name).is_some()
        || has_identifying_number(name, &tokens)
        || names_person()
}

/// Whether a name consists only of generic words, so that it is safe even on one patient's file.
pub fn is_generic_name(name: &str) -> bool {
    tokens(name).into_iter().all(is_generic)
}

/// Whether a name has a number other than a year, a version or a counter of parts.
fn has_identifying_number(name: &str, tokens: &[&str]) -> bool {
    let numbers = tokens.iter().filter(|token| is_number(token)).count();
    let has_month = tokens.iter().any(|token| is_listed(MONTHS, token));
    let is_date = numbers > 1 && tokens.iter().any(|token| is_year(token));
    let identifies = |(at, number): (usize, &&str)| {
        let before = at.checked_sub(1).map_or("", |at| tokens[at]);
        // Bulk FHIR exports count as in `Patient.000.ndjson` or `1.Patient.ndjson`.
        let counts_parts = is_listed("part chunk batch", before) && number.len() <= 5
            || number.len() <= 3
                && name.split('.').any(|part| Model::r4().find_resource(part).is_some());
        let is_short = number.len() <= 2 && name.split('.').next() != Some(*number);
        !counts_parts && (is_listed(PERSONS, before) || !is_short && !is_year(number))
    };
    numbers > 2
        || is_date
        || numbers > 0 && has_month
        || tokens.iter().enumerate().filter(|(_, token)| is_number(token)).any(identifies)
}

fn resembles_person(words: &[&str]) -> bool {
    let is_person = |text: &str| name::whole(text) >= Some(Strength::Pattern);
    let is_proper = |word: &str| {
        word.starts_with(char::is_uppercase) && word.ends_with(char::is_lowercase) && is_rare(word)
    };
    let is_name = |word: &&str| {
        if !word.chars().any(is_eastern) {
            return is_rare(word) && is_western_name(word);
        }
        let rest = without_generic(word);
        let found = || Cleaner::of(Scope::Value).find(word, &[]);
        rest.split(' ').any(|part| is_rare(part) && is_person(part))
            || found().iter().any(|found| found.kind == Kind::PersonName)
    };
    let is_full_name = |pair: &[&str]| {
        pair.iter().all(|word| is_proper(word))
            || pair.iter().all(|word| is_western_name(word))
                && pair.iter().any(|word| is_given_name(word))
            || pair.iter().any(|word| is_rare(word)) && is_person(&pair.join(" "))
    };
    words.iter().any(is_name) || words.windows(2).any(is_full_name)
}

/// Splits a name into runs of digits, of ideographs and of other letters, and at `camelCase`.
pub(super) fn tokens(name: &str) -> Vec<&str> {
    let class = |c: char| (c.is_numeric(), is_eastern(c));
    let mut tokens = Vec::new();
    for word in name.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty()) {
        let mut start = 0;
        if !is_generic(word) {
            for (before, (at, next)) in word.chars().zip(word.char_indices().skip(1)) {
                if class(before) != class(next) || before.is_lowercase() && next.is_uppercase() {
                    tokens.push(&word[start..at]);
                    start = at;
                }
            }
        }
        tokens.push(&word[start..]);
    }
    tokens
}

pub(super) fn is_number(token: &str) -> bool {
    token.starts_with(char::is_numeric)
}

pub(super) fn is_year(token: &str) -> bool {
    token.len() == 4 && ("1990"..="2099").contains(&token)
}

/// Whether a word says what a file holds, and is nobody's name.
fn is_generic(word: &str) -> bool {
    if !word.is_ascii() {
        return without_generic(word).trim().is_empty();
    }
    is_listed(GENERIC, word)
        || word.strip_suffix(['s', 'S']).is_some_and(|word| is_listed(GENERIC, word))
        || Model::r4().find_resource(word).is_some()
}

fn without_generic(word: &str) -> String {
    GENERIC_ZH.split(' ').fold(word.to_owned(), |rest, generic| rest.replace(generic, " "))
}

/// Whether a word is neither an abbreviation nor in everyday use.
fn is_rare(word: &str) -> bool {
    static COMMON: LazyLock<HashSet<&str>> =
        LazyLock::new(|| COMMON_WORDS.iter().flat_map(|list| list.split_whitespace()).collect());
    word.len() > 3 && !COMMON.contains(word.to_lowercase().as_str()) && !is_header_word(word)
}

pub(super) fn is_listed(list: &str, word: &str) -> bool {
    list.split(' ').any(|listed| listed.eq_ignore_ascii_case(word))
}

/// Words after which even a short number may be that of a person.
const PERSONS: &str = "p pt pat pid patient person participant s sub subj subject case id mrn 患者 \
    病人 病例";

pub(super) const MONTHS: &str = "jan feb apr may jun jul aug sep sept oct nov dec january \
    february march april june july august september october november december 月";

const GENERIC: &str = "ack admission adt allergies allergy archive batch bulk bundle care case \
    claim clinic clinical code cohort concept condition consult cost csv dat data death \
    demographic device dft diagnoses diagnosis dicom dictionary discharge document drug emergency \
    encounter era event example export exposure extract feed fhir file history hl7 icu image \
    imaging immunization in inpatient input json lab letter location mdm measurement medication \
    message msg ndjson note nursing observation occurrence oml omop operative order orm oru out \
    outpatient parquet part pathology patient period person prescription procedure progress \
    provider r4 radiology raw readme record referral report resource result sample site siu \
    specimen stdin studies study subject summaries summary supplies surgery table test text \
    transaction v2 visit vital vxu";

const GENERIC_ZH: &str = "病案 首页 病历 病程 病理 病人 患者 住院 门诊 急诊 入院 出院 小结 \
    检验 检查 化验 诊断 手术 医嘱 处方 用药 费用 结算 明细 随访 护理 影像 就诊 数据 信息 消息 结果 \
    记录 报告 导出 表";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ordinary_table_names_stay() {
        let names = "PERSON DRUG_ERA claims_transactions PAT_ENC_2 ORDER_PROC_4 MAR_ADMIN_INFO dm \
            suppae basy visits_2024 icd10 Patient.000 AllergyIntolerance part-00017 Sheet1 lung \
            d_labitems vitalPeriodic Framingham 病案首页 高血压随访 白蛋白 住院2024 omop5.4";
        let renamed: Vec<_> = names.split(' ').filter(|name| could_identify(name, false)).collect();
        assert_eq!(renamed, [""; 0]);
    }

    #[test]
    fn tables_named_after_people_dates_or_numbers_are_renamed() {
        let names = "labs_7730215 Okonkwo_Adaeze JOHN_SMITH maryJohnson 张伟 王秀英检验结果 P07 17 \
            visits_2024-03-11 11March 17.dat age=93 subject_12 Zhang_Wei";
        let kept: Vec<_> = names.split(' ').filter(|name| !could_identify(name, false)).collect();
        assert_eq!(kept, [""; 0]);
    }

    #[test]
    fn a_declared_schema_follows_a_renamed_table() {
        let schema = |table: &str| {
            let column = format!("{{ name = 'id', key = '{table}.id' }}");
            let text =
                format!("version = 1\n[[table]]\nfile = '{table}.csv'\ncolumns = [{column}]");
            Schema::from_toml(&text).unwrap()
        };
        let mut source = Source::new("old.csv".into(), "old.csv".into(), Format::Csv, 0);
        source.rename("new.csv".into());
        let renamed = rename_in_schema(&schema("old"), [&source].into_iter());
        assert_eq!(renamed.tables(), schema("new").tables());
    }

    #[test]
    fn documents_keep_only_generic_names() {
        for name in ["discharge_summary", "ADT_A01", "messages", "出院小结", "note-2"] {
            assert!(!could_identify(name, true), "{name}");
        }
        for name in ["okonkwo", "brown", "J.K", "note_zhangwei", "欧阳出院小结"] {
            assert!(could_identify(name, true), "{name}");
        }
    }
}
