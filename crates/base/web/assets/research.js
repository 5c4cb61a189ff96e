// @ts-check
// The researcher's pages: the application form, progress, answers and citations.

/** @param {HTMLFormElement} form */
function prepareApplication(form) {
  function update() {
    const analysis = String(new FormData(form).get("analysis"));
    for (const part of form.querySelectorAll("div")) {
      const { analyses } = part.dataset;
      if (analyses) part.hidden = !analyses.split(" ").includes(analysis);
    }
    for (const input of form.querySelectorAll("input")) {
      if (!input.files) continue;
      const { maxBytes, limit = "" } = input.dataset;
      const isTooLarge = [...input.files].some((file) => file.size > Number(maxBytes));
      input.setCustomValidity(isTooLarge ? limit : "");
    }
  }
  const sending = form.querySelector("[data-sending]");
  form.addEventListener("input", update);
  form.addEventListener("change", update);
  form.addEventListener("submit", () => sending?.removeAttribute("hidden"));
  addEventListener("pageshow", () => {
    sending?.setAttribute("hidden", "");
    update();
  });
  update();
}

/**
 * Follows a part of the page until it stops waiting, less often as time passes.
 *
 * @param {HTMLElement} part
 */
function poll(part, delay = 1000) {
  setTimeout(async () => {
    const html = await fetch(location.href)
      .then((response) => (response.ok ? response.text() : ""))
      .catch(() => "");
    const fresh = new DOMParser().parseFromString(html, "text/html").getElementById(part.id);
    if (html && fresh?.outerHTML !== part.outerHTML) {
      if (part.dataset.poll === "reload") return location.reload();
      if (fresh) part.replaceChildren(...fresh.childNodes);
      if (!fresh?.hasAttribute("data-poll")) return part.removeAttribute("data-poll");
    }
    poll(part, Math.min(delay * 1.2, 60_000));
  }, delay);
}

/** @param {HTMLButtonElement} button */
async function copyCitation(button) {
  const [citation, status] = [document.getElementById("citation"), button.nextElementSibling];
  if (!citation || !status) return;
  try {
    await navigator.clipboard.writeText(citation.textContent ?? "");
    status.textContent = button.dataset.copy ?? "";
  } catch {
    // Without access to the clipboard, the reader can copy the selection.
    getSelection()?.selectAllChildren(citation);
  }
}

/** @param {HTMLIFrameElement} frame */
function fit(frame) {
  const report = frame.contentDocument?.documentElement;
  if (!report) return;
  // The page already has the title, the query and a choice of language.
  for (const part of report.querySelectorAll("header, nav, .toggle")) {
    part.setAttribute("hidden", "");
  }
  frame.height = String(report.offsetHeight + 4);
}

const form = document.querySelector("form.application");
if (form instanceof HTMLFormElement) prepareApplication(form);
const waiting = document.querySelector("[data-poll]");
if (waiting instanceof HTMLElement) poll(waiting);
const copy = document.querySelector("[data-copy]");
if (copy instanceof HTMLButtonElement) copy.addEventListener("click", () => copyCitation(copy));
for (const frame of document.querySelectorAll("iframe")) {
  for (const event of ["load", "resize"]) addEventListener(event, () => fit(frame));
}
