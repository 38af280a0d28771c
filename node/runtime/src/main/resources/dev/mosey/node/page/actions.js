// Decides which actions apply to a job, and runs them on one job or on a selection.
import { send, Unreachable } from "./api.js";
import { blockingIds, DependencyWatch, retryable } from "./dependencies.js";
import { count, local } from "./format.js";
import { button, div, h, input, label, span } from "./html.js";
import { isMine, priorityMin } from "./login.js";
import { askWhere, canMigrate, migrationTargets } from "./move.js";
import { countTasks, FAILED, isOver, PENDING, RUNNING } from "./states.js";
import { inWords } from "./steer.js";

/**
 * @typedef {import("./states.js").Job} Job
 * @typedef {import("./steer.js").Steer} Steer
 */

const ERRORS_SHOWN_MAX = 3;

const describe = (jobs) => jobs.length === 1 ? jobs[0].id : count(jobs.length, "job");
const sumTasks = (jobs, states) => jobs.reduce((sum, job) => sum + countTasks(job, states), 0);
const post = (action, body) => ({ id }) => send("POST", "/jobs/" + id + "/" + action, body);
const migrate = (target) => ({ id }) => send("POST", "/processes/" + id + "/migrate", { target });

/** A job action's message omits the ID, and a migration's message includes it. */
const replyText = ({ id, changed, message }) => local(changed === undefined ? message : id + ": " + message);

/**
 * Sends the request for each job, and reports the successes and refusals in one message.
 * @type {(steer: Steer, jobs: Job[], request: (job: Job) => Promise<any>, summarize: (jobs: Job[]) => string) => Promise<void>}
 */
async function apply(steer, jobs, request, summarize) {
  const changed = [], errors = [], warnings = new Set();
  let reply;
  steer.say("Updating " + describe(jobs) + " ...");
  for (const [index, job] of jobs.entries()) {
    try {
      reply = await request(job);
      if (reply.warning) { warnings.add(local(reply.warning)); }
      // A retried job is cancelled again at once if its dependency is still unsuccessful.
      if (reply.message && (reply.changed === 0 || reply.state === "cancelled" && reply.cause === "dependency_failed")) {
        errors.push(job.id + ": " + reply.message);
      } else {
        changed.push(job);
      }
    } catch (error) {
      if (error instanceof Unreachable) {
        errors.unshift(describe(jobs.slice(index)) + ": " + inWords(error));
        break;
      }
      errors.push((jobs.length > 1 ? job.id + ": " : "") + inWords(error));
    }
  }
  steer.say([
    changed.length > 0 && (jobs.length === 1 && reply.message ? replyText(reply) : summarize(changed)),
    ...errors.slice(0, ERRORS_SHOWN_MAX),
    errors.length > ERRORS_SHOWN_MAX && "and " + count(errors.length - ERRORS_SHOWN_MAX, "more error"),
    ...[...warnings].slice(0, ERRORS_SHOWN_MAX),
    warnings.size > ERRORS_SHOWN_MAX && "and " + count(warnings.size - ERRORS_SHOWN_MAX, "more warning"),
  ].filter(Boolean).join("\n"), errors.length > 0 || warnings.size > 0);
  steer.look();
}

function cancellationCost(jobs) {
  const started = sumTasks(jobs, [...RUNNING, "frozen", "unknown"]), pending = sumTasks(jobs, PENDING);
  return [started > 0 && count(started, "task") + " will be killed and lose all progress.",
    pending > 0 && count(pending, "waiting task") + " will not run."].filter(Boolean).join(" ");
}

const confirmCancel = (steer, jobs) => steer.ask({
  title: "Cancel " + describe(jobs) + "?", does: "Yes, cancel", danger: true,
  // Tasks may start while the dialog is open.
  text: () => cancellationCost(steer.store.latest(jobs)),
  // Waiting jobs go first, or they would start in the slots that the others free.
  run: () => apply(steer, jobs.toSorted((one, other) => countTasks(one, RUNNING) - countTasks(other, RUNNING)),
    post("cancel"), (done) => "Cancelling " + describe(done)),
});

const retry = (steer, jobs) => apply(steer, jobs, post("retry"), (done) => "Requeued " + describe(done));

const confirmRetryAll = (steer, jobs) => steer.ask({
  title: "Retry all tasks of " + describe(jobs) + "?", does: "Yes, retry",
  text: count(sumTasks(jobs), "task") + " will run again, including " + sumTasks(jobs, ["done"]) + " that succeeded.",
  run: () => retry(steer, jobs),
});

