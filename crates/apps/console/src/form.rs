//! The values that a visitor has sent with a form.

use axum::{
    extract::{FromRequest, Request},
    http::{Method, StatusCode},
};
use futures::StreamExt as _;
use maud::{Html, html};
use percent_encoding::percent_decode_str;

use crate::{Console, visit::part};

/// The fields of a form (`application/x-www-form-urlencoded`), in their order. Those of a form that
/// changes nothing are in the address, so that its page can be opened again.
///
/// There is no `Debug`, because a field may contain a secret, such as an enrolment code.
pub(crate) struct Form(Vec<(String, String)>);

/// The maximum size of a form.
const MOST: usize = 2 << 20;

/// How much of a larger one is still read. A browser shows an answer only when it has sent all.
const MOST_DISCARDED: usize = 32 << 20;

impl FromRequest<Console> for Form {
    type Rejection = StatusCode;

    async fn from_request(request: Request, _: &Console) -> Result<Self, StatusCode> {
        if request.method() == Method::GET {
            return Ok(Form::read(request.uri().query().unwrap_or_default()));
        }
        let (mut chunks, mut body, mut count) =
            (request.into_body().into_data_stream(), Vec::new(), 0);
        while let Some(chunk) = chunks.next().await {
            let chunk = chunk.map_err(|_| StatusCode::BAD_REQUEST)?;
            count += chunk.len();
            if count <= MOST {
                body.extend_from_slice(&chunk);
            } else if count > MOST_DISCARDED {
                break;
            }
        }
        if count > MOST {
            return Err(StatusCode::PAYLOAD_TOO_LARGE);
        }
        Ok(Form::read(&String::from_utf8_lossy(&body)))
    }
}

impl Form {
    pub(crate) fn read(body: &str) -> Self {
        let text = |part: &str| {
            let part = part.replace('+', " ");
            percent_decode_str(&part).decode_utf8_lossy().into_owned()
        };
        let pairs = body.split('&').filter_map(|pair| pair.split_once('='));
        Form(pairs.map(|(name, value)| (text(name), text(value))).collect())
    }

    /// The first value of a field. A field that is missing is empty.
    pub(crate) fn get(&self, name: &str) -> &str {
        self.all(name).next().unwrap_or_default()
    }

    /// Whether the form has a field. Browsers leave out checkboxes that are not ticked.
    pub(crate) fn has(&self, name: &str) -> bool {
        self.0.iter().any(|(field, _)| field == name)
    }

    /// All values of a field, such as those of checkboxes.
    pub(crate) fn all(&self, name: &str) -> impl Iterator<Item = &str> {
        let of_name = self.0.iter().filter(move |(field, _)| field == name);
        of_name.map(|(_, value)| value.trim())
    }

    /// Those of `all` whose names are values of a field.
    pub(crate) fn chosen<T: Copy>(
        &self,
        field: &str,
        all: &[T],
        name: impl Fn(T) -> &'static str,
    ) -> Vec<T> {
        all.iter().copied().filter(|one| self.all(field).any(|it| it == name(*one))).collect()
    }

    /// The same fields without those whose names are `left_out`.
    pub(crate) fn without(&self, left_out: impl Fn(&str) -> bool) -> Self {
        let rest = self.0.iter().filter(|(name, _)| name != "step" && !left_out(name));
        Form(rest.cloned().collect())
    }

    /// The same fields, one of them with another value.
    pub(crate) fn with(&self, name: &str, value: &str) -> Self {
        let mut form = self.without(|other| other == name);
        form.0.push((name.to_owned(), value.to_owned()));
        form
    }

    pub(crate) fn push(&mut self, name: &str, value: &str) {
        self.0.push((name.to_owned(), value.to_owned()));
    }

    /// All fields, for a form that does not show them.
    pub(crate) fn hidden(&self) -> Html {
        html! { @for (name, value) in &self.0 { input type="hidden" name=(name) value=(value); } }
    }

    /// The fields as a query, except the one with this name.
    pub(crate) fn query_without(&self, left_out: &str) -> String {
        let fields = self.0.iter().filter(|(name, value)| name != left_out && !value.is_empty());
        let fields = fields.map(|(name, value)| format!("{}={}", part(name), part(value)));
        fields.collect::<Vec<_>>().join("&")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_are_read_as_browsers_write_them() {
        let form = Form::read("name=%E4%B8%B4+a%2Bb&class=notes&class=claims&empty=&broken");
        assert_eq!(form.get("name"), "临 a+b");
        assert_eq!(form.all("class").collect::<Vec<_>>(), ["notes", "claims"]);
        assert_eq!((form.get("empty"), form.get("broken"), form.get("missing")), ("", "", ""));
    }
}
