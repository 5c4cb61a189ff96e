// @ts-check
// Stores form drafts so that they survive a closed tab, but not a closed browser or a sign-out.
// localStorage gets only AES-GCM ciphertext. The key is in a session cookie.

import { fromHex, toHex } from "./bytes.js";
import { cookie } from "./notices.js";

const PREFIX = "medveil-draft";
const IV_BYTES = 12;

/** @typedef {Record<string, string[]>} Draft the values of each field */

/** Erases all drafts and their key. */
export function clear() {
  document.cookie = `${PREFIX}=; Path=/; Max-Age=0`;
  for (const name of Object.keys(localStorage)) {
    if (name.startsWith(PREFIX)) localStorage.removeItem(name);
  }
}

/**
 * The storage of one form.
 *
 * @param {string} form its identity, which is stored only as a keyed hash
 */
export async function open(form) {
  if (!cookie(PREFIX)) {
    clear();
    const fresh = toHex(crypto.getRandomValues(new Uint8Array(32)));
    const secure = location.protocol === "https:" ? "; Secure" : "";
    document.cookie = `${PREFIX}=${fresh}; Path=/; SameSite=Strict${secure}`;
  }
  const [secret, { subtle }, utf8] = [cookie(PREFIX) ?? "", crypto, new TextEncoder()];
  const name = `${PREFIX}-${toHex(await subtle.digest("SHA-256", utf8.encode(secret + form)))}`;
  const cipher = { name: "AES-GCM" };
  const key = await subtle.importKey("raw", fromHex(secret), cipher, false, ["encrypt", "decrypt"]);
  return {
    name,
    /** @param {Draft} draft */
    async write(draft) {
      const iv = crypto.getRandomValues(new Uint8Array(IV_BYTES));
      const plain = utf8.encode(JSON.stringify(draft));
      const sealed = await subtle.encrypt({ ...cipher, iv }, key, plain);
      localStorage.setItem(name, toHex(iv) + toHex(sealed));
    },
    /** @returns {Promise<Draft | undefined>} */
    read() {
      const stored = fromHex(localStorage.getItem(name) ?? "");
      return subtle
        .decrypt({ ...cipher, iv: stored.slice(0, IV_BYTES) }, key, stored.slice(IV_BYTES))
        .then((plain) => JSON.parse(new TextDecoder().decode(plain)))
        .catch(() => undefined);
    },
  };
}
