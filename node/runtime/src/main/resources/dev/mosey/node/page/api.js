// The one place that asks the node.
const API = "/mosey/v1";
const KEPT = "mosey-token";
const PATIENCE_MS = 30_000;
/** For actions on tasks and nodes, during which the node may wait for a migration. */
const MIGRATION_TIMEOUT_MS = 120_000;

/** The node's refusal, in its words. */
export class Problem extends Error {
  constructor(status, problem) {
    super(problem.title || "request failed with HTTP status " + status);
    this.status = status;
    this.code = problem.code;
    this.hint = problem.hint;
  }

  /** Whether the token is not the cluster's, or not any more. */
  get isStranger() { return this.status === 401 || this.status === 403 && this.code !== "denied"; }
}

/** No response arrived, so the request may or may not have taken effect. */
export class Unreachable extends Error {
  constructor(cause) {
    super("node unreachable: no response from " + location.host, { cause });
    this.hint = "check the node with 'mosctl status', then try again";
  }
}

const unreachable = (cause) => { throw new Unreachable(cause); };

export const currentToken = () => sessionStorage.getItem(KEPT);

export const showToken = (token) => sessionStorage.setItem(KEPT, token);

// The token comes in the fragment, which browsers never send; session.js passes it to other tabs.
export function takeToken() {
  const given = new URLSearchParams(location.hash.slice(1)).get("token");
  if (given) {
    showToken(given);
    history.replaceState(null, "", location.pathname);
  }
  return Boolean(given);
}

export const hasToken = () => sessionStorage.getItem(KEPT) !== null;

/** Who one is, as a token of one's own says; null: it is the cluster's, which may do everything. */
export function person() {
  const [, content, signature] = (sessionStorage.getItem(KEPT) || "").split(".");
  if (!signature) { return null; }
  try {
    const bytes = atob(content.replaceAll("-", "+").replaceAll("_", "/"));
    return JSON.parse(new TextDecoder().decode(Uint8Array.from(bytes, (sign) => sign.charCodeAt(0))));
  } catch {
    return { user: "", administrator: false }; // the node will say what is wrong with it
  }
}

export const forgetToken = () => sessionStorage.removeItem(KEPT);

/** Browsers open few connections to one place, for all tabs together: a hidden one needs none. */
export const toBeSeen = () => new Promise((resume) => {
  const look = () => {
    if (document.hidden) { return; }
    document.removeEventListener("visibilitychange", look);
    resume();
  };
  document.addEventListener("visibilitychange", look);
  look();
});

async function ask(method, path, { body, headers, signal = AbortSignal.timeout(PATIENCE_MS) } = {}) {
  const answer = await fetch(API + path, {
    method,
    signal,
    cache: "no-store",
    body: body === undefined ? undefined : JSON.stringify(body),
    headers: {
      Authorization: "Bearer " + sessionStorage.getItem(KEPT),
      ...(body === undefined ? {} : { "Content-Type": "application/json" }),
      ...headers,
    },
  }).catch(unreachable);
  if (answer.ok) { return answer; }
  throw new Problem(answer.status, await answer.json().catch(() => ({})));
}

export const get = async (path) => (await ask("GET", path)).json().catch(unreachable);
export async function send(method, path, body, headers) {
  const signal = path.startsWith("/jobs") ? undefined : AbortSignal.timeout(MIGRATION_TIMEOUT_MS);
  return (await ask(method, path, { body, headers, signal })).json().catch(unreachable);
}

/** A part of what a process has written: its bytes, where they begin, how much there is, and its state. */
export async function output(path, signal) {
  const answer = await ask("GET", path, { signal });
  return {
    bytes: new Uint8Array(await answer.arrayBuffer().catch(unreachable)),
    offset: Number(answer.headers.get("Mosey-Offset")),
    size: Number(answer.headers.get("Mosey-Size")),
    state: answer.headers.get("Mosey-State"),
    incarnation: Number(answer.headers.get("Mosey-Incarnation")),
  };
}

/** A whole file that a job has left behind. */
export async function file(id, name) {
  const path = "/jobs/" + id + "/file?name=" + encodeURIComponent(name) + "&offset=", parts = [];
  for (let offset = 0, all = 1; offset < all;) {
    const { bytes, size } = await output(path + offset);
    if (bytes.length === 0) { break; }
    parts.push(bytes);
    offset += bytes.length;
    all = size;
  }
  return new Blob(parts);
}

/** Reads all stored output of one stream, up to its size at the first request. */
export async function wholeOutput(id, stream) {
  const path = "/jobs/" + id + "/output?stream=" + stream;
  let part = await output(path);
  const { size, incarnation } = part, parts = [part.bytes];
  while (part.bytes.length > 0 && part.offset + part.bytes.length < size) {
    part = await output(path + "&attempt=" + incarnation + "&offset=" + (part.offset + part.bytes.length));
    parts.push(part.bytes);
  }
  return new Blob(parts);
}

function parse(block) {
  const event = { data: "" };
  for (const line of block.split("\n")) {
    if (line.startsWith("id: ")) { event.id = line.slice(4); }
    if (line.startsWith("data: ")) { event.data += line.slice(6); }
  }
  return event;
}

/** Follows the events from the one with this id, or from now on, until the stream ends; calls told(data, id). */
export async function events(lastId, signal, opened, told) {
  // EventSource can't send the token in a header, so the stream is read by hand.
  const answer = await ask("GET", "/events", { signal, headers: lastId ? { "Last-Event-ID": lastId } : {} });
  opened();
  const reader = answer.body.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (;;) {
    const { value, done } = await reader.read();
    if (done) { return; }
    const blocks = (rest + value).split("\n\n");
    rest = blocks.pop();
    for (const { id, data } of blocks.map(parse)) {
      told(data ? JSON.parse(data) : null, id);
    }
  }
}
