//! The public paths of version 0.2.0 in the two facades. If one is lost, this file fails to
//! compile.

#![expect(unused_imports, reason = "resolving the paths is the check")]

const _: () = {
    use medveil_deid::{cell, code, kind, metric, model, risk, search, utility};
};
const _: () = {
    use medveil_deid::action::{
        Action, AgeDay, CLASSES, Cell, Change, Decryptor, Document, Effect, METHODS, Merged,
        Method, Output, Parameter, ParameterError, Pseudonyms, REVERSIBLE_MARK, Reads, Refusal,
        Restorer, Secret, Shape, Site, Tagged, Takes, Transform, method, to_json,
    };
};
const _: () = {
    use medveil_deid::assess::{
        Assessment, Assessor, AtRisk, Attack, BENCHMARKS, Benchmark, Breach, Bucket, Census,
        Classes, ColumnSpec, ColumnUtility, Correlation, Diverse, Earlier, EarlierRelease,
        Estimate, Evaluation, Followed, Found, InPopulation, Join, Joined, Known, Level, Numeric,
        Part, Risk, Spec, Treatment, Utility, Views, Whose, check, convention, evaluate,
        required_class,
    };
};
const _: () = {
    use medveil_deid::codes::{Append, CODES_HEADER, CodeTable, CodesError};
};
const _: () = {
    use medveil_deid::decisions::{Decided, Decisions, TextPlace};
};
const _: () = {
    use medveil_deid::detect::{
        ColumnFinding, Evidence, Fact, Language, Options, Readings, SHORTEST_HIDDEN, Span,
        Statistics, Strength, TableScanner, Thoroughness, are_digits, detect_value, draft_plan,
        find_spans, header_kind, hidden_identifier, holds_values, is_header_word, is_known_word,
        labelled_identifier, may_hide, names_record, names_values, tells_day,
    };
};
const _: () = {
    use medveil_deid::detect::recall::{Recall, recall};
};
const _: () = {
    use medveil_deid::fhirpath::{Form, Node, Operator, SyntaxError, SyntaxFault, parse};
};
const _: () = {
    use medveil_deid::hierarchy::{
        BuildError, Hierarchy, HierarchyError, HierarchySpec, METHODS, Method, ROOT, Reason, draft,
        draft_at,
    };
};
const _: () = {
    use medveil_deid::hierarchy::age::Age;
};
const _: () = {
    use medveil_deid::hierarchy::dates::{DateOrder, Dates, Period};
};
const _: () = {
    use medveil_deid::hierarchy::division::{Area, Division};
};
const _: () = {
    use medveil_deid::hierarchy::file::{
        FileError, FileTrouble, MAX_BYTES, file_name, read, read_directory, read_file, write,
    };
};
const _: () = {
    use medveil_deid::hierarchy::flat::Flat;
};
const _: () = {
    use medveil_deid::hierarchy::from_file::FromFile;
};
const _: () = {
    use medveil_deid::hierarchy::icd10::{Class, Icd10};
};
const _: () = {
    use medveil_deid::hierarchy::intervals::Intervals;
};
const _: () = {
    use medveil_deid::hierarchy::ordering::Ordering;
};
const _: () = {
    use medveil_deid::hierarchy::prefix::Prefix;
};
const _: () = {
    use medveil_deid::known_list::{KnownList, KnownListError};
};
const _: () = {
    use medveil_deid::linked_codes::{KnownBy, LinkedCode, LinkedPatients};
};
const _: () = {
    use medveil_deid::merkle::{
        Builder, Checkpoints, Hash, LEAF, MAX_CHECKPOINTS, Tree, head_of_path, leaf, leaves, node,
        records,
    };
};
const _: () = {
    use medveil_deid::pipeline::{Width, run};
};
const _: () = {
    use medveil_deid::plan::{
        BurnedIn, Case, Circumstance, Clean, DateOrder, Head, Images, Invalid, Knows, Linked,
        Match, Notes, PathPart, Plan, PlanError, Privacy, RecordOrder, ReleaseModel, Retain, Rule,
        Strength, Unmatched,
    };
};
const _: () = {
    use medveil_deid::plan::builtin::{Builtin, all, find, list, of_digest};
};
const _: () = {
    use medveil_deid::plan::microsoft::{ImportError, Imported, import};
};
const _: () = {
    use medveil_deid::plan::schema::{reference_markdown, schema, schema_text};
};
const _: () = {
    use medveil_deid::receipt::{
        Contradiction, Draft, ENGINE, FORMAT, FileReceipt, RULES, Receipt, ReceiptError,
        RuleReceipt, files_root, repeats,
    };
};
const _: () = {
    use medveil_deid::reidentify::{Syntax, restore};
};
const _: () = {
    use medveil_deid::report::{
        FORMAT, FileReport, Generalised, IDENTIFIERS_REMOVED, IdleRule, Item, Loss, PlanSummary,
        Report, Roots, RuleCounts, SearchReport, Verdict, Warning, Words, counted,
    };
};
const _: () = {
    use medveil_deid::report::html::{document, name, say};
};
const _: () = {
    use medveil_deid::study::{
        FIRST_DAY, KEY_HEADER, KeyError, Keyed, MasterKey, NoiseKey, Prf, RecentPrf, Record, Study,
        Suite, day_of_run, site, tags,
    };
};
const _: () = {
    use medveil_deid::table::{
        Alike, Answers, Around, Attributes, Beside, Binding, BoundColumn, Cluster, Column, Counted,
        Counts, Csv, Dialect, Distinct, Encoding, Fate, FileKeys, Filter, Generalisation, Grain,
        Hidden, Hints, IN_PARTS, Job, Lender, Loan, Look, Order, Outgoing, Parquet, ParquetRecords,
        Partition, PatientColumns, Persons, Place, Protection, Recoded, Repeated, Roles, Round,
        Scratch, Side, Sought, Spread, SubjectColumn, Survey, TableError, TableFormat,
        TableOutcome, Terms, Test, Tie, Trouble, Wanted, Written, assess_csv, assess_parquet,
        clean_csv, columns_csv, columns_parquet, count_csv, count_in_csv, count_in_parquet,
        count_parquet, deidentify_csv, deidentify_parquet, distinct_csv, distinct_parquet,
        fingerprint_in, hash_csv, hash_parquet, hash_parts, kinds_csv, kinds_parquet,
        parquet_record, patients_csv, patients_of_parts, patients_parquet, recode_csv,
        recode_parquet, scan_csv, scan_parquet, search_csv, search_parquet, subject_of, text_of,
        write_records,
    };
};
const _: () = {
    use medveil_deid::table::csv::{Block, Blocks, RawBlock, write_field};
};
const _: () = {
    use medveil_clinical::{dicom, hl7};
};
const _: () = {
    use medveil_clinical::dataset::{
        Anonymization, Assessed, Check, DatasetError, Figures, FilePrint, Fingerprint, Format,
        Hidden, Released, Request, Rerun, Scanned, Settled, Source, SourceError, Sources, Stage,
        StageError, Table, TableColumns, UnpackError, Verification, assess, columns, count,
        count_at, count_by, deidentify, deidentify_and_deliver, discover, discover_plain,
        distinct_values, file_keys, fingerprint, is_data, is_named_as_image, measure,
        notes_on_format, notes_on_hidden, open_text, scan, select, stand_in, stand_in_spread,
        take_away, verify,
    };
};
const _: () = {
    use medveil_clinical::dataset::formats::{
        Extent, Facts, Format, Layout, MAX_RECORD, Placed, RecordAccess, RecordFault, RecordIndex,
        Structure,
    };
};
const _: () = {
    use medveil_clinical::dataset::formats::images::{MAX_IMAGE, link, shown};
};
const _: () = {
    use medveil_clinical::fhir::{
        FhirExecutor, FhirFileError, FhirOutcome, FhirPlanError, FhirPlanFault, RecordError,
        RecordFault, RecordOutcome, Scratch, Tally, deidentify, deidentify_to, hash_file,
        hash_file_under, scan_file,
    };
};
const _: () = {
    use medveil_clinical::fhir::automaton::{
        ACTOR, Automaton, Edge, Form, NO_EDGE, Policy, Program, Role, RuleEffect, RuleId, Scope,
        StateId, Target, Verdict,
    };
};
const _: () = {
    use medveil_clinical::fhir::demographics::{looks_into, observe, spec};
};
const _: () = {
    use medveil_clinical::fhir::model::{Category, Element, Model, Type, TypeId};
};
const _: () = {
    use medveil_clinical::fhir::path::{
        Comparison, Criteria, Literal, Path, PathError, PathFault, Step,
    };
};
const _: () = {
    use medveil_clinical::fhir::reference::Reference;
};
const _: () = {
    use medveil_clinical::fhir::scan::{
        Fault, FaultKind, MAX_DEPTH, Skimmer, Token, expect, fault, key, next, number, pass, plain,
        scalar, space, string,
    };
};
const _: () = {
    use medveil_clinical::fhir::security::Labels;
};
const _: () = {
    use medveil_clinical::fhir::splice::{ByKind, Prepared, Refused, Splicer, Workspace};
};
const _: () = {
    use medveil_clinical::fhir::walk::{
        ABSENT, Area, Entry, Fate, NONE, Resource, Subject, Tape, Walker, What,
    };
};
const _: () = {
    use medveil_clinical::key_file::{KeyFileError, read, read_to_draw, read_to_repeat};
};
