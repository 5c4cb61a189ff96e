// @ts-check
// Key files of accounts. They are read and used in the browser, and never sent.

import { fromHex, toHex } from "./bytes.js";
import * as demo from "./demo.js";
import { Fault, complain } from "./messages.js";

/** What comes before the 32 bytes of an Ed25519 key in PKCS #8 (RFC 8410, 7). */
const PKCS8 = fromHex("302e020100300506032b657004220420");

/**
 * @typedef {object} FileKey
 * @property {string} key the public key as the ledger writes it
 * @property {string | undefined} account the account, if the key is not its first one
 * @property {(digest: Uint8Array<ArrayBuffer>) => Promise<string>} sign gives the signature as hex
 */

/**
 * @param {Blob} file
 * @returns {Promise<FileKey>}
 */
export async function open(file) {
  // A key file has a few hundred bytes.
  const text = file.size > 10_000 ? "" : await file.text();
  if (text.startsWith("age-encryption.org/") || text.startsWith("-----BEGIN AGE"))
    throw new Fault("locked");
  /** @param {string} name */
  const field = (name) => new RegExp(`^\\s*${name}\\s*=\\s*"([^"]*)"`, "m").exec(text)?.[1];
  const [kind, suite, key, secret] = [
    field("kind"),
    field("suite"),
    field("public"),
    field("secret"),
  ];
  if (kind !== "account" || !key || !secret) throw new Fault("unreadable");
  if (suite !== "ed25519") throw new Fault("sm2");
  const bytes = new Uint8Array([...PKCS8, ...fromHex(secret)]);
  const secretKey = await crypto.subtle.importKey("pkcs8", bytes, "Ed25519", false, ["sign"]);
  return {
    key,
    account: field("account"),
    sign: async (digest) => toHex(await crypto.subtle.sign("Ed25519", secretKey, digest)),
  };
}

/** The key of the demo person whom this browser is playing. */
export async function held() {
  const text = demo.person()?.key;
  return text ? open(new Blob([text])) : undefined;
}

/**
 * Calls `use` when the person chooses a key file, or agrees to use the demo's key.
 *
 * @param {HTMLElement} container
 * @param {(key: FileKey) => unknown} use
 */
export function onKey(container, use) {
  /** @param {Blob} file */
  const run = (file) =>
    open(file)
      .then(use)
      .catch((fault) => complain(container, fault));
  const input = container.querySelector("[data-key-file]");
  if (!(input instanceof HTMLInputElement)) return;
  input.addEventListener("change", () => {
    const file = input.files?.[0];
    // Clearing the field lets the person choose the same file again after an error.
    if (file) void run(file).then(() => (input.value = ""));
  });
  const [offer, text] = [container.querySelector("[data-held-key]"), demo.person()?.key];
  if (!offer || !text) return;
  offer.querySelector("button")?.addEventListener("click", () => void run(new Blob([text])));
  offer.removeAttribute("hidden");
  input.closest("label")?.setAttribute("hidden", "");
}
