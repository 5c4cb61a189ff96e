// @ts-check
// Key files of accounts. They are read and used in the browser, and never sent.

import { fromHex, toHex } from "./bytes.js";
import { Fault } from "./messages.js";

/** What comes before the 32 bytes of an Ed25519 key in PKCS #8 (RFC 8410, 7). */
const PKCS8 = fromHex("302e020100300506032b657004220420");

/**
 * @typedef {object} FileKey
 * @property {string} key the public key as the ledger writes it
 * @property {string | undefined} account the account, if the key is not its first one
 * @property {(digest: Uint8Array<ArrayBuffer>) => Promise<string>} sign gives the signature as hex
 */

/**
 * @param {File} file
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