function askForPriority(steer, jobs) {
  let { priority } = jobs[0];
  steer.ask({
    title: "Priority of " + describe(jobs), does: "Set priority", text: "Jobs with lower values start first. The default is 50.",
    body: () => label("Priority ", input({ type: "number", min: priorityMin(), max: 1_000_000, required: true, autofocus: true,
      defaultValue: priority, onInput: ({ target }) => { priority = target.valueAsNumber; } })),
    run: () => apply(steer, jobs, post("priority", { priority }), (done) => "Set the priority of " + describe(done) + " to " + priority),
  });
}

/** Excludes array tasks: a priority belongs to the whole job, and so does a hold on older homes. */
const isJobWith = (states) => (job) => job.task === undefined && countTasks(job, states) > 0;

/** A job that was attached to a terminal cannot run again without its client. */
const isRepeatable = (job) => job.cant_move !== "attached";

/** True if only the task's host answers for it, and not its home or a standby. */
const lacksHome = (store, job) => ["home_unreachable", "cancelled_on_host"].includes(job.cause)
  && store.nodes.some((node) => node.name === job.home && node.state !== "up");

/**
 * @type {{name: string, worksOnHost?: boolean, needsDependencies?: boolean, appliesTo: (job: Job) => boolean,
 *   run: (steer: Steer, jobs: Job[]) => void, style?: string}[]}
 */
const ACTIONS = [
  { name: "Hold", appliesTo: isJobWith(["waiting"]),
    run: (steer, jobs) => apply(steer, jobs, post("hold"),
      (done) => "Held " + describe(done) + (sumTasks(done, RUNNING) > 0 ? "; running tasks continue" : "")) },
  { name: "Release", appliesTo: isJobWith(["held"]),
    run: (steer, jobs) => apply(steer, jobs, post("release"), (done) => "Released " + describe(done)) },
  { name: "Priority", appliesTo: isJobWith(PENDING), run: askForPriority },
  { name: "Freeze", appliesTo: (job) => !job.array && job.state === "running",
    run: (steer, jobs) => apply(steer, jobs, migrate("freeze"), (done) => "Suspended " + describe(done)) },
  { name: "Resume", appliesTo: (job) => !job.array && job.state === "frozen" && !(job.frozen === "owner" && job.host),
    run: (steer, jobs) => apply(steer, jobs, migrate("continue"), (done) => "Resumed " + describe(done)) },
  { name: "Retry", needsDependencies: true,
    appliesTo: (job) => isRepeatable(job) && !job.array && isOver(job) && job.state !== "done", run: retry },
  { name: "Retry failed tasks", appliesTo: (job) => Boolean(job.array) && countTasks(job, FAILED) > 0,
    run: (steer, jobs) => apply(steer, jobs, post("retry", { failed_only: true }),
      (done) => "Requeued the failed tasks of " + describe(done)) },
  { name: "Retry all tasks", needsDependencies: true,
    appliesTo: (job) => Boolean(job.array) && isOver(job) && countTasks(job, ["cancelled"]) > 0, run: confirmRetryAll },
  { name: "Cancel", worksOnHost: true, appliesTo: (job) => !isOver(job), run: confirmCancel, style: "danger" },
];

/**
 * Offers each action that applies to at least one of the jobs, with a count if there are several.
 * @param {{steer: Steer, jobs: Job[], dependencies: import("./dependencies.js").JobsById}} properties
 */
export function ActionButtons({ steer, jobs, dependencies }) {
  const { store } = steer, allowed = store.link === "lost" ? [] : jobs.filter(isMine);
  const withHome = allowed.filter((job) => !lacksHome(store, job));
  const isMigratable = jobs.length === 1 && withHome.some((job) => canMigrate(job) && migrationTargets(store, job).length > 0);
  const blockingId = jobs.length === 1 && withHome.flatMap((job) => blockingIds(job, dependencies)).find((id) => dependencies.has(id));
  return div({ class: "actions", role: "toolbar", "aria-label": "Actions for " + describe(jobs) },
    blockingId && span({ class: "quiet" }, "To retry this job, first retry its dependency " + blockingId + "."),
    isMigratable && button({ type: "button", onClick: () => askWhere(steer, store, jobs[0]) }, "Migrate"),
    ACTIONS.map(({ name, worksOnHost, needsDependencies, appliesTo, run, style }) => {
      const candidates = (worksOnHost ? allowed : withHome).filter(appliesTo);
      const targets = needsDependencies ? retryable(candidates, dependencies) : candidates;
      return targets.length > 0 && button({ key: name, type: "button", class: style, onClick: () => run(steer, targets) },
        name + (jobs.length > 1 ? " (" + targets.length + ")" : ""));
    }));
}

/** @param {{steer: Steer, jobs: Job[]}} properties */
export const JobActions = ({ steer, jobs }) =>
  h(DependencyWatch, { jobs, view: (dependencies) => h(ActionButtons, { steer, jobs, dependencies }) });
