// @ts-check
// Computes the digests of files. The files themselves are never sent.

import { toHex } from "./bytes.js";

/** @param {HTMLInputElement} input */
function prepare(input) {
  const field = input.form?.elements.namedItem(input.dataset.digest ?? "");
  input.addEventListener("change", async () => {
    const file = input.files?.[0];
    if (!file || !(field instanceof HTMLInputElement)) return;
    field.value = toHex(await crypto.subtle.digest("SHA-256", await file.arrayBuffer()));
  });
  input.disabled = false;
}

for (const input of document.querySelectorAll("input[data-digest]")) {
  if (input instanceof HTMLInputElement) prepare(input);
}
