// @ts-check
// Behaviour that all pages share: local times, the menu, form protection, language and theme.

import * as demo from "./demo.js";
import { keepDrafts } from "./drafts.js";
import { guardForms } from "./session_guard.js";

/** Rewrites the server's UTC times in the browser's zone. */
function localiseTimes() {
  for (const time of document.querySelectorAll("time")) {
    if (!time.dataset.local) continue;
    const at = new Date(time.dateTime);
    const shifted = new Date(at.getTime() - at.getTimezoneOffset() * 60_000);
    const [day, clock] = shifted.toISOString().split(/[T.]/);
    time.textContent = time.dataset.local === "day" ? day : `${day} ${clock}`;
    time.title = at.toLocaleString(document.documentElement.lang, { timeZoneName: "long" });
    delete time.dataset.local;
  }
}

function closeMenuOnLeave() {
  const menu = document.querySelector(".menu");
  if (!(menu instanceof HTMLDetailsElement)) return;
  document.addEventListener("click", (event) => {
    if (!event.composedPath().includes(menu)) menu.open = false;
  });
  document.addEventListener("keydown", (event) => {
    if (event.key === "Escape") menu.open = false;
  });
}

localiseTimes();
new MutationObserver(localiseTimes).observe(document.body, { childList: true, subtree: true });
for (const input of document.querySelectorAll("input[data-zone-offset]")) {
  input.setAttribute("value", String(-new Date().getTimezoneOffset()));
}
closeMenuOnLeave();
demo.showBanner();
guardForms();
keepDrafts();

// Choosing a language or theme keeps the page's parameters and form values.
for (const link of document.querySelectorAll("a[data-keep]")) {
  if (!(link instanceof HTMLAnchorElement)) continue;
  const kept = new URLSearchParams(location.search);
  new URL(link.href).searchParams.forEach((value, name) => kept.set(name, value));
  link.search = kept.toString();
  // The typed values are sent again, so that the page comes back with them.
  const typed = document.querySelector("form[data-again]");
  if (!(typed instanceof HTMLFormElement)) continue;
  link.addEventListener("click", (event) => {
    event.preventDefault();
    const step = document.createElement("input");
    Object.assign(step, { type: "hidden", name: "step", value: typed.getAttribute("data-again") });
    typed.append(step);
    typed.action = link.href;
    typed.submit();
  });
}
