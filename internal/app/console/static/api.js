// Calls to the server. The login token is in sessionStorage, which only this tab and
// origin can read. A cookie would also reach the other ports of the host.

// The comment that marks the statements of the views.
export const mark = "/* console */";

export const hasLogin = () => sessionStorage.getItem("token") !== null;
export const forgetLogin = () => sessionStorage.removeItem("token");

// call returns the result of an operation, or throws an error with the server's fields.
// It runs in session, if given, and updates that object. The window receives the event
// "unauthenticated" if the gateway wants a login.
export async function call(operation, fields, { session, signal, keepalive } = {}) {
  const token = sessionStorage.getItem("token") ?? "";
  const body = JSON.stringify({ ...fields, token, session: session?.token });
  let response;
  try {
    response = await fetch(`console/api/${operation}`, { method: "POST", headers: { "Content-Type": "application/json" }, body, signal, keepalive });
  } catch (error) {
    throw signal?.aborted ? error : new Error("The server does not answer. Check that Skein is running.");
  }
  if (!response.ok) throw new Error(await response.text());
  const reply = await response.json();
  const current = token === (sessionStorage.getItem("token") ?? "");
  if (current && reply.token) sessionStorage.setItem("token", reply.token);
  if (session) Object.assign(session, { token: reply.session, inTransaction: reply.in_transaction });
  if (!reply.error) return reply.result;
  if (current && reply.error.code === "28000") dispatchEvent(new CustomEvent("unauthenticated", { detail: token && reply.error }));
  throw Object.assign(new Error(), reply.error);
}

// select runs a query of a view outside the editor's session. It returns an object per row.
export async function select(sql, ...params) {
  const result = await call("query", { sql: `${mark} ${sql}`, params });
  const rows = result.rows.map((row) => Object.fromEntries(result.columns.map((c, i) => [c.name, row[i]])));
  return Object.assign(rows, { cut: result.cut });
}
