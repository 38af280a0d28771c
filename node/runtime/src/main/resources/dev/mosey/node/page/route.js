// Converts between URL fragments and views.
import { STATE_FILTERS } from "./states.js";

/**
 * @typedef {{state: string, mine: boolean, text: string}} Filter
 * @typedef {{view: "overview"|"jobs"|"job"|"node"|"moves", name?: string, filter: Filter}} Route
 */

/** @type {Filter} */
export const NO_FILTER = { state: "all", mine: false, text: "" };

/** The paths of the Jobs table, with the state filter that each implies. */
const JOB_PATHS = { jobs: "all", processes: "running", queue: "waiting", ended: "finished" };

function decode(text) {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

/** @type {(fragment: string) => Route} */
export function parseRoute(fragment) {
  const [, path, name, query] = /^#\/(\w+)\/?([^?]*)(.*)$/.exec(fragment) || [];
  if (Object.hasOwn(JOB_PATHS, path)) {
    const parameters = new URLSearchParams(query), state = parameters.get("state");
    return { view: "jobs", filter: {
      state: Object.hasOwn(STATE_FILTERS, state) ? state : JOB_PATHS[path],
      mine: parameters.get("mine") === "true",
      text: parameters.get("q") || "",
    } };
  }
  if (name && ["job", "node", "machine"].includes(path)) {
    return { view: path === "job" ? "job" : "node", name: decode(name), filter: NO_FILTER };
  }
  return { view: path === "moves" ? "moves" : "overview", filter: NO_FILTER };
}

/** @type {(filter: Partial<Filter>) => string} */
export function jobsLink({ state = "all", mine, text }) {
  const query = String(new URLSearchParams({ ...(state !== "all" && { state }), ...(mine && { mine }), ...(text && { q: text }) }));
  return "#/jobs" + (query && "?" + query);
}
