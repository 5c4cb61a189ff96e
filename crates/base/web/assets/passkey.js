// @ts-check
// Passkeys. They sign the digests of transactions, after the device has verified the person.

import { toHex } from "./bytes.js";
import { Fault } from "./messages.js";

/** COSE's number for ECDSA on P-256 with SHA-256. */
const ES256 = -7;

/**
 * The relying party for which passkeys of this ledger sign. The genesis names it. It is asked for
 * at once, because browsers show their dialogue only shortly after a click.
 */
const party = fetch("/api/v1/genesis")
  .then((answer) => (answer.ok ? answer.text() : ""))
  .then((genesis) => /^\[relying-party\]\s+id = "([^"]+)"/m.exec(genesis)?.[1] ?? location.hostname)
  .catch(() => location.hostname);

/**
 * Makes a passkey for an account.
 *
 * @param {Uint8Array<ArrayBuffer>} account the account's id
 * @param {string} name what the device shows for it
 * @returns {Promise<{credential: string, key: string}>} the credential's id, and the public key as
 *   the ledger writes it
 */
export async function create(account, name) {
  const made = await navigator.credentials.create({
    publicKey: {
      rp: { id: await party, name: "Medveil" },
      user: { id: account, name, displayName: name },
      pubKeyCredParams: [{ type: "public-key", alg: ES256 }],
      // The ledger checks no certificates of devices: they would tell which device it is.
      attestation: "none",
      authenticatorSelection: { residentKey: "preferred", userVerification: "required" },
      // Nothing is proven by making a passkey, so the challenge has no meaning.
      challenge: crypto.getRandomValues(new Uint8Array(32)),
    },
  });
  if (!(made instanceof PublicKeyCredential)) throw new Fault("unsupported");
  const answer = /** @type {AuthenticatorAttestationResponse} */ (made.response);
  const der = answer.getPublicKey();
  if (!der || answer.getPublicKeyAlgorithm() !== ES256) throw new Fault("unsupported");
  return { credential: toHex(made.rawId), key: `webauthn:${toHex(compress(new Uint8Array(der)))}` };
}

/**
 * The compressed point of a public key: x, and whether y is odd (SEC 1, 2.3.3).
 *
 * @param {Uint8Array} der SubjectPublicKeyInfo, which ends with 4, x and y
 */
function compress(der) {
  const point = der.slice(-65);
  if (point[0] !== 4) throw new Fault("unsupported");
  const odd = (point[64] ?? 0) & 1;
  return new Uint8Array([2 + odd, ...point.slice(1, 33)]);
}

/**
 * Signs a digest.
 *
 * @param {Uint8Array<ArrayBuffer>} digest
 * @param {Uint8Array<ArrayBuffer>} [credential] the passkey; without it, the person chooses one
 * @param {AbortSignal} [signal] ends the attempt
 */
export async function sign(digest, credential, signal) {
  const found = await navigator.credentials.get({
    signal,
    publicKey: {
      challenge: digest,
      rpId: await party,
      userVerification: "required",
      allowCredentials: credential ? [{ type: "public-key", id: credential }] : [],
    },
  });
  if (!(found instanceof PublicKeyCredential)) throw new Fault("unsupported");
  const answer = /** @type {AuthenticatorAssertionResponse} */ (found.response);
  return {
    credential: toHex(found.rawId),
    account: answer.userHandle ? toHex(answer.userHandle) : undefined,
    authenticatorData: answer.authenticatorData,
    clientData: answer.clientDataJSON,
    signature: answer.signature,
  };
}
