// Groups and counts task states. All views count with these functions, so their figures agree.

/** @typedef {Record<string, any>} Job a job or task as in share/schema/job.json */

export const RUNNING = ["starting", "running", "moving"];
export const PENDING = ["waiting", "held"];
export const FAILED = ["failed", "lost"];
export const ACTIVE = [...RUNNING, ...PENDING, "frozen", "unknown"];
export const FINISHED = ["done", "cancelled", ...FAILED];

/** The states that are counted together, keyed by the state that names and colours the group. */
const GROUPS = { done: ["done"], failed: FAILED, cancelled: ["cancelled"], running: ["running", "moving"],
  starting: ["starting"], frozen: ["frozen"], unknown: ["unknown"], waiting: ["waiting"], held: ["held"] };

const DISPLAY_NAMES = { frozen: "suspended", moving: "migrating" };

/** @type {(state: string) => string} */
export const stateName = (state) => DISPLAY_NAMES[state] || state;

/** @type {(job: Job) => boolean} */
export const isOver = (job) => FINISHED.includes(job.state);

/** @type {(job: Job, states?: string[]) => number} */
export const countTasks = ({ tasks, state }, states = [...ACTIVE, ...FINISHED]) =>
  tasks ? states.reduce((sum, name) => sum + (tasks[name] || 0), 0) : Number(states.includes(state));

/** @type {(jobs: Job[]) => Record<string, number>} */
export const countByGroup = (jobs) => Object.fromEntries(Object.entries(GROUPS).map(([group, states]) =>
  [group, jobs.reduce((sum, job) => sum + countTasks(job, states), 0)]));

/**
 * Returns the slots that a node's tasks occupy, one per requested core. A starting task may be
 * prefetched and still wait for its slot.
 * @type {(node: {slots: number}, tasks?: Job[]) => number}
 */
export const slotsInUse = (node, tasks = []) => Number(tasks.filter(({ state }) => state !== "starting")
  .reduce((sum, task) => sum + (task.exclusive ? node.slots : task.resources?.cores ?? 1), 0).toFixed(2));

const hasTasks = (states) => (job) => countTasks(job, states) > 0;

/**
 * The Jobs table's filters, with the states to request from the queue and from the history.
 * @type {Record<string, {title: string, matches: (job: Job) => boolean, active?: string[], finished?: string[]}>}
 */
export const STATE_FILTERS = {
  all: { title: "All", matches: () => true, active: ACTIVE, finished: FINISHED },
  running: { title: "Running", matches: hasTasks([...RUNNING, "unknown"]), active: [...RUNNING, "unknown"] },
  waiting: { title: "Waiting", matches: hasTasks([...PENDING, "frozen"]), active: [...PENDING, "frozen"] },
  failed: { title: "Failed", matches: hasTasks(FAILED), active: ACTIVE, finished: FAILED },
  finished: { title: "Finished", matches: isOver, finished: FINISHED },
};

/** Returns all nodes of a task. */
export const hostsOf = (task) => task.options?.hosts?.split(",") ?? [task.host];
