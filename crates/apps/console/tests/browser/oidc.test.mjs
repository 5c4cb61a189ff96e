// Single sign-on against a real provider. Node and provider are different sites to the browser.
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { generateKeyPairSync, randomUUID, sign } from "node:crypto";
import { once } from "node:events";
import { appendFileSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import Provider from "oidc-provider";
import { chromium } from "playwright-core";

const port = 24000 + (process.pid % 300) * 3;
const url = `http://localhost:${port + 1}`;
const issuer = `http://127.0.0.1:${port + 2}`;
const secret = "a secret: with + and %";
const groups = { anna: ["data", "oversight"], ben: ["canteen"], carl: ["data"] };
const cwd = mkdtempSync(join(tmpdir(), "medveil-oidc-"));
const env = { ...process.env, MEDVEIL_NODE: url, MEDVEIL_ACCOUNT: "h/keys/administrator.key" };
const medveil = (line) => execFileSync(process.env.MEDVEIL, line.split(" "), { cwd, env, stdio: "pipe" });
const newKey = () => generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey;
let browser, node, server, key, visitor, tamper;

/** Starts the provider with a new signing key. It signs in `visitor` without a form. */
async function startProvider() {
  key = newKey();
  const provider = new Provider(issuer, {
    clients: [{ client_id: "medveil", client_secret: secret, redirect_uris: [`${url}/sign-in/oidc/callback`] }],
    jwks: { keys: [{ ...key.export({ format: "jwk" }), kid: randomUUID() }] },
    claims: { groups: ["groups"] },
    pkce: { required: () => true },
    features: { devInteractions: { enabled: false } },
    findAccount: (_, sub) => ({ accountId: sub, claims: () => ({ sub, groups: groups[sub] }) }),
    renderError: (context, error) => { context.body = error; },
  });
  provider.use(async (context, next) => {
    await next();
    if (tamper && context.body?.id_token) context.body.id_token = tamper(context.body.id_token);
  });
  const handle = provider.callback();
  server = createServer(async (request, response) => {
    if (!request.url.startsWith("/interaction/")) return handle(request, response);
    const grant = new provider.Grant({ accountId: visitor, clientId: "medveil" });
    grant.addOIDCScope("openid groups");
    const result = { login: { accountId: visitor }, consent: { grantId: await grant.save() } };
    const next = await provider.interactionResult(request, response, result);
    // A page, so that the way back begins on the provider's site.
    response.setHeader("content-type", "text/html").end(`<meta http-equiv="refresh" content="0;url=${next}">`);
  });
  await once(server.listen(port + 2, "127.0.0.1"), "listening");
}

async function stopProvider() {
  const closed = once(server.close(), "close");
  server.closeAllConnections();
  await closed;
}

async function until(condition) {
  for (let tries = 0; !(await condition().catch(() => false)); tries++) {
    assert.ok(tries < 300, "timeout");
    await sleep(200);
  }
}

/** Signs in with a new browser profile. */
async function signIn(name) {
  visitor = name;
  const page = await browser.newPage({ locale: "en" });
  let callback;
  page.on("request", (request) => { if (request.url().includes("/oidc/callback")) callback = request.url(); });
  await page.goto(`${url}/sign-in?next=/requests`);
  await page.getByRole("link", { name: "Single sign-on" }).click();
  await page.waitForURL((at) => at.pathname === "/requests" || at.searchParams.has("error"));
  const roles = () => page.evaluate(async () => (await (await fetch("/api/v1/sessions/current")).json()).roles);
  return { page, roles, callback, error: new URL(page.url()).searchParams.get("error") };
}

async function refused(name, reason) {
  const { page, roles, error } = await signIn(name);
  assert.deepEqual([error, await roles()], [reason, []]);
  assert.notEqual(await page.getByRole("alert").first().textContent(), "");
  await page.close();
}

before(async () => {
  medveil(`node card h --name H --role hospital --address 127.0.0.1:${port}`);
  writeFileSync(join(cwd, "members.toml"), 'chain = "sso"\ncards = ["h/card.toml"]\nparameters.min-validators = 1');
  medveil("network new --members members.toml --out net");
  medveil("node join --dir h --genesis net/genesis.toml");
  writeFileSync(join(cwd, "h/keys/oidc.secret"), `${secret}\n`, { mode: 0o600 });
  appendFileSync(join(cwd, "h/node.toml"), `[api.oidc]
    issuer = "${issuer}"
    node-url = "${url}"
    client-id = "medveil"
    client-secret-file = "keys/oidc.secret"
    scopes = ["groups"]
    groups = { data = ["steward"], oversight = ["regulator"] }`);
  // The node starts while the provider is down.
  const options = { cwd, stdio: ["pipe", "ignore", "ignore"] };
  node = spawn(process.env.MEDVEIL, ["node", "run", "--dir", "h", "--stop-with-parent"], options);
  await until(async () => (await fetch(`${url}/readyz`)).ok);
  for (const name of ["anna", "ben"]) {
    medveil(`account new --out ${name}.key --public-out ${name}.pub`);
    medveil(`account add --public-key ${name}.pub --login ${name} --capacity administrator`);
  }
  await startProvider();
  browser = await chromium.launch({ executablePath: process.env.CHROMIUM });
});

after(async () => {
  await browser?.close();
  if (server) await stopProvider();
  if (node?.kill()) await once(node, "exit");
  rmSync(cwd, { recursive: true });
});

test("groups narrow the account's roles and never add one", async () => {
  const { page, roles, error } = await signIn("anna");
  assert.deepEqual([error, await roles()], [null, ["steward"]]);
  assert.equal(await page.evaluate(() => performance.getEntriesByType("navigation")[0].responseStatus), 200);
  await refused("ben", "no-role");
  await refused("carl", "no-account");
});

test("a callback works once, and only in its own browser", async () => {
  const { page, callback } = await signIn("anna");
  for (const again of [page, await browser.newPage()]) {
    await again.goto(callback);
    assert.match(again.url(), /error=expired/);
  }
});

test("a token with wrong claims or another signature is rejected", async () => {
  const reissue = (changes, signer = key) => (token) => {
    const [header, claims] = token.split(".");
    const changed = JSON.stringify({ ...JSON.parse(Buffer.from(claims, "base64url")), ...changes });
    const text = `${header}.${Buffer.from(changed).toString("base64url")}`;
    return `${text}.${sign("sha256", Buffer.from(text), signer).toString("base64url")}`;
  };
  const wrong = [{ aud: "other" }, { azp: "other" }, { iss: url }, { nonce: "other" }, { exp: 1 }];
  for (tamper of [...wrong.map((changes) => reissue(changes)), reissue({}, newKey())]) {
    await refused("anna", "rejected");
  }
  tamper = reissue({});
  assert.equal((await signIn("anna")).error, null);
  tamper = undefined;
});

test("sessions and keys outlast an outage, and a rotated key counts at once", async () => {
  const { roles } = await signIn("anna");
  await stopProvider();
  await refused("anna", "unavailable");
  assert.deepEqual(await roles(), ["steward"]);
  medveil("account list --account anna.key");
  await startProvider();
  assert.deepEqual(await (await signIn("anna")).roles(), ["steward"]);
});

test("closing the account ends its session", async () => {
  const { roles } = await signIn("anna");
  medveil("account close anna");
  await until(async () => (await roles()).length === 0);
  await refused("anna", "no-account");
});
