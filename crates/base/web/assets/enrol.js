// @ts-check
// Creates a patient's passkey, which the form then binds to their account.

import { fromHex } from "./bytes.js";
import { complain, enable } from "./messages.js";
import * as passkey from "./passkey.js";
import * as wallets from "./wallets.js";

/** @param {HTMLFormElement} form */
function prepare(form) {
  const { handle = "", hospital = "" } = form.dataset;

  async function bind() {
    const made = await passkey.create(fromHex(handle), `${hospital} · ${handle.slice(0, 6)}`);
    // Saved first, in case the response is lost.
    wallets.keep({ handle, ...made });
    const field = form.elements.namedItem("wallet");
    if (field instanceof HTMLInputElement) field.value = made.key;
    const code = new FormData(form).get("code");
    if (code) {
      // If this fails, the patient signs in with the new passkey afterwards.
      await fetch("/api/v1/sessions/enrolments", {
        method: "POST",
        headers: { "content-type": "application/json" },
        body: JSON.stringify({ code, key: made.key }),
      }).catch(() => undefined);
    }
    form.submit();
  }

  form.addEventListener("submit", (event) => {
    event.preventDefault();
    // A second tap would overwrite the passkey that is being enrolled.
    event.submitter?.setAttribute("disabled", "");
    bind().catch((fault) => {
      complain(form, fault);
      enable(form);
    });
  });
  enable(form);
}

const form = document.querySelector("form[data-enrol]");
if (form instanceof HTMLFormElement) prepare(form);
