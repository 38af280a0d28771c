// Finds the dependencies that would cancel a finished job again as soon as it is retried.
import { get } from "./api.js";
import { Component } from "./html.js";
import { Reader } from "./reader.js";
import { countTasks, FAILED, isOver } from "./states.js";

/**
 * @typedef {import("./states.js").Job} Job
 * @typedef {Map<string, Job | null>} JobsById null for a job that could not be read
 */

const POLL_MS = 2000;
const UNSUCCESSFUL = [...FAILED, "cancelled"];

/** Tests, for each kind of dependency that can fail, whether the other job's state rules it out. */
const IS_UNSATISFIABLE = {
  ok: (other) => countTasks(other, UNSUCCESSFUL) > 0,
  each: (other) => countTasks(other, UNSUCCESSFUL) === countTasks(other),
  not_ok: (other) => other.state === "done",
};

/** Older homes report no kinds, so their jobs are never blocked. */
const unmet = (job) => (isOver(job) && job.dependencies || []).filter(({ kind, met }) => !met && kind in IS_UNSATISFIABLE);

/**
 * Returns the IDs of the job's dependencies that cannot be satisfied, or have not been read yet.
 * @type {(job: Job, known: JobsById) => string[]}
 */
export const blockingIds = (job, known) => unmet(job)
  .filter(({ id, kind }) => !known.has(id) || known.get(id) && IS_UNSATISFIABLE[kind](known.get(id))).map(({ id }) => id);

/**
 * Returns the jobs that can be retried together, oldest first, because later ones may depend on it.
 * @type {(jobs: Job[], known: JobsById) => Job[]}
 */
export function retryable(jobs, known) {
  const retriedIds = new Set();
  return jobs.toSorted((one, other) => new Date(one.submitted) - new Date(other.submitted)).filter((job) =>
    blockingIds(job, known).every((id) => retriedIds.has(known.get(id)?.job ?? id)) && retriedIds.add(job.id));
}

/** Polls the unmet dependencies of `jobs`, which the table may not have loaded, and passes them to `view`. */
export class DependencyWatch extends Component {
  state = { known: new Map() };
  #reader = new Reader(() => this.#read(), POLL_MS);

  #ids() { return [...new Set(this.props.jobs.flatMap(unmet).map(({ id }) => id))]; }

  async #read() {
    const known = new Map();
    for (const id of this.#ids()) {
      known.set(id, this.props.jobs.find((job) => job.id === id) ?? await get("/jobs/" + id).catch(() => null));
    }
    this.setState({ known });
    return known.size > 0;
  }

  componentDidMount() { this.#reader.now(); }

  componentDidUpdate() {
    if (this.#ids().some((id) => !this.state.known.has(id))) { this.#reader.soon(); }
  }

  componentWillUnmount() { this.#reader.end(); }

  render({ view }, { known }) { return view(known); }
}
