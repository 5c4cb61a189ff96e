// @ts-check
// Finds the ethics approval that an application names, among its documents or in a chosen file.

import { toHex } from "./bytes.js";

/** @param {HTMLElement} place */
async function prepare(place) {
  const { ethics, found, missing = "" } = place.dataset;
  const [status, input] = [place.querySelector("[role=status]"), place.querySelector("input")];
  if (!status || !input) return;

  /** @type {(file: Blob, name: string) => Promise<boolean>} */
  const compare = async (file, name) => {
    const matches =
      toHex(await crypto.subtle.digest("SHA-256", await file.arrayBuffer())) === ethics;
    status.textContent = matches ? found + name : missing;
    return matches;
  };
  input.addEventListener("change", () => {
    for (const file of input.files ?? []) void compare(file, file.name);
  });
  /** @type {NodeListOf<HTMLAnchorElement>} */
  const links = document.querySelectorAll("a[data-attachment]");
  for (const link of links) {
    const file = await fetch(link.href)
      .then((response) => response.blob())
      .catch(() => undefined);
    if (file && (await compare(file, link.download))) return;
  }
}

const place = document.querySelector("[data-ethics]");
if (place instanceof HTMLElement) void prepare(place);
