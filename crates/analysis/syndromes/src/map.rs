//! The borders of districts, from a file of GeoJSON ([RFC 7946]).
//!
//! None are built in: borders change, and maps of China that are shown must be approved ones.
//!
//! [RFC 7946]: https://www.rfc-editor.org/rfc/rfc7946

use std::fmt::Write as _;
use std::io::Read as _;
use std::path::Path;

use serde_json::Value;

use crate::visit::one_name;

/// Districts, drawn into a square of [`SIZE`] at most.
#[derive(Clone, Debug)]
pub struct Map {
    pub(crate) areas: Vec<Area>,
    /// The width and the height.
    pub(crate) size: (f64, f64),
}

/// A district on a map.
#[derive(Clone, Debug)]
pub(crate) struct Area {
    /// The names that counts may have for it.
    pub(crate) names: Vec<String>,
    /// Its outline, as a path of SVG.
    pub(crate) path: String,
    /// The middle of its largest part.
    pub(crate) middle: Point,
}

/// Why a file is no map.
#[derive(Debug, thiserror::Error)]
pub enum MapError {
    /// It cannot be read.
    #[error(transparent)]
    File(#[from] std::io::Error),
    /// It is too large.
    #[error("a map has at most {} MB: simplify its borders", LARGEST >> 20)]
    TooLarge,
    /// It is no GeoJSON.
    #[error("a map is a FeatureCollection of GeoJSON with polygons, in UTF-8")]
    Form,
    /// A feature has no name.
    #[error("feature {0} has none of the properties `adcode`, `code`, `district` and `name`")]
    Unnamed(usize),
    /// A feature is not on the earth.
    #[error("feature {0}: positions must be longitude and latitude, in degrees")]
    Position(usize),
}

type Point = (f64, f64);

/// The longer side of a map. Borders keep whole units only.
pub const SIZE: f64 = 1000.0;

/// The largest file.
const LARGEST: u64 = 64 << 20;

/// The properties that name a district. Codes stand first, since several districts have one name.
const NAMES: [&str; 4] = ["adcode", "code", "district", "name"];

impl Map {
    /// Reads a file.
    ///
    /// # Errors
    /// [`MapError`].
    pub fn read(path: &Path) -> Result<Map, MapError> {
        let mut bytes = Vec::new();
        std::fs::File::open(path)?.take(LARGEST + 1).read_to_end(&mut bytes)?;
        if bytes.len() as u64 > LARGEST { Err(MapError::TooLarge) } else { Map::parse(&bytes) }
    }

