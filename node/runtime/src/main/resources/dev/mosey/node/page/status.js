// Renders a job's state, progress and outcome.
import { duration, local, until } from "./format.js";
import { span } from "./html.js";
import { ACTIVE, countByGroup, countTasks, FINISHED, isOver, stateName } from "./states.js";

/** @typedef {import("./states.js").Job} Job */

/** @param {Job} job */
export const stateBadge = ({ state }) => span({ class: "badge " + state }, stateName(state));

/**
 * Returns the elapsed time of the latest attempt, if the job has started.
 * @type {(job: Job) => number | undefined}
 */
export const runSeconds = (job) => job.run_seconds
  ?? (job.started && Math.max(0, new Date(job.ended || Date.now()) - new Date(job.started)) / 1000);

/**
 * Returns the finished share from 0 to 1, if the job is an array or reports "40%" or "4/10".
 * @type {(job: Job) => number | undefined}
 */
export function progressShare(job) {
  if (job.tasks) { return countTasks(job, FINISHED) / countTasks(job); }
  const [, percent] = /(\d+(?:\.\d+)?) ?%/.exec(job.progress) || [];
  const [, done, total] = /(\d+)(?: ?\/ ?| of )([1-9]\d*)/.exec(job.progress) || [];
  const share = percent ? percent / 100 : done / total;
  if (!(share <= 1)) { return undefined; }
  return job.state === "done" ? 1 : share;
}

/** @param {Job} job */
export function progressBar(job) {
  const share = progressShare(job);
  if (share === undefined) { return null; }
  const percent = Math.floor(100 * share + 1e-9);
  const text = job.tasks ? countTasks(job, FINISHED) + "/" + countTasks(job) : percent + "%";
  const parts = job.tasks
    ? [...Object.entries(countByGroup([job])).filter(([state]) => FINISHED.includes(state)), ["waiting", countTasks(job, ACTIVE)]]
    : [[job.state, percent], ["waiting", 100 - percent]];
  return span({ class: "progress", role: "progressbar", "aria-label": "Progress of " + job.id, "aria-valuenow": percent, "aria-valuetext": text },
    span({ class: "bar" }, parts.map(([state, size]) => size > 0 && span({ class: state, style: { flexGrow: size } }))),
    span(text));
}

/**
 * Returns why a job finished, such as "exit 3"; empty if the state says it all.
 * @type {(job: Job) => string}
 */
export function outcome({ exit = {}, reason, state }) {
  // For this cause, exit.why keeps an old text that programs compare.
  const why = exit.cause === "not_saved" ? undefined : exit.why;
  const parts = [reason, why, exit.signal && "signal " + exit.signal, exit.code && "exit " + exit.code];
  return local([...new Set(parts)].filter((part) => part && part !== state).join(", "));
}

/**
 * Explains the job's state in one line.
 * @type {(job: Job) => string}
 */
export function stateDetail(job) {
  if (isOver(job)) { return outcome(job); }
  const counts = job.tasks ? Object.entries(countByGroup([job])).filter(([state, size]) => size > 0 && !FINISHED.includes(state)) : [];
  return [
    counts.map(([state, size]) => size.toLocaleString("en") + " " + stateName(state)).join(", "),
    // Older homes keep the reason for a requeue while the task runs again.
    (job.tasks || job.state !== "running" || job.cause === "migrating") && (job.cause === "array_limit" ? "array limit reached" : local(job.reason)),
    job.starts && "starts in about " + until(job.starts),
    job.quiet_seconds > 0 && "no output for " + duration(job.quiet_seconds),
  ].filter(Boolean).join(" · ");
}
