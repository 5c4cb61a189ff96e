// @ts-check
// Saves what staff type into forms, and offers it back after a closed tab or a failed submission.
// Files, passwords and everything within `data-private` are never saved. Leaving the page with
// such text unsent asks for confirmation instead.

import * as store from "./draft_store.js";
import { element, notice, say } from "./notices.js";

/** In sessionStorage: the name of the draft that this tab has just submitted. */
const SUBMITTED = "medveil-submitted";

/** @typedef {HTMLInputElement | HTMLTextAreaElement | HTMLSelectElement} Control */

export function keepDrafts() {
  const settled = forgetSubmitted().catch(console.warn);
  const { account } = document.body.dataset;
  const selector = account ? "main form[method=post], form[data-draft]" : "form[data-draft]";
  const forms = [...document.forms].filter((form) => form.matches(selector));
  for (const form of forms) {
    confirmLeaving(form, () => controls(form).filter(isPrivate));
    // Storage can be switched off, and plain HTTP has no cryptography.
    settled.then(() => keep(form)).catch(() => confirmLeaving(form, () => controls(form)));
  }
}

/** @param {HTMLFormElement} form */
async function keep(form) {
  const first = saved(form)[0];
  if (!first) return;
  const action = new URL(form.getAttribute("action") ?? "", location.href).pathname;
  const opening = store.open(`${document.body.dataset.account} ${action} ${first.name}`);
  const earlier = opening.then(async (slot) => {
    if (isNewerThanDraft(form)) await slot.write(values(form));
    return slot.read();
  });
  /** @type {Promise<unknown>} */
  let writing = earlier;
  form.addEventListener("input", () => {
    writing = writing
      .then(async () => (await opening).write(values(form)))
      .catch(() => confirmLeaving(form, () => controls(form)));
  });
  const [draft, { name }] = [await earlier, await opening];
  form.addEventListener("submit", () => sessionStorage.setItem(SUBMITTED, name));
  /** @type {(entry: [string, string[]]) => boolean} */
  const differs = ([field, now]) =>
    draft?.[field] !== undefined && String(draft[field]).trim() !== String(now).trim();
  if (draft && Object.entries(values(form)).some(differs)) offer(form, draft, name);
}

/**
 * Whether the server has just returned the form with what was typed, here or on a later page.
 * A reload repeats an old submission, so then the draft is newer.
 * @param {HTMLFormElement} form
 */
function isNewerThanDraft(form) {
  const [load] = performance.getEntriesByType("navigation");
  const isFresh = load instanceof PerformanceNavigationTiming && load.type === "navigate";
  // A field named "dataset" hides `form.dataset`.
  return isFresh && form.hasAttribute("data-returned");
}

/** Deletes the submitted draft after success, which the server answers with a redirect. */
async function forgetSubmitted() {
  const name = sessionStorage.getItem(SUBMITTED);
  if (!name || document.querySelector("form[data-sign]")) return;
  sessionStorage.removeItem(SUBMITTED);
  const failed = document.querySelector("body[data-failed], main > .wrong, [data-session]");
  const [load] = performance.getEntriesByType("navigation");
  const redirected = load instanceof PerformanceNavigationTiming && load.redirectCount > 0;
  if (redirected && !failed) localStorage.removeItem(name);
}

/** @type {(form: HTMLFormElement, draft: store.Draft, name: string) => void} */
function offer(form, draft, name) {
  const restore = element("button", { type: "button" }, say("Restore", "恢复"));
  const discard = element("button", { type: "button", className: "quiet" }, say("Discard", "放弃"));
  let text = say("You have an unfinished draft of this form.", "此表单有一份未完成的草稿。");
  if (form.querySelector("[type=file]")) text += say(" Attach files again.", "附件需重新选择。");
  const box = notice("status", text, restore, discard);
  restore.addEventListener("click", () => {
    fill(form, draft);
    box.remove();
  });
  discard.addEventListener("click", () => {
    localStorage.removeItem(name);
    box.remove();
  });
  form.before(box);
}

/** @type {(form: HTMLFormElement) => Control[]} */
const controls = (form) => [
  .../** @type {NodeListOf<Control>} */ (
    form.querySelectorAll(":is(input, textarea, select)[name]:not([type=hidden], [type=file])")
  ),
];

/** @type {(control: Control) => boolean} */
const isPrivate = (control) => control.closest("[data-private], [type=password]") !== null;

/** @type {(form: HTMLFormElement) => Control[]} */
const saved = (form) => controls(form).filter((control) => !isPrivate(control));

/** @type {(control: Control) => boolean} */
const isChoice = (control) => control.type === "checkbox" || control.type === "radio";

/** @param {Control} control */
function valuesOf(control) {
  if ("selectedOptions" in control) return [...control.selectedOptions].map(({ value }) => value);
  return isChoice(control) && !control.matches(":checked") ? [] : [control.value];
}

/** @param {HTMLFormElement} form */
function values(form) {
  /** @type {store.Draft} */
  const draft = Object.create(null);
  for (const control of saved(form)) (draft[control.name] ??= []).push(...valuesOf(control));
  return draft;
}

/** @type {(form: HTMLFormElement, draft: store.Draft) => void} */
function fill(form, draft) {
  for (const control of saved(form)) {
    const [wanted, before] = [draft[control.name], String(valuesOf(control))];
    if (!wanted) continue;
    if ("checked" in control && isChoice(control)) control.checked = wanted.includes(control.value);
    else if ("options" in control && control.multiple) {
      for (const option of control.options) option.selected = wanted.includes(option.value);
    } else control.value = wanted.shift() ?? control.value;
    if (String(valuesOf(control)) === before) continue;
    control.closest("details")?.setAttribute("open", "");
    control.dispatchEvent(new Event("input", { bubbles: true }));
  }
}

/** @type {(form: HTMLFormElement, unsaved: () => Control[]) => void} */
function confirmLeaving(form, unsaved) {
  let submitted = false;
  document.addEventListener("submit", () => (submitted = true));
  form.addEventListener("input", () => (submitted = false));
  /** @param {Control} control */
  const isTyped = (control) =>
    "defaultValue" in control && !isChoice(control) && control.value !== control.defaultValue;
  addEventListener("beforeunload", (event) => {
    if (!submitted && unsaved().some(isTyped)) event.preventDefault();
  });
}
