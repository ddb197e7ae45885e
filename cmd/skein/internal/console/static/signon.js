// Single sign-on by the code flow. The tab keeps the state, the nonce and the verifier of its one
// attempt. So only this tab can finish it, and any gateway can serve its return.
import { call } from "./api.js";
import { store, stored } from "./storage.js";

const attemptLife = 10 * 60e3;

// The key "signon" is "in" after a single sign-on, and "out" after its logout.
export const signedOut = () => stored("signon") === "out";
export const noteLogout = () => stored("signon") && store("signon", "out");
export const notePasswordLogin = () => store("signon", "");

// providerName returns the host of the gateway's provider, or "" if there is none.
export async function providerName() {
  const provider = await call("signon", {});
  return provider ? new URL(provider.issuer).host : "";
}

// beginSignOn leaves for the provider's page. After a logout, the provider asks for credentials again.
export async function beginSignOn() {
  const { page, attempt } = await call("authorize", { attempt: { redirect: location.origin + location.pathname }, again: signedOut() });
  if (!store("attempt", JSON.stringify({ attempt, view: location.hash, until: Date.now() + attemptLife }))) {
    throw new Error("Single sign-on needs the browser's storage, which is full or forbidden.");
  }
  location.assign(page);
}

// finishSignOn logs in if the provider has sent the browser to this page.
export async function finishSignOn() {
  const answer = new URLSearchParams(location.search);
  if (!answer.has("state") || !(answer.has("code") || answer.has("error"))) return;
  const begun = JSON.parse(stored("attempt") || "null"), own = begun?.attempt.state === answer.get("state");
  history.replaceState(null, "", location.pathname + (own ? begun.view : ""));
  if (!own) throw new Error("This sign-in did not begin in this tab, or it is already over. Sign in again.");
  store("attempt", "");
  if (answer.has("error")) {
    const reason = [answer.get("error"), answer.get("error_description")].filter(Boolean).join(": ");
    throw new Error(`The provider has refused the sign-in (${reason.slice(0, 400)}).`);
  }
  if (Date.now() > begun.until) throw new Error("The sign-in has taken more than 10 minutes. Sign in again.");
  store("signon", "out"); // If the gateway refuses this user, the next attempt can be another one's.
  await call("redeem", { attempt: begun.attempt, code: answer.get("code") });
  store("signon", "in");
}
