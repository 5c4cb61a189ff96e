// @ts-check
// Makes the one-time key of a challenge. The rows are opened for this key alone, and its secret
// goes into a file of the auditor.

import { toHex } from "./bytes.js";
import { complain, enable } from "./messages.js";

/** The first line of a secret's file, as `medveil audit check` reads it. */
const TITLE = "medveil challenge secret 1";

/** @param {string | undefined} text in base64url */
function toBytes(text = "") {
  const bytes = atob(text.replaceAll("-", "+").replaceAll("_", "/"));
  return Uint8Array.from(bytes, (byte) => byte.charCodeAt(0));
}

/** @returns {Promise<{reader: string, secret: string}>} */
async function makeKey() {
  const pair = await crypto.subtle.generateKey("X25519", true, ["deriveBits"]);
  if (!("privateKey" in pair)) throw new DOMException("no pair of keys", "NotSupportedError");
  const { x, d } = await crypto.subtle.exportKey("jwk", pair.privateKey);
  return { reader: toHex(toBytes(x)), secret: toHex(toBytes(d)) };
}

/**
 * @param {string} name
 * @param {string} text
 */
function save(name, text) {
  const link = document.createElement("a");
  link.href = URL.createObjectURL(new Blob([text], { type: "application/octet-stream" }));
  link.download = name;
  link.click();
}

/** @param {HTMLFormElement} form */
function prepare(form) {
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    makeKey()
      .then(({ reader, secret }) => {
        save(`challenge-of-${reader.slice(0, 16)}.secret`, `${TITLE}\n${secret}\n`);
        const field = form.querySelector("input[name=reader]");
        if (field instanceof HTMLInputElement) field.value = reader;
        // The browser must have begun to save the file before it leaves the page.
        setTimeout(() => form.submit(), 500);
      })
      .catch((fault) => complain(form, fault));
  });
  enable(form);
}

const form = document.querySelector("form[data-challenge]");
if (form instanceof HTMLFormElement) prepare(form);
