//! File names that a run has replaced, as `visits_001` by `visits-kqcbtmfhdsnvgprj`.

/// The letters of the pseudonym in a file name.
pub const PSEUDONYM_LETTERS: &[u8; 16] = b"bcdfghjkmnpqrstv";

/// The generic words of a replaced name, which monthly files share. Any other name stays whole.
pub fn without_pseudonym(name: &str) -> &str {
    before_pseudonym(name).filter(|words| *words != "file").unwrap_or(name)
}

/// The generic words of a name that ends in a pseudonym; `None` for any other name.
pub fn before_pseudonym(name: &str) -> Option<&str> {
    let (words, tag) = name.rsplit_once('-')?;
    (tag.len() == 16 && tag.bytes().all(|byte| PSEUDONYM_LETTERS.contains(&byte))).then_some(words)
}
