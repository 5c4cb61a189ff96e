//! US states (USPS Publication 28, appendix B).
//!
//! The Safe Harbor rule of HIPAA allows the state to stay, 45 CFR 164.514(b)(2)(i)(B).

/// The abbreviations and names of the states, the District of Columbia and the territories.
const STATES: [(&str, &str); 56] = [
    ("AL", "Alabama"),
    ("AK", "Alaska"),
    ("AZ", "Arizona"),
    ("AR", "Arkansas"),
    ("CA", "California"),
    ("CO", "Colorado"),
    ("CT", "Connecticut"),
    ("DE", "Delaware"),
    ("DC", "District of Columbia"),
    ("FL", "Florida"),
    ("GA", "Georgia"),
    ("HI", "Hawaii"),
    ("ID", "Idaho"),
    ("IL", "Illinois"),
    ("IN", "Indiana"),
    ("IA", "Iowa"),
    ("KS", "Kansas"),
    ("KY", "Kentucky"),
    ("LA", "Louisiana"),
    ("ME", "Maine"),
    ("MD", "Maryland"),
    ("MA", "Massachusetts"),
    ("MI", "Michigan"),
    ("MN", "Minnesota"),
    ("MS", "Mississippi"),
    ("MO", "Missouri"),
    ("MT", "Montana"),
    ("NE", "Nebraska"),
    ("NV", "Nevada"),
    ("NH", "New Hampshire"),
    ("NJ", "New Jersey"),
    ("NM", "New Mexico"),
    ("NY", "New York"),
    ("NC", "North Carolina"),
    ("ND", "North Dakota"),
    ("OH", "Ohio"),
    ("OK", "Oklahoma"),
    ("OR", "Oregon"),
    ("PA", "Pennsylvania"),
    ("RI", "Rhode Island"),
    ("SC", "South Carolina"),
    ("SD", "South Dakota"),
    ("TN", "Tennessee"),
    ("TX", "Texas"),
    ("UT", "Utah"),
    ("VT", "Vermont"),
    ("VA", "Virginia"),
    ("WA", "Washington"),
    ("WV", "West Virginia"),
    ("WI", "Wisconsin"),
    ("WY", "Wyoming"),
    ("AS", "American Samoa"),
    ("GU", "Guam"),
    ("MP", "Northern Mariana Islands"),
    ("PR", "Puerto Rico"),
    ("VI", "U.S. Virgin Islands"),
];

/// Whether the text is the name or the abbreviation of a state.
pub fn is_state(text: &str) -> bool {
    STATES
        .iter()
        .any(|(short, name)| text.eq_ignore_ascii_case(short) || text.eq_ignore_ascii_case(name))
}

/// Whether the text is an abbreviation in the spelling of the Postal Service.
pub(super) fn is_abbreviation(text: &str) -> bool {
    STATES.iter().any(|(short, _)| *short == text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn states_are_known_by_name_and_abbreviation() {
        for text in ["MA", "ma", "new hampshire", "Puerto Rico", "DC"] {
            assert!(is_state(text), "{text}");
        }
        for text in ["", "M", "XX", "Haverhill", "Haverhill, MA", "01830"] {
            assert!(!is_state(text), "{text}");
        }
        assert!(is_abbreviation("MA") && !is_abbreviation("ma"));
    }
}
