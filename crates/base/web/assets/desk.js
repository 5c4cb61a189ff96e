// @ts-check
// Saves the desk's answers as they are given, and fills in the results of the trial run.
//
// A form with `data-live` is sent without leaving the page: at each change, or only by its buttons
// if it has `data-typed`. Without scripts, the same forms load a new page.

import { filter } from "./desk_search.js";
import { morph } from "./morph.js";
import { element, say } from "./notices.js";

/** @typedef {{ form: HTMLFormElement, fields: URLSearchParams, isChange: boolean }} Answer */

const main = /** @type {HTMLElement} */ (document.querySelector("main"));
const toast = element("p", { className: "toast saving", role: "status", hidden: true });
/** @type {Answer[]} The first is being sent. */
const queue = [];
/** @type {Set<Element>} Controls with input that has not been queued. */
const edited = new Set();
/** Counts the answers, so that a page from before the last one is never shown. */
let answered = 0;
/** @type {HTMLElement | undefined} A link that was followed while answers were being sent. */
let postponed;
/** @type {string | null | undefined} The revision that this tab's last answer has led to. */
let revision;

const pause = (/** @type {number} */ time) => new Promise((done) => setTimeout(done, time));

/** Follows progress pages to their result. @param {string} url @param {RequestInit} [request] */
async function load(url, request) {
  let response = await fetch(url, request);
  while (response.headers.has("refresh")) response = await fetch(response.url);
  const page = new DOMParser().parseFromString(await response.text(), "text/html");
  return { response, content: page.querySelector("main") };
}

/** @param {Awaited<ReturnType<typeof load>>} loaded */
function show({ response, content }) {
  if (!content) return;
  const url = new URL(response.url);
  if (response.ok && url.pathname !== location.pathname) return location.assign(url);
  const isUnfinished = url.searchParams.has("confirmed");
  if (response.ok) history.replaceState(null, "", withoutConfirmation(url));

  const known = new Set(main.querySelectorAll(URGENT));
  morph(main, content, (control) => edited.has(control) || control.matches("#search"));
  filter();
  const news = [...main.querySelectorAll(URGENT)].find((part) => !known.has(part));
  const open = isUnfinished ? (main.querySelector(".refused, .asks") ?? main) : null;
  (news ?? open)?.scrollIntoView(NEAREST);
}

const URGENT = "[role=alert], .sentences li:has(> .editing)";
/** @type {ScrollIntoViewOptions} */
const NEAREST = { block: "nearest" };

/** That address moves on by itself, so the back button must not return to it. @param {URL} url */
function withoutConfirmation(url) {
  url.searchParams.delete("confirmed");
  return url;
}

/** Repeats an answer until the desk takes it. @param {Answer} answer */
async function send({ form, fields }) {
  if (revision && fields.has("revision")) fields.set("revision", revision);
  toast.replaceChildren(say("Saving ", "正在保存 "), element("progress", { ariaHidden: "true" }));
  for (;;) {
    const loaded = await load(form.action, { method: "POST", body: fields }).catch(() => undefined);
    if (loaded && loaded.response.status !== 403) return loaded;
    toast.textContent = say(
      "Your last change is not saved. Start the desk, and open the address that it prints.",
      "最近一次修改尚未保存。请启动工作台，并打开它显示的地址。",
    );
    await pause(1000);
  }
}

async function sendAll() {
  [main.ariaBusy, toast.hidden, revision] = ["true", false, undefined];
  while (queue.length) {
    const loaded = await send(queue[0]);
    queue.shift();
    if (!loaded.response.ok) [queue.length, postponed] = [0, undefined];
    revision = loaded.content?.querySelector("[name=revision]")?.getAttribute("value");
    if (!queue.length) show(loaded);
  }
  [main.ariaBusy, toast.hidden] = [null, true];
  postponed?.click();
  postponed = undefined;
}

/** Changes that wait for their turn travel together. @param {Answer} answer */
function enqueue(answer) {
  answered += 1;
  const last = queue.slice(1).at(-1);
  const names = [...answer.fields.keys()];
  const joins = last?.isChange && answer.isChange && last.form === answer.form;
  if (joins && !names.some((name) => last.fields.has(name))) {
    answer.fields.forEach((value, name) => last.fields.set(name, value));
  } else if (queue.push(answer) === 1) void sendAll();
}

/** @type {(form: HTMLFormElement, button: HTMLElement | null) => void} */
function submit(form, button) {
  const fields = new URLSearchParams();
  new FormData(form, button).forEach((value, name) => fields.append(name, String(value)));
  for (const control of form.elements) edited.delete(control);
  enqueue({ form, fields, isChange: false });
}

main.addEventListener("input", ({ target }) => {
  if (target instanceof Element) edited.add(target);
});

main.addEventListener("change", ({ target }) => {
  if (!(target instanceof HTMLInputElement) || !target.form) return;
  const { form, name, checked } = target;
  if (form.matches("#loader")) return form.requestSubmit();
  if (!form.matches("[data-live]:not([data-typed])") || !form.reportValidity()) return;
  if (target.type === "number") return submit(form, null);

  // Only this change is sent, so that those of another tab stay.
  const fields = new URLSearchParams({ [`${name}.was`]: checked ? "" : "on" });
  if (checked) fields.set(name, target.value);
  edited.delete(target);
  // The order of ticks does not matter, but that of a tick and its removal does.
  enqueue({ form, fields, isChange: checked && target.type === "checkbox" });
});

main.addEventListener("submit", (event) => {
  const form = /** @type {HTMLFormElement} */ (event.target);
  if (!form.hasAttribute("data-live")) return edited.clear();
  event.preventDefault();
  if (event.submitter) submit(form, event.submitter);
});

// A link waits for the answers. A release must not be created before its figures are shown.
document.addEventListener("click", (event) => {
  const { target } = event;
  const control = target instanceof Element && target.closest("a, form:not([data-live]) button");
  if (!queue.length || !(control instanceof HTMLElement)) return;
  event.preventDefault();
  if (!control.closest("#onward")) postponed = control;
});

addEventListener("beforeunload", (event) => {
  const isTyped = [...edited].some((it) => it.isConnected && it.closest("[data-typed]"));
  if (queue.length || isTyped) event.preventDefault();
});

addEventListener("pageshow", ({ persisted }) => {
  if (persisted) location.reload();
});

async function poll() {
  for (;;) {
    const before = answered;
    await pause(50);
    if (queue.length || !main.querySelector("[data-pending]")) continue;
    const loaded = await load(location.href).catch(() => undefined);
    if (!loaded || loaded.response.status === 403) await pause(1000);
    else if (answered === before) show(loaded);
  }
}

document.querySelector("footer")?.append(toast);
main.querySelector(".refused")?.scrollIntoView({ block: "center" });
void poll();
