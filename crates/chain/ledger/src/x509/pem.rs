//! PEM (RFC 7468), the text format of certificates and requests.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

/// The label of a certificate.
pub const CERTIFICATE: &str = "CERTIFICATE";
/// The label of a request for a certificate.
pub const REQUEST: &str = "CERTIFICATE REQUEST";

/// Writes DER as PEM, with lines of 64 characters.
pub fn write(label: &str, der: &[u8]) -> String {
    let text = STANDARD.encode(der);
    let mut pem = format!("-----BEGIN {label}-----\n");
    for start in (0..text.len()).step_by(64) {
        pem += &text[start..text.len().min(start + 64)];
        pem.push('\n');
    }
    pem + &format!("-----END {label}-----\n")
}

/// The DER of the first part with this label; `None` if there is none. The text around it is
/// ignored.
pub fn read(label: &str, text: &str) -> Option<Vec<u8>> {
    let (_, rest) = text.split_once(&format!("-----BEGIN {label}-----"))?;
    let (body, _) = rest.split_once(&format!("-----END {label}-----"))?;
    STANDARD.decode(body.split_ascii_whitespace().collect::<String>()).ok()
}

/// The DER of all parts with this label, in order. Unreadable parts are skipped.
pub fn read_all(label: &str, text: &str) -> Vec<Vec<u8>> {
    let begin = format!("-----BEGIN {label}-----");
    text.match_indices(&begin).filter_map(|(at, _)| read(label, &text[at..])).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_written_reads_back_and_other_labels_do_not() {
        for length in [0, 1, 47, 48, 49, 700] {
            let der: Vec<u8> = (0..length).map(|byte| byte as u8).collect();
            let pem = write(CERTIFICATE, &der);
            assert!(pem.lines().all(|line| line.len() <= 64));
            assert_eq!(
                read(CERTIFICATE, &format!("subject\r\n{}", pem.replace('\n', "\r\n"))),
                Some(der)
            );
            assert_eq!(read(REQUEST, &pem), None);
        }
        assert_eq!(
            read(CERTIFICATE, "-----BEGIN CERTIFICATE-----\n?\n-----END CERTIFICATE-----"),
            None
        );
        assert_eq!(read(CERTIFICATE, "-----BEGIN CERTIFICATE-----\nAA=="), None);
        let chain = write(CERTIFICATE, b"first")
            + &write(REQUEST, b"other")
            + &write(CERTIFICATE, b"second");
        assert_eq!(read_all(CERTIFICATE, &chain), [b"first".to_vec(), b"second".to_vec()]);
    }
}
