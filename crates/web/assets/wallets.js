// @ts-check
// The wallets of this browser: which passkey signs for which handle. Nothing in it is secret, since
// the private keys are in the device.

/**
 * @typedef {object} Wallet
 * @property {string} handle
 * @property {string} credential the passkey's id
 * @property {string} key the public key as the ledger writes it
 * @property {string} name the hospital
 * @property {boolean} bound whether the ledger has shown the key for the handle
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
