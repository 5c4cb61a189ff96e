// @ts-check
// Search and keys on the desk's sheet: `/` searches, the arrows move, Escape clears the search.

const search = /** @type {HTMLInputElement | null} */ (document.querySelector("#search"));
/** @type {Set<HTMLDetailsElement>} The folds that the search has opened. */
const opened = new Set();

/** @type {(selector: string, root?: ParentNode) => HTMLElement[]} */
const all = (selector, root = document) =>
  [...root.querySelectorAll(selector)].filter((it) => it instanceof HTMLElement);

/** @type {(text: string) => string} */
const folded = (text) => text.normalize("NFKC").toLowerCase();

/** Hides the boxes that do not match. Rows are only marked, so that none is confirmed unseen. */
export function filter() {
  if (!search) return;
  const words = folded(search.value).split(/\s+/).filter(Boolean);
  const matches = (/** @type {string} */ text) => words.every((it) => folded(text).includes(it));
  for (const source of all(".source")) {
    for (const box of all("label", source)) {
      box.hidden = !matches(`${source.dataset.name}.${box.textContent}`);
    }
    for (const fold of source.querySelectorAll("details")) {
      fold.hidden = !fold.querySelector("label:not([hidden])");
      if (words.length && !fold.open) opened.add(fold);
    }
    source.hidden = !source.querySelector("label:not([hidden])");
  }
  for (const fold of opened) fold.open = words.length > 0;
  if (!words.length) opened.clear();
  for (const note of all("#unmatched")) note.hidden = all(".source:not([hidden])").length > 0;
  for (const row of all(".sentences > li")) {
    row.classList.toggle("match", words.length > 0 && matches(row.dataset.name ?? ""));
  }
}

/** @type {(from: HTMLElement, step: number) => void} */
function move(from, step) {
  const boxes = `#search, #picker label [type=checkbox]${search?.value ? "" : ", #picker summary"}`;
  const stops = all(from.matches(".row") ? ".row" : boxes).filter((it) => it.checkVisibility());
  stops[stops.indexOf(from) + step]?.focus();
}

search?.addEventListener("input", filter);

document.addEventListener("keydown", (event) => {
  const { key, target } = event;
  if (!(target instanceof HTMLElement) || event.isComposing || event.ctrlKey) return;
  if (/^Arrow(Up|Down)$/.test(key) && target.matches(".row, #search, #picker details *")) {
    move(target, key === "ArrowUp" ? -1 : 1);
  } else if (key === "/" && !target.matches("textarea, select, input:not([type=checkbox])")) {
    search?.focus();
    search?.select();
  } else if (key === "Escape" && search && target.closest("#offer")) {
    search.value = "";
    search.focus();
    filter();
  } else return;
  event.preventDefault();
});
