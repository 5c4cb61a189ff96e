//! DOCX, RTF and HTML.

use std::io::{Cursor, Write};

use medveil_documents::{Container, DocumentError, embedded_text};

use super::read;

fn docx(parts: &[(&str, &str)]) -> Vec<u8> {
    let mut zip = zip::ZipWriter::new(Cursor::new(Vec::new()));
    for (name, xml) in parts {
        zip.start_file(format!("word/{name}.xml"), zip::write::SimpleFileOptions::default())
            .unwrap();
        write!(zip, "<part>{xml}</part>").unwrap();
    }
    zip.finish().unwrap().into_inner()
}

#[test]
fn docx_gives_its_visible_text_with_labels_beside_their_values() {
    let body = "<p><r><t>Bra</t></r><del><r><t>old</t></r></del><r><t>nd 10</t></r>\
        <r><rPr><vertAlign val='superscript'/></rPr><t>9</t></r>\
        <r><rPr><vanish/></rPr><t>hidden</t></r></p>\
        <tr><tc><p><r><t>MRN</t></r></p></tc><tc><p/></tc><tc><p><r><t>17</t></r></p></tc></tr>";
    let file = docx(&[("document", body), ("comments", "<t>no</t>"), ("header1", "<t>Top</t>")]);
    assert_eq!(read("a.docx", &file).unwrap(), "Top\nBrand 10^9\nMRN\t\t17\n");
    assert_eq!(read("a.docx", &file[..200]), Err(DocumentError::Damaged("DOCX")));
}

#[test]
fn encrypted_and_oversized_docx_are_refused() {
    let name = "EncryptedPackage".bytes().flat_map(|byte| [byte, 0]);
    let locked: Vec<u8> = b"\xd0\xcf\x11\xe0".iter().copied().chain(name).collect();
    assert_eq!(read("a.docx", locked), Err(DocumentError::Encrypted));
    let large = docx(&[("document", &" ".repeat(medveil_documents::MAX_SIZE))]);
    assert_eq!(read("a.docx", large), Err(DocumentError::TooLarge));
}

#[test]
fn rtf_is_decoded_by_the_code_page_of_each_font() {
    for (body, text) in [
        (r"\ansicpg936 \'d5\'c5\'ce{\b\'b0}", "张伟"),
        (r"{\fonttbl{\f0\fcharset0 A;}{\f1\fcharset134 B;}}\'e9{\f1\'d5\'c5}\'e9", "é张é"),
        (r"\uc2\u24352\'d5\'c5\uc1\u-27068?", "张附"),
        (r"{\*\generator x}{\v no}{\pict\bin2 }}}a\cell 张\row 10{\super 12}", "a\t张\n10^12"),
    ] {
        assert_eq!(read("a.txt", format!("{{\\rtf1{body}}}")).unwrap().trim_end(), text);
    }
}

#[test]
fn written_rtf_keeps_text_as_text() {
    let text = "38 °C\t{\\field 1}\n附𠮷9";
    assert_eq!(read("a.rtf", medveil_documents::rtf_document(text)).unwrap().trim_end(), text);
}

#[test]
fn unbalanced_and_deep_rtf_is_refused() {
    for file in [r"{\rtf1 a", r"{\rtf1 a}\'d5\'c5}", r"{\rtf1\bin99 }"] {
        assert_eq!(read("a.rtf", file), Err(DocumentError::Damaged("RTF")));
    }
    assert!(matches!(read("a", r"{\rtf1".repeat(200)), Err(DocumentError::TooMany(..))));
}

#[test]
fn html_gives_its_visible_text_in_its_declared_encoding() {
    let page = b"<meta charset=gbk><title>no</title><script>a<b</script><!-- no --><p title=no>\
        \xd5\xc5&#20255; M&uuml;l<b>ler</b><table><tr><td><p>MRN</p><td>17</table>";
    assert_eq!(read("a.htm", page).unwrap(), "张伟 Müller\nMRN\t17\n");
}

#[test]
fn values_are_reduced_to_text_only_if_their_markup_hides_letters() {
    assert_eq!(embedded_text(r"Note: {\rtf1 M\'fcller}"), Some(Ok("Note: Müller".into())));
    assert_eq!(embedded_text("<p>M&uuml;ller</p>"), Some(Ok("Müller".into())));
    assert_eq!(embedded_text(r"['\u5f20\u0022']"), Some(Ok(r"['张\u0022']".into())));
    for value in ["<p>a &lt; b</p>", "<div xmlns='http://www.w3.org/1999/xhtml'>&#252;</div>"] {
        assert_eq!(embedded_text(value), None);
    }
}

#[test]
fn symbols_struck_words_and_raised_digits_keep_their_meaning() {
    let styles = "<style styleId='Greek'><rPr><rFonts ascii='Symbol'/></rPr></style>\
        <style styleId='Unit'><basedOn val='Greek'/></style>";
    let body = "<p><r><t>25 </t></r><r><rPr><rStyle val='Unit'/></rPr><t>m</t></r><r><t>g, </t></r>\
        <r><rPr><strike/></rPr><t>not </t></r><r><t>taken </t><sym font='Wingdings' char='F0FE'/>\
        <t> 7.4</t></r><r><rPr><vertAlign val='superscript'/></rPr><t>12</t></r></p>";
    let rtf = r#"{\rtf1{\fonttbl{\f0 Arial;}{\f1\fcharset2{\*\panose 05}Wingdings;}}25 {\field
{\*\fldinst SYMBOL 109 \\f "Symbol"}{\fldrslt}}g, {\strike not }taken {\f1\'fe} 7.4{\super 12}}"#;
    let html = "<title/><style>.old{text-decoration:line-through}</style>25 <font face=Symbol>m\
        </font>g, <b class=old>not </b>taken <i style='font-family:Wingdings'>þ</i> 7.4<sup>12";
    let word = docx(&[("document", body), ("styles", styles)]);
    for (container, file) in [
        (Container::Docx, &word[..]),
        (Container::Rtf, rtf.as_bytes()),
        (Container::Html, html.as_bytes()),
    ] {
        let read = container.extract(file, &|_| None).unwrap();
        assert_eq!((&*read.text, read.omitted), ("25 μg, taken ☑ 7.4^12\n", 1), "{container:?}");
    }
}

#[test]
fn unknown_symbols_and_unclosed_elements_are_counted() {
    for page in ["a <font face='Wingdings 3'>p</font>", "a <script> b"] {
        assert_eq!(Container::Html.extract(page.as_bytes(), &|_| None).unwrap().omitted, 1);
    }
}
