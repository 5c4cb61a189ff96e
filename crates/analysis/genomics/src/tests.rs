//! VCF files as people have them, and the figures of their counts.

use std::io::Write as _;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};

use flate2::{Compression, write::GzEncoder};
use medveil_table::{Hints, Job};
use medveil_words::Language;

use crate::*;

fn file(folder: &Path, name: &str, bytes: impl AsRef<[u8]>) -> PathBuf {
    std::fs::write(folder.join(name), bytes).unwrap();
    folder.join(name)
}

/// A VCF of five cases, five controls and one sample without a status. A record is written as
/// `CHROM POS REF ALT FILTER` and the first genotypes; all others are `0/0`.
fn vcf(records: &[&str]) -> String {
    let samples: String = (0..11).map(|at| format!("\tS{at}")).collect();
    let mut text = format!(
        "##fileformat=VCFv4.2\n#CHROM\tPOS\tID\tREF\tALT\tQUAL\tFILTER\tINFO\tFORMAT{samples}\n"
    );
    for record in records {
        let mut it: Vec<&str> = record.split(' ').collect();
        it.resize(5 + 11, "0/0:31");
        let fixed = [it[0], it[1], ".", it[2], it[3], "50", it[4], ".", "GT:DP"];
        text += &([&fixed[..], &it[5..]].concat().join("\t") + "\n");
    }
    text
}

fn counted(
    list: &str,
    vcf: impl AsRef<[u8]>,
    absent: Absent,
) -> Result<Vec<Option<[u32; 4]>>, (u64, Fault)> {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    let status = |at: usize| ["Case.", "对照", "NA"][at / 5];
    let rows: String = (0..11).map(|at| format!("{},S{at}\n", status(at))).collect();
    let job = Job {
        threads: NonZeroUsize::MIN,
        memory: 64 << 20,
        max_record: 1 << 20,
        hints: Hints::default(),
        cancelled: &Default::default(),
        progress: &|_| (),
    };
    let table = file(folder, "status.csv", format!("Status,Sample ID\n{rows}"));
    let phenotypes = Phenotypes::read(&table, &Labels::default(), &job).unwrap();
    let variants = Variants::read(&file(folder, "list.txt", list));
    let counts =
        variants.and_then(|it| count(&[file(folder, "a.vcf", vcf)], &it, &phenotypes, absent));
    counts.map(|counts| counts.alleles).map_err(|error| match error {
        GenomicsError::File { line, fault, .. } => (line, fault),
        GenomicsError::Data(error) => panic!("{error}"),
    })
}

fn gzip(text: &str) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
    encoder.write_all(text.as_bytes()).unwrap();
    encoder.finish().unwrap()
}

#[test]
fn every_spelling_of_a_site_and_a_call_is_counted_as_it_is_meant() {
    let list = "#CHROM POS ID REF ALT\n1 100 rs1 A G,T\n1 200 . CA C\n2 5 . A C\nX 7 . G A\n\
                3 9 . T C\n3 20 . T C\n4 1 . A C\n";
    let text = vcf(&[
        "chr1 100 A T,G PASS 1/2 2|2 ./. ./1 . 0/1 0/0 0/0 0/0 0/0 2/2",
        "chr1 200 CAA CAAA,CA . 0/2 1/2",
        "chr2 5 c a PASS 0/1 1/1",
        "23 7 G A PASS 1 0 |1|0",
        "chr3 9 T . PASS ./.",
        "chr3 20 T C LowQual 1/1",
        "chr4 1 A G PASS 1/1",
        "chr4 1 A C PASS 0/1",
    ]);
    let expected = Ok(vec![
        Some([3, 1, 0, 10]),
        Some([1, 3, 1, 9]),
        Some([2, 8, 0, 10]),
        Some([7, 3, 10, 0]),
        Some([2, 6, 0, 10]),
        Some([0, 8, 0, 10]),
        None,
        Some([1, 9, 0, 10]),
    ]);
    let (first, rest) = text.split_at(200);
    let windows = format!("\u{feff}{}\r\n", text.replace('\n', "\r\n"));
    for bytes in
        [text.clone().into_bytes(), windows.into(), [gzip(first), gzip(rest), gzip("")].concat()]
    {
        assert_eq!(counted(list, bytes, Absent::Refused), expected);
    }
}

#[test]
fn lists_and_cohorts_are_read_as_spreadsheets_and_other_systems_save_them() {
    let text = vcf(&["1 1000 A C,G pass 0/1 2/2"]);
    let wide: Vec<u8> =
        format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    for (list, cohort) in [
        ("CHROM,POS,ID,REF,ALT\n1,\"1,000\",,A,\"C,G\",x\n,,,,\n", text.clone().into_bytes()),
        ("sep=;\n1;1000.0;rs1;A;C,G\n\x1a", wide),
        ("\"#CHROM\"\r1\t1000\t\tA\t\"C,G\"\r", text.replace('\n', "\r").into_bytes()),
    ] {
        let expected = vec![Some([1, 9, 0, 10]), Some([2, 8, 0, 10])];
        assert_eq!(counted(list, cohort, Absent::Refused), Ok(expected), "{list}");
    }
}

