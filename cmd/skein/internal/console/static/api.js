// Calls to the server. The login token is in sessionStorage, which only this tab and
// origin can read. A cookie would also reach the other ports of the host.
import { store, stored } from "./storage.js";

// The comment that marks the statements of the views.
export const mark = "/* console */";

// If the browser stores nothing, a login lasts until the next reload.
let login = stored("token");
const setLogin = (token) => store("token", (login = token));
export const hasLogin = () => login !== "";
export const forgetLogin = () => setLogin("");

// read returns the reply in a response. A file precedes the reply, and its length follows in 16 digits.
async function read(response) {
  if (response.headers.get("Content-Type") === "application/json") return response.json();
  const body = await response.blob(), length = Number(await body.slice(-16).text());
  const reply = JSON.parse(await body.slice(length, -16).text());
  if (reply.result) reply.result.file = body.slice(0, length);
  return reply;
}

// call returns the result of an operation, or throws an error with the server's fields.
// It runs in session, if given, and updates that object. The window receives the event
// "unauthenticated" if the gateway wants a login. A file that comes with the result is its field file.
export async function call(operation, fields, { session, signal, keepalive } = {}) {
  const token = login;
  const body = JSON.stringify({ token, ...fields, session: session?.token }); // The token comes first, so that a long body is accepted.
  let response, reply;
  try {
    response = await fetch(`console/api/${operation}`, { method: "POST", headers: { "Content-Type": "application/json" }, body, signal, keepalive });
    if (response.ok) reply = await read(response);
  } catch (error) {
    if (signal?.aborted && signal.reason.name !== "TimeoutError") throw error;
    throw new Error(response ? "The answer is incomplete: the connection has ended, or the browser has no room for it." : "The server does not answer. Check that Skein is running.", { cause: error });
  }
  if (!response.ok) throw new Error(await response.text());
  const current = token === login;
  if (current && reply.token) setLogin(reply.token);
  if (session) Object.assign(session, { token: reply.session, inTransaction: reply.in_transaction });
  if (!reply.error) return reply.result;
  if (current && reply.error.code === "28000") dispatchEvent(new CustomEvent("unauthenticated", { detail: token && reply.error }));
  throw Object.assign(new Error(), reply.error);
}

// select runs a query of a view outside the editor's session. It returns an object per row.
export async function select(sql, ...params) {
  const result = await call("query", { sql: `${mark} ${sql}`, params }, { signal: AbortSignal.timeout(60e3) });
  const rows = result.rows.map((row) => Object.fromEntries(result.columns.map((c, i) => [c.name, row[i]])));
  return Object.assign(rows, { cut: result.cut });
}
