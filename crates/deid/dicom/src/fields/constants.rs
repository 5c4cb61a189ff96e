//! The top level of an image, where a run writes texts of its own: the file's header, the
//! declaration of de-identification, the values of `set` rules, and the form of decoded pixels.

use dicom_core::Tag;
use medveil_decisions::fields::{Duty, Field, Malformed, Role};

use super::listing::{Listing, Located, Member, Surroundings};
use super::outline::{Outline, Treatment};
use super::places::Places;
use super::values::{AS_READ, Derivation, is_padded, listed};
use crate::added::Addition;
use crate::cover::goes_with_cover;
use crate::element::{Element, representation};
use crate::facts::{CLASS, DataSet, INSTANCE};
use crate::packed::decoded_photometric;
use crate::part10::text_of;
use crate::picture::{PHOTOMETRIC, PLANAR, Shape};
use crate::pixels::PIXELS;
use crate::recode::ATTRIBUTES;
use crate::rules::{Decision, Fate, GONE};
use crate::stamp::{PixelWork, Stamp};

impl Listing<'_, '_> {
    /// Lists all of an image. `old` is the data set of `source`.
    pub(super) fn image(
        &mut self,
        source: &Outline<'_>,
        old: &DataSet<'_>,
        released: Option<&Outline<'_>>,
    ) -> Result<(), Malformed> {
        let (rules, letters) = (self.context.rules, &old.letters);
        let around =
            Surroundings { place: Places::ROOT, encoding: old.encoding, letters, is_detail: false };
        let root = self.open(Places::ROOT, Duty::Group, Role::Patient);

        let is_covered = self.treatment.is_covered();
        let stamp = Stamp::new(&rules.claims, PixelWork { is_skipped: false, is_covered }, old);
        let mut members = self.outermost_members(old, &stamp);
        if let Some(released) = released {
            let new = released.set(letters.clone());
            if self.own.is_some() {
                self.compare_header(source, old, released, &new);
                self.compare_stamp(&stamp, old, &new);
            }
            if self.treatment == Treatment::Altered {
                let place = self.places.within(Places::ROOT, PIXELS);
                self.contradict(place);
            }
            for addition in &rules.additions {
                self.addition(addition, old, &new, around);
            }
            let mut rest = released.elements.clone();
            rest.retain(|(element, _)| !self.is_constant(element.tag, &stamp));
            if rules.is_recoded {
                rest.retain(|located| !self.list_new_trait(located, old, &new, around));
            }
            self.pair(&mut members, &rest, Places::ROOT);
        }

        for member in &members {
            let is_decoded = self.treatment == Treatment::Decoded && member.decision.fate.keeps();
            if is_decoded && self.is_rewritten_by_cover(member.element.tag) {
                self.decoded_form(member, source, old, around);
            } else {
                self.member(member, around)?;
            }
        }
        self.close(root);
        Ok(())
    }

    pub(super) fn is_rewritten_by_cover(&self, tag: Tag) -> bool {
        matches!(tag, PHOTOMETRIC | PLANAR) && !self.context.is_nested()
    }

    fn outermost_members(&self, set: &DataSet<'_>, stamp: &Stamp) -> Vec<Member> {
        // An overlay with text goes too, which is only stricter.
        let overlays = self.context.overlays_that_go(set, |_| false);
        let mut members = Vec::with_capacity(set.elements.len());
        for (at, (_, end)) in set.elements.iter().enumerate() {
            let (element, mut decision) = self.context.outermost(set, at, &overlays);
            if self.is_set(element.tag) && !self.released.is_empty() {
                continue;
            }
            let is_lost = self.treatment.is_covered() && goes_with_cover(element.tag);
            if is_lost || stamp.replaces(element.tag) {
                decision = GONE;
            }
            let end = *end;
            members.push(Member { element, end, decision, has_own_letters: false, released: None });
        }
        members
    }

    fn is_set(&self, tag: Tag) -> bool {
        self.context.rules.additions.iter().any(|addition| addition.tag == tag)
    }

    /// Whether a released element is the run's own, and has no member of the source.
    fn is_constant(&self, tag: Tag, stamp: &Stamp) -> bool {
        self.is_set(tag) || stamp.elements().iter().any(|(own, _)| *own == tag)
    }

