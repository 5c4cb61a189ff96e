// @ts-check
// Tries the plan again whenever a column changes. The form would do the same, with a click more.

/** @param {HTMLFormElement} form the plan */
function follow(form) {
  const told = form.querySelector("[role=status]");
  const say = (/** @type {string | undefined} */ text) => told && (told.textContent = text ?? "");
  /** @type {AbortController | undefined} */
  let running;

  async function attempt() {
    running?.abort();
    const mine = (running = new AbortController());
    say(form.dataset.busy);
    form.setAttribute("aria-busy", "true");
    const body = new URLSearchParams();
    for (const [name, value] of new FormData(form)) body.append(name, String(value));
    const answer = await fetch(form.action, { method: "POST", body, signal: mine.signal });
    const page = new DOMParser().parseFromString(await answer.text(), "text/html");
    // Text that the visitor types meanwhile belongs to the next attempt.
    if (mine.signal.aborted) return;
    const made = page.getElementById(form.id);
    if (!made) return form.submit();
    replace(made);
    say(form.dataset.done);
    form.removeAttribute("aria-busy");
  }

  /**
   * Puts the new parts into the page, and keeps the place of the keyboard and open details.
   * @param {HTMLElement} made
   */
  function replace(made) {
    const focus = document.activeElement?.id;
    const outcome = made.querySelector("#outcome");
    if (outcome) form.querySelector("#outcome")?.replaceWith(outcome);
    const old = form.querySelectorAll(".columns > li");
    made.querySelectorAll(".columns > li").forEach((item, at) => {
      const details = old[at]?.querySelector("details");
      if (details?.open) item.querySelector("details")?.setAttribute("open", "");
      old[at]?.replaceWith(item);
    });
    const text = document.querySelector("textarea.code");
    const next = made.ownerDocument.querySelector("textarea.code");
    if (text instanceof HTMLTextAreaElement && next) text.value = next.textContent ?? "";
    if (focus) document.getElementById(focus)?.focus({ preventScroll: true });
  }

  form.addEventListener("change", (event) => {
    // A column with an empty setting cannot be tried yet.
    const column = event.target instanceof HTMLInputElement ? event.target.closest("li") : null;
    const needed = column?.querySelectorAll("input[aria-required]") ?? [];
    if ([...needed].some((field) => field instanceof HTMLInputElement && !field.value)) return;
    attempt().catch((error) => {
      if (error instanceof DOMException && error.name === "AbortError") return;
      form.submit();
    });
  });
}

const form = document.getElementById("plan");
if (form instanceof HTMLFormElement) follow(form);
