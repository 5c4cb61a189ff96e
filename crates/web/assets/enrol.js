// @ts-check
// Makes the passkey of a new wallet. The form then binds it to the patient's handle.

import { fromHex } from "./bytes.js";
import { complain, enable } from "./messages.js";
import * as passkey from "./passkey.js";
import * as wallets from "./wallets.js";

/** @param {HTMLFormElement} form */
function prepare(form) {
  const { handle = "", hospital = "" } = form.dataset;

  async function bind() {
    const made = await passkey.create(fromHex(handle), `${hospital} · ${handle.slice(0, 6)}`);
    // It is kept before it is bound, so that a lost answer does not lose the wallet.
    wallets.keep({ handle, name: hospital, bound: false, ...made });
    const field = form.elements.namedItem("wallet");
    if (field instanceof HTMLInputElement) field.value = made.key;
    form.submit();
  }

  form.addEventListener("submit", (event) => {
    event.preventDefault();
    bind().catch((fault) => complain(form, fault));
  });
  enable(form);
}

const form = document.querySelector("form[data-enrol]");
if (form instanceof HTMLFormElement) prepare(form);
