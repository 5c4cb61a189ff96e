// @ts-check
// Signs people in: their key signs a challenge of the node.

import { fromHex, toBase64Url } from "./bytes.js";
import * as demo from "./demo.js";
import * as drafts from "./draft_store.js";
import * as keyFile from "./key_file.js";
import { Fault, complain, enable } from "./messages.js";
import * as passkey from "./passkey.js";
import * as wallets from "./wallets.js";

/**
 * @param {string} method
 * @param {string} path
 * @param {unknown} [body]
 */
async function ask(method, path, body) {
  const answer = await fetch(`/api/v1/${path}`, {
    method,
    headers: body ? { "content-type": "application/json" } : {},
    body: body ? JSON.stringify(body) : null,
  });
  const text = await answer.text();
  const value = text ? JSON.parse(text) : {};
  if (answer.ok) return value;
  const isChinese = document.documentElement.lang.startsWith("zh");
  throw new Fault((isChinese ? value.title_zh : value.title) || "failed");
}

/** @param {keyFile.FileKey} key */
async function withKey(key) {
  const { challenge, digest } = await ask("POST", "sessions/challenges", {});
  // The number of the suite comes before the signature. That of Ed25519 is 0.
  const signature = `00${await key.sign(fromHex(digest))}`;
  await ask("POST", "sessions", { challenge, key: key.key, account: key.account, signature });
}

async function withPasskey() {
  const { challenge, digest } = await ask("POST", "sessions/challenges", {});
  const made = await passkey.sign(fromHex(digest));
  const wallet = wallets.all().find((wallet) => wallet.credential === made.credential);
  const account = wallet?.handle ?? made.account;
  if (!account) throw new Fault("other");
  const parts = {
    authenticator_data: toBase64Url(made.authenticatorData),
    client_data: toBase64Url(made.clientData),
    signature: toBase64Url(made.signature),
  };
  // The node finds the key among those of the account.
  await ask("POST", "sessions", { challenge, account, passkey: parts });
}

/** @param {HTMLElement} place */
function prepare(place) {
  /** @param {Promise<void>} attempt */
  const then = (attempt) =>
    attempt
      .then(() => location.assign(place.dataset.next ?? "/"))
      .catch((fault) => complain(place, fault));
  keyFile.onKey(place, (key) => then(withKey(key)));
  place.querySelector("[data-passkey]")?.addEventListener("click", () => void then(withPasskey()));
  place.querySelector("[data-leave]")?.addEventListener("click", () => {
    drafts.clear();
    demo.leave();
    void then(ask("DELETE", "sessions/current").then(() => undefined));
  });
  enable(place);
}

const place = document.querySelector("[data-session]");
if (place instanceof HTMLElement) prepare(place);