    /// Lists a released element if it is a trait that the source lacks, and returns whether it is.
    /// Local recoding gives an image the labels of its class, and at least an empty sex and birth.
    fn list_new_trait(
        &mut self,
        (element, _): &Located,
        old: &DataSet<'_>,
        new: &DataSet<'_>,
        around: Surroundings<'_>,
    ) -> bool {
        let Element { tag, vr, .. } = *element;
        if old.element(tag).is_some() || !ATTRIBUTES.iter().any(|(.., own)| *own == tag) {
            return false;
        }
        let (decision, label) = (self.context.rules.decide(tag, vr, &[]), new.text(tag));
        let field = self.field(element, decision, around);
        if vr != representation(tag) || decision.fate == Fate::Remove && !label.is_empty() {
            self.contradict(field.place);
        }
        self.fields.released.push(field, listed(tag, &label));
        true
    }

    fn compare_header(
        &mut self,
        source: &Outline<'_>,
        old: &DataSet<'_>,
        released: &Outline<'_>,
        new: &DataSet<'_>,
    ) {
        let frame = match self.treatment {
            // The pixels are contradicted already.
            Treatment::Altered => released.frame.clone(),
            Treatment::Unchanged => source.frame.clone(),
            Treatment::Covered | Treatment::Decoded => source.frame.covered(),
        };
        let instance = text_of(new.value(INSTANCE).unwrap_or_default());
        let required = frame.write(&old.text(CLASS), &instance);
        if !required.is_ok_and(|head| head == released.bytes[..released.frame.start]) {
            self.contradict(Places::HEADER);
        }
    }

    fn compare_stamp(&mut self, stamp: &Stamp, old: &DataSet<'_>, new: &DataSet<'_>) {
        // An image whose pixels were not searched claims less.
        let work = PixelWork { is_skipped: true, is_covered: self.treatment.is_covered() };
        let modest = Stamp::new(&self.context.rules.claims, work, old);
        for ((tag, full), (_, modest)) in stamp.elements().iter().zip(modest.elements()) {
            let found = new.element(*tag).map(|(element, end)| &new.bytes[element.start..*end]);
            if found != Some(&full[..]) && found != Some(&modest[..]) {
                let place = self.places.within(Places::ROOT, *tag);
                self.contradict(place);
            }
        }
    }

    /// Lists an attribute that a `set` rule writes. It counts for its rule, even if it is new.
    fn addition(
        &mut self,
        addition: &Addition,
        old: &DataSet<'_>,
        new: &DataSet<'_>,
        around: Surroundings<'_>,
    ) {
        let (tag, vr) = (addition.tag, representation(addition.tag));
        let element = Element { tag, vr, start: 0, value: 0, end: None, inner: old.encoding };
        let field = self.field(&element, Decision { rule: addition.rule, ..GONE }, around);
        let required = addition.text(&self.context.rules.additions, |from| Some(new.text(from)));
        let (before, after) = (old.text(tag), new.text(tag));

        if required.is_empty() {
            self.fields.source.push(field, &before);
        } else {
            let value = if before.is_empty() { AS_READ } else { listed(tag, &before) };
            let note = self.note(Derivation::Constant(listed(tag, &required).to_owned()));
            self.fields.source.push(Field { duty: Duty::Derive, note, ..field }, value);
        }
        self.fields.released.push(field, listed(tag, &after));
        if new.element(tag).is_some_and(|(released, _)| released.vr != vr) {
            self.contradict(field.place);
        }
    }

    /// Lists an attribute that describes the pixels after they were decoded.
    fn decoded_form(
        &mut self,
        member: &Member,
        source: &Outline<'_>,
        set: &DataSet<'_>,
        around: Surroundings<'_>,
    ) {
        let (said, samples) = (set.text(PHOTOMETRIC), Shape::of(set).map_or(0, |own| own.samples));
        let required = match member.element.tag {
            PLANAR => &[0, 0][..],
            _ => decoded_photometric(&source.frame.syntax, &said, samples).as_bytes(),
        };
        let field = self.field(&member.element, member.decision, around);
        let (old, new) = (&set.bytes[member.value()], self.released_value(member));
        let is_right = is_padded(new, required) && self.has_same_vr(member, field, around);
        self.judged(field, [old, new], old != new, is_right);
    }
}
