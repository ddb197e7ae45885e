// A real OpenID Connect provider on the loopback interface. It prints its issuer. Each line of the standard
// input is a JSON object that changes its state, and is answered with a line. It ends with that input.
//
// The library's own pages load fonts from another host, so this file replaces them all.
import { generateKeyPairSync, randomUUID } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import Provider from "oidc-provider";

const state = {
  groups: {}, // by user
  life: 3600, // of new tokens, in seconds
  clock: 0, // seconds that the token endpoint is ahead
  redirects: ["http://127.0.0.1/callback"],
};
const now = Date.now;
let ahead = 0;
Date.now = () => now() + ahead * 1000;

const newKey = () => ({ ...generateKeyPairSync("ec", { namedCurve: "P-256" }).privateKey.export({ format: "jwk" }), kid: randomUUID() });
const keys = [{ ...generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey.export({ format: "jwk" }), kid: "first" }];
const algorithm = () => (keys[0].kty === "RSA" ? "RS256" : "ES256");

const page = (body) => `<!doctype html><title>Provider</title><link rel="icon" href="data:,">${body}`;
const claims = (user) => ({ email: user, email_verified: true, groups: state.groups[user] ?? [] });
const client = (id) => ({
  client_id: id, token_endpoint_auth_method: "none", redirect_uris: state.redirects, id_token_signed_response_alg: algorithm(),
  grant_types: ["authorization_code", "refresh_token", "urn:ietf:params:oauth:grant-type:device_code"],
});
const formPage = (ctx, form) => (ctx.body = page(form));

// A public client's refresh token is replaced at each use, and a second use ends the whole grant.
function build() {
  const built = new Provider(issuer, {
    clients: [client("skein"), client("other")],
    jwks: { keys },
    cookies: { keys: ["only for tests"] },
    claims: { email: ["email", "email_verified"], profile: ["groups"] },
    conformIdTokenClaims: false,
    findAccount: (_, user) => ({ accountId: user, claims: () => ({ sub: user, ...claims(user) }) }),
    extraTokenClaims: (_, token) => claims(token.accountId),
    ttl: { IdToken: () => state.life, AccessToken: () => state.life, DeviceCode: 600, Grant: 86400, Interaction: 600, RefreshToken: 86400, Session: 86400 },
    renderError: (ctx, out) => formPage(ctx, `<p>${out.error}`),
    clientBasedCORS: () => false,
    features: {
      devInteractions: { enabled: false },
      rpInitiatedLogout: { enabled: false },
      revocation: { enabled: true },
      deviceFlow: { enabled: true, userCodeInputSource: formPage, userCodeConfirmSource: formPage, successSource: (ctx) => formPage(ctx, "Done") },
      resourceIndicators: {
        enabled: true,
        getResourceServerInfo: (_, audience) => ({ scope: "", audience, accessTokenFormat: "jwt", jwt: { sign: { alg: algorithm() } } }),
      },
    },
  });
  built.use(async (ctx, next) => {
    await next();
    if (ctx.body?.device_code) ctx.body.interval = 1; // The default is 5 s.
  });
  return built;
}

// interact asks for the user's name, and then grants all that the client wants.
async function interact(request, response) {
  const { params, session, prompt } = await provider.interactionDetails(request, response);
  if (request.method === "GET" && prompt.name === "login") {
    response.setHeader("Content-Type", "text/html");
    return response.end(page(`<form method="post"><input name="login"><button id="allow">Allow</button><button id="deny" name="deny" value="1">Deny</button></form>`));
  }
  const form = new URLSearchParams(await text(request));
  if (form.has("deny")) return provider.interactionFinished(request, response, { error: "access_denied", error_description: "<b>not today</b>" });
  const accountId = form.get("login") ?? session.accountId, grant = new provider.Grant({ accountId, clientId: params.client_id });
  grant.addOIDCScope(params.scope);
  await provider.interactionFinished(request, response, { login: { accountId }, consent: { grantId: await grant.save() } });
}

const server = createServer((request, response) => {
  ahead = request.url === "/token" ? state.clock : 0;
  if (!request.url.startsWith("/interaction/")) return provider.callback()(request, response);
  interact(request, response).catch((error) => response.writeHead(500).end(String(error)));
});
const listen = (port) => once(server.listen(port, "127.0.0.1"), "listening");
await listen(Number(process.argv[2]));
const { port } = server.address(), issuer = `http://127.0.0.1:${port}`;
let provider = build();
console.log(`ready ${issuer}`);

for await (const line of createInterface({ input: process.stdin })) {
  const { rotate, up, ...changes } = JSON.parse(line);
  Object.assign(state, changes);
  if (rotate) keys.unshift(newKey()); // The first key signs.
  if (rotate || changes.redirects) provider = build(); // Sessions and grants are shared.
  if (up === true) await listen(port);
  if (up === false) server.close().closeAllConnections();
  console.log(`ready ${issuer}`);
}
process.exit();