#[test]
fn alleles_are_not_exchanged_beside_a_third() {
    let of = |record| counted("1 1 . A C\n1 1 . C A", vcf(&[record]), Absent::Missing).unwrap()[1];
    assert_eq!(of("1 1 A C PASS 0/1"), Some([9, 1, 10, 0]));
    assert_eq!(of("1 1 A C,G PASS 0/1 0/2"), None);
}

#[test]
fn a_carrier_of_an_exchanged_variant_does_not_change_the_alleles_of_others() {
    let counts = |records| counted("1 1 . A C\n1 5 . G A", vcf(records), Absent::Reference);
    let records = ["1 1 A C PASS", "1 5 A G PASS 0/1"];
    assert_eq!(counts(&records).unwrap(), counts(&records[..1]).unwrap());
}

#[test]
fn for_noise_the_record_of_one_carrier_moves_no_other_allele_and_causes_no_refusal() {
    let folder = tempfile::tempdir().unwrap();
    let variants = Variants::read(&file(folder.path(), "list.txt", "1 5 . G A")).unwrap();
    let sample = |at| medveil_deid_core::cell::identity(&format!("S{at}")).into_owned();
    let status: Phenotypes = (0..10).map(|at| (sample(at), at < 5)).collect();
    for (record, carried) in [
        ("2 1 A C PASS", 0),
        ("1 5 A G PASS 0/1", 0),
        ("1 5 G A LowQual 0/1", 0),
        ("1 5 G A PASS 0/1", 1),
        ("1 5 G A PASS 1/1 ./. ./. ./. 0 0 0", 2),
    ] {
        let files = [file(folder.path(), "a.vcf", vcf(&[record]))];
        for absent in [Absent::Reference, Absent::Missing] {
            let counts = count_at_least(0, &files, &variants, &status, absent).unwrap();
            assert_eq!(counts.alleles, [Some([carried, 10 - carried, 0, 10])], "{record}");
        }
    }
}

#[test]
fn an_absent_variant_means_what_the_hospital_says() {
    let of =
        |absent| counted("1 1 . A C\n1 2 . A C", vcf(&["1 1 A C PASS"]), absent).map(|it| it[1]);
    assert_eq!(of(Absent::Refused), Err((0, Fault::Absent(1))));
    assert_eq!((of(Absent::Reference), of(Absent::Missing)), (Ok(Some([0, 10, 0, 10])), Ok(None)));
}

#[test]
fn each_fault_is_named_with_its_line() {
    let good = vcf(&["1 1 A C PASS"]);
    let of = |list: &str, vcf: &[u8]| counted(list, vcf, Absent::Reference).unwrap_err();
    for (text, expected) in [
        (vcf(&["1 1 A C PASS 0/0 0/2"]), (3, Fault::Genotype(11))),
        (vcf(&["1 1 A C PASS 0/0/1"]), (3, Fault::Genotype(10))),
        (vcf(&["1 x A C PASS"]), (3, Fault::Site)),
        (vcf(&["1 1 A C q10"]), (0, Fault::NoCalls)),
        (vcf(&["1 1 G T PASS"]), (0, Fault::Absent(1))),
        (good[..good.len() - 20].to_owned(), (3, Fault::Fields)),
        (good.replace("S10", "S0"), (2, Fault::Sample)),
        (good.replace("S4", "other"), (2, Fault::Few(4, 5, 5))),
        (good.replace("#CHROM", "##"), (3, Fault::NoHeader)),
        (String::new(), (0, Fault::NoHeader)),
        ("BCF\x02\x02".to_owned(), (1, Fault::NoText)),
    ] {
        assert_eq!(of("1 1 . A C", text.as_bytes()), expected);
    }
    let packed = gzip(&good);
    assert!(matches!(of("1 1 . A C", &packed[..packed.len() - 12]).1, Fault::Read(_)));
    let many: String = (0..=MAX_VARIANTS).map(|at| format!("1 {at} . A C\n")).collect();
    for (list, expected) in [
        ("1 1 . A C\nchr1 1 . AT CT", (2, Fault::Twice)),
        ("#REF! 1 . A C", (1, Fault::Site)),
        ("=1 1 . A C", (1, Fault::Site)),
        ("1 1 . A <DEL>", (1, Fault::Site)),
        ("", (0, Fault::Variants)),
        (&many, (4097, Fault::Variants)),
    ] {
        assert_eq!(of(list, good.as_bytes()), expected);
    }
}