    pub(crate) fn parse(bytes: &[u8]) -> Result<Map, MapError> {
        let bytes = bytes.strip_prefix("\u{feff}".as_bytes()).unwrap_or(bytes);
        let file: Value = serde_json::from_slice(bytes).map_err(|_| MapError::Form)?;
        let mut found = Vec::new();
        for (feature, number) in items(&file["features"]).zip(1..) {
            let rings = rings(&feature["geometry"]).ok_or(MapError::Position(number))?;
            match (names(&feature["properties"]), rings) {
                // Points and lines are no districts.
                (_, rings) if rings.is_empty() => {}
                (None, _) => return Err(MapError::Unnamed(number)),
                (Some(names), rings) => found.push((names, rings)),
            }
        }
        let ((west, south), (east, north)) = bounds(found.iter().flat_map(|it| &it.1).flatten());
        // Equirectangular, true to scale in the middle.
        let narrowing = f64::midpoint(south, north).to_radians().cos();
        let scale = SIZE / ((east - west) * narrowing).max(north - south);
        if found.is_empty() || !scale.is_finite() {
            return Err(MapError::Form);
        }
        let place = |(x, y): Point| ((x - west) * narrowing * scale, (north - y) * scale);
        let area = |(names, rings): (Vec<String>, Vec<Vec<Point>>)| {
            let extent = |(low, high): &(Point, Point)| (high.0 - low.0) * (high.1 - low.1);
            let largest = rings.iter().map(bounds).max_by(|a, b| extent(a).total_cmp(&extent(b)));
            let (low, high) = largest.unwrap_or_default();
            let middle = place((f64::midpoint(low.0, high.0), f64::midpoint(low.1, high.1)));
            let path = rings.into_iter().map(|ring| outline(ring.into_iter().map(place))).collect();
            Area { names, path, middle }
        };
        Ok(Map { areas: found.into_iter().map(area).collect(), size: place((east, south)) })
    }
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

/// `None` without any property that names. An empty name is an area without counts.
fn names(properties: &Value) -> Option<Vec<String>> {
    let properties = properties.as_object()?;
    let of = |key: &&str| match properties.iter().find(|it| it.0.eq_ignore_ascii_case(key))?.1 {
        Value::String(name) => Some(one_name(name)),
        // Files that were made of shapefiles have codes such as 110105.0.
        Value::Number(code) => Some(one_name(&code.as_f64()?.to_string())),
        _ => None,
    };
    Some(NAMES.iter().filter_map(of).collect::<Vec<_>>()).filter(|names| !names.is_empty())
}

/// The rings of a geometry, holes included. `None` if a position is invalid.
fn rings(geometry: &Value) -> Option<Vec<Vec<Point>>> {
    let polygons: Vec<&Value> = match geometry["type"].as_str() {
        Some("Polygon") => vec![&geometry["coordinates"]],
        Some("MultiPolygon") => items(&geometry["coordinates"]).collect(),
        _ => Vec::new(),
    };
    let point = |position: &Value| {
        let point = (position[0].as_f64()?, position[1].as_f64()?);
        (point.0.abs() <= 360.0 && point.1.abs() <= 90.0).then_some(point)
    };
    let rings = polygons.into_iter().flat_map(items).filter(|ring| !ring[0].is_null());
    rings.map(|ring| items(ring).map(point).collect()).collect()
}

fn bounds<'a>(points: impl IntoIterator<Item = &'a Point>) -> (Point, Point) {
    points.into_iter().fold(((360.0, 90.0), (-360.0, -90.0)), |(low, high): (Point, Point), it| {
        ((low.0.min(it.0), low.1.min(it.1)), (high.0.max(it.0), high.1.max(it.1)))
    })
}

/// A closed path, without the points that are too near to the one before to be seen.
fn outline(points: impl Iterator<Item = Point>) -> String {
    let (mut path, mut last) = (String::new(), None::<Point>);
    for (x, y) in points {
        // Without `hypot`, which would ask for a newer C library.
        if last.is_none_or(|last| (x - last.0).powi(2) + (y - last.1).powi(2) >= 1.5 * 1.5) {
            let _ = write!(path, "{}{x:.0} {y:.0}", if last.is_none() { 'M' } else { ' ' });
            last = Some((x, y));
        }
    }
    path + "Z"
}

#[cfg(test)]
pub(crate) mod tests {
    use serde_json::json;

    use super::*;

    /// Squares of one degree at the equator, from west to east.
    pub(crate) fn squares(properties: &[Value]) -> Result<Map, MapError> {
        let feature = |(properties, x): (&Value, i32)| {
            let ring = json!([[x, 0], [x + 1, 0], [x + 1, 1], [x, 1], [x, 0]]);
            let geometry = json!({ "type": "MultiPolygon", "coordinates": [[ring]] });
            json!({ "properties": properties, "geometry": geometry })
        };
        let features: Vec<Value> = properties.iter().zip(0..).map(feature).collect();
        Map::parse(json!({ "features": features }).to_string().as_bytes())
    }

    #[test]
    fn districts_are_known_by_code_or_name_and_north_is_up() {
        let map = squares(&[json!({ "adcode": 110_105.0 }), json!({ "NAME": "海淀区" })]).unwrap();
        let names: Vec<&str> = map.areas.iter().map(|area| area.names[0].as_str()).collect();
        assert_eq!(names, ["北京市朝阳区", "北京市海淀区"]);
        assert_eq!(map.areas[0].path, "M0 500 500 500 500 0 0 0 0 500Z");
        assert_eq!(map.areas[1].middle.0.round(), 750.0);
    }

    #[test]
    fn what_is_no_map_is_refused_with_its_place() {
        assert!(matches!(squares(&[json!({ "name": "a" }), json!({})]), Err(MapError::Unnamed(2))));
        for text in ["", "[]", r#"{"features":[{"geometry":{"type":"Point"}}]}"#] {
            assert!(matches!(Map::parse(text.as_bytes()), Err(MapError::Form)));
        }
        let metres =
            br#"{"features":[{"geometry":{"type":"Polygon","coordinates":[[[4e5,5e6]]]}}]}"#;
        assert!(matches!(Map::parse(metres), Err(MapError::Position(1))));
    }
}
