//! Optional content: the layers that are switched off when a PDF is opened (ISO 32000-1, 8.11).

use hayro_syntax::Pdf;
use hayro_syntax::object::{Array, Dict, ObjectIdentifier};

use super::font::name;

#[derive(Default)]
pub(super) struct Layers {
    /// Whether a layer is off unless it is an exception.
    are_off: bool,
    exceptions: Vec<ObjectIdentifier>,
}

impl Layers {
    pub(super) fn read(pdf: &Pdf) -> Layers {
        let catalogue = pdf.xref().get::<Dict<'_>>(pdf.xref().root_id()).unwrap_or_default();
        let properties = catalogue.get::<Dict<'_>>("OCProperties").unwrap_or_default();
        let settings = properties.get::<Dict<'_>>("D").unwrap_or_default();
        let are_off = name(&settings, "BaseState") == "OFF";
        let listed = settings.get::<Array<'_>>(if are_off { "ON" } else { "OFF" });
        let listed = listed.unwrap_or_default();
        let exceptions = listed.iter::<Dict<'_>>().filter_map(|layer| layer.obj_id()).collect();
        Layers { are_off, exceptions }
    }

    /// Whether the content of a layer, or of a set of layers, is not shown.
    pub(super) fn hide(&self, owner: &Dict<'_>) -> bool {
        let is_off = |layer: &Dict<'_>| {
            layer.obj_id().is_some_and(|id| self.exceptions.contains(&id) != self.are_off)
        };
        if name(owner, "Type") != "OCMD" {
            return is_off(owner);
        }
        let list = owner.get::<Array<'_>>("OCGs").unwrap_or_default();
        let layers = list.iter::<Dict<'_>>().chain(owner.get("OCGs"));
        let off: Vec<bool> = layers.map(|layer| is_off(&layer)).collect();
        let any_off = off.contains(&true);
        let any_on = off.contains(&false);
        match &*name(owner, "P") {
            "AllOn" => any_off,
            "AllOff" => any_on,
            "AnyOff" => any_on && !any_off,
            _ => any_off && !any_on,
        }
    }
}