/// The figures are those of SciPy 1.17.1: `chi2_contingency(correction=False)` and
/// `contingency.odds_ratio(kind="sample")`.
#[test]
fn figures_are_those_of_scipy() {
    let references: [([u64; 4], [f64; 5]); 4] = [
        (
            [60, 140, 40, 160],
            [
                5.333333333333333,
                0.020921335337794035,
                1.7142857142857142,
                1.0823077211417995,
                2.715286468716834,
            ],
        ),
        (
            [1, 19, 3, 17],
            [
                1.1111111111111112,
                0.29184054514378543,
                0.2982456140350877,
                0.028277129425058986,
                3.1456674740236985,
            ],
        ),
        (
            [2500, 7500, 1500, 8500],
            [
                312.5,
                6.231942781979887e-70,
                1.8888888888888888,
                1.7591719816283669,
                2.028170793889802,
            ],
        ),
        ([10, 30, 20, 60], [0.0, 1.0, 1.0, 0.41622781326372676, 2.4025304608041376]),
    ];
    for (alleles, expected) in references {
        let it = Association::of(alleles);
        let [lower, upper] = it.interval.unwrap();
        let found = [it.chi_square.unwrap(), it.p.unwrap(), it.odds_ratio.unwrap(), lower, upper];
        for (found, expected) in found.into_iter().zip(expected) {
            assert!((found - expected).abs() <= 1e-11 * expected, "{found} for {expected}");
        }
    }
    let (same, rare) = (Association::of([0, 10, 0, 10]), Association::of([3, 7, 0, 10]));
    assert_eq!((same.chi_square, same.p, rare.odds_ratio, rare.interval), (None, None, None, None));
    assert!(rare.p.is_some());
}

#[test]
fn the_report_has_every_variant_and_no_markup_of_others() {
    let folder = tempfile::tempdir().unwrap();
    let list = file(folder.path(), "list", "1 1 rs1 A C\n1 2 <b> A C\n1 3 . A C\n");
    let counts = Counts {
        cases: 0,
        controls: 0,
        absent: 0,
        samples: Default::default(),
        alleles: vec![Some([60, 140, 40, 160]), None, Some([0, 4, 0, 4])],
    };
    let sums = counts.by_place().into_iter().map(|(place, it)| (place, (it.into(), 3))).collect();
    let variants = Row::all(&Variants::read(&list).unwrap(), &sums);
    let report = Report { study: "<i>".into(), height: 9, contributors: Vec::new(), variants };
    let table = report.to_csv();
    let lines: Vec<&str> = table.lines().collect();
    assert!(lines[1].starts_with("1,1,rs1,A,C,3,60,140,40,160,5.3333"), "{}", lines[1]);
    assert_eq!(lines[2..], ["1,2,,A,C,0,,,,,,,,,", "1,3,,A,C,3,0,4,0,4,,,,,"]);
    let page = report.to_html(Language::Zh);
    assert!(page.contains("tested: 1 of 3. Below Bonferroni") && !page.contains("<i>"));
}

#[test]
fn a_bgzip_file_that_is_cut_after_a_whole_block_is_refused() {
    let block = flate2::GzBuilder::new().extra(*b"BC\x02\0\0\0");
    let mut block = block.write(Vec::new(), Compression::fast());
    block.write_all(vcf(&["1 5 A C PASS 1/1"]).as_bytes()).unwrap();
    let block = block.finish().unwrap();
    let read = |bytes: &[u8]| counted("1 5 . A C\n", bytes, Absent::Reference);
    assert_eq!(read(&[&block, lines::BGZF_END].concat()), Ok(vec![Some([2, 8, 0, 10])]));
    assert!(matches!(read(&block), Err((0, Fault::Read(text))) if text.contains("truncated")));
}

#[test]
fn a_genotype_that_failed_its_filter_is_no_call() {
    let text = vcf(&["1 5 A C PASS 1/1:9:q10 0/1:9:PASS 0/1:9:."]).replace("GT:DP", "GT:DP:FT");
    assert_eq!(counted("1 5 . A C\n", text, Absent::Refused), Ok(vec![Some([2, 6, 0, 10])]));
}

#[test]
fn files_of_one_chromosome_must_have_the_same_samples() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    let batch = |name| (0..10).map(move |at| (format!("{name}{at}"), at < 5));
    let phenotypes: Phenotypes = batch("100").chain(batch("200")).collect();
    let variants = Variants::read(&file(folder, "list.txt", "1 5 . A C\n2 5 . A C\n")).unwrap();
    let first = file(folder, "a.vcf", vcf(&["1 5 A C ."]).replace("\tS", "\t100"));
    let beside = |record| {
        let second = file(folder, "b.vcf", vcf(&[record]).replace("\tS", "\t200"));
        count(&[first.clone(), second], &variants, &phenotypes, Absent::Missing)
    };
    assert!(beside("1 5 A C .").unwrap_err().to_string().contains("other samples"));
    assert_eq!(beside("2 5 A C .").unwrap().absent, 0);
}
