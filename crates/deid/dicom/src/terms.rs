//! Imaging terms that a reader of sentences takes for names and dates: `MR Brain`, `MIP 10/5`.

/// A language model listed these from general knowledge.
const TERMS: &str = "abd abdomen angio angiogram angiography ankle aorta arm arthrogram ax axial \
    bladder blade body bone bowel brain bravo breast cardiac carotid cervical chest cine contrast \
    cor cord coronal cube diffusion dixon dose elbow enterography extremity face fat femur fiesta \
    finger flair flash foot forearm hand haste head heart hip iac kidney knee lava left leg lesion \
    liver lower lt lumbar lung max mean min neck orbit orbits pancreas pelvis perfusion pituitary \
    prostate protocol rectum renal right rt sacrum sag sagittal scout shoulder sinus skull space \
    spectroscopy spine star stir stroke swan thigh thoracic thorax upper venogram vibe water whole \
    wrist";

/// The text without abbreviations that their neighbours explain: `MR Brain`, `MS Lesion`, `10 Min`,
/// `Min 3 Views`, `Abdomen Ltd`.
pub(crate) fn without_abbreviations(text: &str) -> String {
    let mut words: Vec<&str> = text.split(' ').collect();
    for at in 1..words.len() {
        let next = words[at].split(|c: char| !c.is_alphabetic()).next().unwrap_or_default();
        if matches!(words[at - 1], "MR" | "MS") && is_listed(TERMS, next) {
            words[at - 1] = "";
        }
        let is_near =
            |offset, list| words.get(at + offset).is_some_and(|word: &&str| is_listed(list, word));
        let is_quantity = words[at - 1].parse::<u8>().is_ok()
            || is_near(1, "ip")
            || is_near(2, "view views vw vws");
        if is_near(0, "min") && is_quantity || is_near(0, "ltd") && is_listed(TERMS, words[at - 1])
        {
            words[at] = "";
        }
    }
    words.join(" ")
}

/// Whether a piece of a text is several terms, or the thickness and spacing of a reformat.
pub(crate) fn explain(text: &str, piece: &str) -> bool {
    let is_pair = piece.len() <= 5 && piece.split('/').all(|part| part.parse::<u8>().is_ok());
    piece.contains(' ') && piece.split(' ').all(|word| is_listed(TERMS, word))
        || is_pair
            && piece.contains('/')
            && text.split(' ').any(|word| is_listed("mip minip mpr mm ax cor sag", word))
}

/// Whether a piece is a list of settings, without a number long enough for an identifier:
/// `58PF_noPAT_ES0p59_BW2222`.
pub(crate) fn are_settings(piece: &str) -> bool {
    piece.split('_').filter(|part| part.contains(char::is_alphabetic)).count() >= 4
        && piece.split(|c: char| !c.is_ascii_digit()).all(|digits| digits.len() <= 4)
}

fn is_listed(list: &str, word: &str) -> bool {
    list.split(' ').any(|listed| listed.eq_ignore_ascii_case(word))
}
