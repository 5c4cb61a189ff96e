// @ts-check
// Tells people what went wrong, in the language of the page.

/** A fault whose name is one of the page's messages. */
export class Fault extends Error {}

/**
 * Shows a fault in the form where it happened. The place is an alert, so it is read aloud too.
 *
 * @param {HTMLElement} form
 * @param {unknown} fault
 */
export function complain(form, fault) {
  const messages = document.getElementById("messages")?.dataset ?? {};
  const place = form.querySelector("[role=alert]");
  if (place)
    place.textContent = messages[nameOf(fault)] ?? (fault instanceof Error ? fault.message : "");
}

/** @param {unknown} fault */
function nameOf(fault) {
  if (fault instanceof Fault) return fault.message;
  // The person has closed the dialogue of the browser, or has waited too long.
  if (fault instanceof DOMException && fault.name === "NotAllowedError") return "cancelled";
  if (fault instanceof DOMException && fault.name === "NotSupportedError") return "unsupported";
  return "failed";
}

/**
 * Lets a form be used, now that its script is there.
 *
 * @param {HTMLElement} form
 */
export function enable(form) {
  for (const part of form.querySelectorAll("button, input[type=file]"))
    part.removeAttribute("disabled");
}
