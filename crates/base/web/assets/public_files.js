// @ts-check
// Puts a member's card or a public key into a form, or generates a key. Secrets are never sent.

import { toHex } from "./bytes.js";
import { complain, enable } from "./messages.js";
import { say } from "./notices.js";

const MAX_BYTES = 64 << 10;

/**
 * The text of a file that a Windows editor may have saved again, if it is readable.
 *
 * @param {File} file
 */
async function decode(file) {
  if (file.size > MAX_BYTES) return "";
  const bytes = new Uint8Array(await file.arrayBuffer());
  const marked = { "255,254": "utf-16le", "254,255": "utf-16be" }[bytes.slice(0, 2).join()];
  for (const encoding of marked ? [marked] : ["utf-8", "gb18030"]) {
    try {
      return new TextDecoder(encoding, { fatal: true }).decode(bytes).trim();
    } catch {
      // The next encoding may fit.
    }
  }
  return "";
}

/** @param {string} text */
function objection(text) {
  if (/^\s*secret\s*=|PRIVATE KEY|BEGIN AGE|age-encryption/m.test(text))
    return say("This file holds a private key, so it was not sent.", "该文件含有私钥，未予上传。");
  if (text) return "";
  return say("The file is empty, over 64 KiB, or not text.", "文件为空、超过 64 KiB 或不是文本。");
}

/**
 * Downloads a new key file, and returns its public key.
 *
 * @param {string} account the account whose key it replaces, if any
 */
async function generateKey(account) {
  const made = await crypto.subtle.generateKey("Ed25519", true, ["sign", "verify"]);
  const pair = /** @type {CryptoKeyPair} */ (made);
  const key = toHex(await crypto.subtle.exportKey("raw", pair.publicKey));
  // The seed follows a header of 16 bytes (RFC 8410, 7).
  const secret = toHex((await crypto.subtle.exportKey("pkcs8", pair.privateKey)).slice(16, 48));
  const fields = { kind: "account", suite: "ed25519", public: `ed25519:${key}`, secret, account };
  const lines = Object.entries(fields).map(([name, value]) => value && `${name} = "${value}"\n`);
  const href = URL.createObjectURL(new Blob(lines, { type: "application/octet-stream" }));
  const download = `medveil-${key.slice(0, 8)}.key`;
  Object.assign(document.createElement("a"), { href, download }).click();
  // The download must start before the browser leaves the page.
  await new Promise((resolve) => setTimeout(resolve, 500));
  return fields.public;
}

/**
 * @param {HTMLFormElement} form
 * @param {HTMLInputElement} input
 */
async function submit(form, input) {
  const field = form.elements.namedItem(input.dataset.publicFile ?? "");
  const [file, alert] = [input.files?.[0], form.querySelector("p[role=alert]")];
  if (!(field instanceof HTMLInputElement) || !alert) return;
  if (file) {
    const text = await decode(file);
    alert.textContent = objection(text);
    if (alert.textContent) return;
    field.value = text;
  } else if (form.dataset.newKey !== undefined) {
    field.value ||= await generateKey(form.dataset.newKey);
  }
  form.submit();
}

for (const input of document.querySelectorAll("input")) {
  const { form } = input;
  if (!form || !input.dataset.publicFile) continue;
  /** @type {Promise<void> | undefined} */
  let running;
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    running ??= submit(form, input)
      .catch((fault) => complain(form, fault))
      .finally(() => (running = undefined));
  });
  enable(form);
}
