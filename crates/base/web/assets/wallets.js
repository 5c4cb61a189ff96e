// @ts-check
// Remembers which passkey signs for which patient account. Nothing here is secret.

/**
 * @typedef {object} Wallet
 * @property {string} handle
 * @property {string} credential the passkey's id
 * @property {string} key the public key as the ledger writes it
 */

const PLACE = "medveil-wallets";

/** @returns {Wallet[]} */
export function all() {
  try {
    const found = JSON.parse(localStorage.getItem(PLACE) ?? "[]");
    return Array.isArray(found) ? found : [];
  } catch {
    return [];
  }
}

/** @param {Wallet} wallet */
export function keep(wallet) {
  const others = all().filter((other) => other.handle !== wallet.handle);
  localStorage.setItem(PLACE, JSON.stringify([...others, wallet]));
}
