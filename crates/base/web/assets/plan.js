// @ts-check
// Saves each change of a plan and refreshes its preview. Without scripts, a button does the same.

const SETTINGS = ".columns .what, .columns .how";
const RESULTS = "#outcome, .columns .then";

const form = /** @type {HTMLFormElement | null} */ (document.querySelector("form#plan"));
/** @type {Set<Element>} Parts with input that has not been sent. They are never replaced. */
const edited = new Set();
/** Requests run in turn, so that the last change decides the preview. */
let queue = Promise.resolve();
let unsaved = 0;

/** @param {Response} response */
async function parse(response) {
  return new DOMParser().parseFromString(await response.text(), "text/html");
}

/**
 * Replaces the parts that differ, keeping the focus and open details.
 * @param {Document} page
 * @param {string} selector
 */
function refresh(page, selector) {
  const focus = document.activeElement?.id;
  const old = document.querySelectorAll(selector);
  page.querySelectorAll(selector).forEach((part, at) => {
    const current = old[at];
    if (!current || edited.has(current)) return;
    if (current.querySelector(".more[open]")) part.querySelector(".more")?.setAttribute("open", "");
    if (!current.isEqualNode(part)) current.replaceWith(part);
  });
  if (focus) document.getElementById(focus)?.focus({ preventScroll: true });
}

function showStatus() {
  if (!form) return;
  form.ariaBusy = unsaved > 0 ? "true" : null;
  const [busy, done] = [form.getAttribute("data-busy"), form.getAttribute("data-done")];
  const text = unsaved > 0 ? busy : done;
  form.querySelector(".told")?.replaceChildren(text ?? "");
}

/** @param {HTMLFormElement} form */
async function save(form) {
  const body = new URLSearchParams();
  for (const [name, value] of new FormData(form)) body.append(name, String(value));
  for (const part of edited) if (form.contains(part)) edited.delete(part);
  const page = await parse(await fetch(form.action, { method: "POST", body }));
  if (!page.getElementById(form.id)) throw new Error("not saved");
  refresh(page, `${SETTINGS}, ${RESULTS}`);
}

document.addEventListener("input", ({ target }) => {
  const part = target instanceof Element && target.closest(SETTINGS);
  if (part) edited.add(part);
});

form?.addEventListener("change", ({ target }) => {
  const column = target instanceof HTMLInputElement ? target.closest("li") : null;
  const required = [...(column?.querySelectorAll("input[aria-required]") ?? [])];
  if (required.some((field) => field instanceof HTMLInputElement && !field.value)) return;
  if (!form.reportValidity()) return;
  unsaved += 1;
  showStatus();
  queue = queue.then(async () => {
    // A plain submission shows the conflict or the error as a page.
    await save(form).catch(() => new Promise(() => form.submit()));
    unsaved -= 1;
    showStatus();
  });
});

// Leaving the page waits for the changes that are still being saved.
document.addEventListener("click", (event) => {
  const control = event.target instanceof Element && event.target.closest("a, button");
  if (unsaved === 0 || !(control instanceof HTMLElement)) return;
  event.preventDefault();
  if (control.id !== "update") queue.then(() => control.click());
});

// A page that was left in the middle of saving is out of date.
addEventListener("pageshow", ({ persisted }) => {
  if (persisted && unsaved > 0) location.reload();
});
