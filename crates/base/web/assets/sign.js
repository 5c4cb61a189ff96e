// @ts-check
// Signs a transaction: the page has a draft for each key of the account, and this browser has one
// of the keys.

import { fromHex, toHex } from "./bytes.js";
import * as keyFile from "./key_file.js";
import { Fault, complain, enable } from "./messages.js";
import * as passkey from "./passkey.js";
import * as wallets from "./wallets.js";

/** @param {HTMLFormElement} form */
function prepare(form) {
  /** @type {NodeListOf<HTMLInputElement>} */
  const drafts = form.querySelectorAll("input[data-key]");

  /**
   * Signs a draft with its preparation and follow-up. Nothing is sent unless all are signed.
   *
   * @param {HTMLInputElement} draft
   * @param {(digest: Uint8Array<ArrayBuffer>) => Promise<Record<string, string>>} sign
   */
  async function send(draft, sign) {
    const { before, beforeDigest = "", digest = "", next, nextDigest = "" } = draft.dataset;
    const first = before ? { ...(await sign(fromHex(beforeDigest))), draft: before } : {};
    const preparation = Object.entries(first).map(([name, value]) => [`before_${name}`, value]);
    const signed = [{ ...(await sign(fromHex(digest))), draft: draft.value }];
    if (next) signed.push({ ...(await sign(fromHex(nextDigest))), draft: next });
    for (const earlier of form.querySelectorAll(".signed")) earlier.remove();
    for (const [name, value] of [...preparation, ...signed.flatMap(Object.entries)]) {
      const field = document.createElement("input");
      Object.assign(field, { type: "hidden", className: "signed", name, value });
      form.append(field);
    }
    form.submit();
  }

  async function withPasskey() {
    const known = wallets.all();
    /** @param {HTMLInputElement} draft */
    const wallet = (draft) => known.find((wallet) => wallet.key === draft.dataset.key);
    const possible = [...drafts].filter((draft) => draft.dataset.key?.startsWith("webauthn:"));
    // A browser that does not know the passkey leaves the choice to the person.
    const draft = possible.find(wallet) ?? possible[0];
    if (!draft) throw new Fault("other");
    const credential = wallet(draft)?.credential;
    await send(draft, async (digest) => {
      const made = await passkey.sign(digest, credential ? fromHex(credential) : undefined);
      return {
        authenticator_data: toHex(made.authenticatorData),
        client_data: toHex(made.clientData),
        signature: toHex(made.signature),
      };
    });
  }

  /** @param {keyFile.FileKey} key */
  async function withKey(key) {
    const draft = [...drafts].find((draft) => draft.dataset.key === key.key);
    if (!draft) throw new Fault("other");
    await send(draft, async (digest) => ({ signature: await key.sign(digest) }));
  }

  form.addEventListener("submit", (event) => {
    event.preventDefault();
    withPasskey().catch((fault) => complain(form, fault));
  });
  keyFile.onKey(form, withKey);
  enable(form);
  // Only a page of this site may lead straight to the passkey.
  const isOurs = document.referrer.startsWith(`${location.origin}/`);
  if ("atOnce" in form.dataset && isOurs && form.querySelector("button:not([type])")) {
    withPasskey().catch((fault) => complain(form, fault));
  }
}

const form = document.querySelector("form[data-sign]");
if (form instanceof HTMLFormElement) prepare(form);
