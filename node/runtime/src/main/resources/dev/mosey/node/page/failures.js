// Loads and shows why the tasks of an array failed.
import { Lines } from "./ansi.js";
import { get, output } from "./api.js";
import { code, div, h, h2, section, span } from "./html.js";
import { ID, NODE } from "./lists.js";
import { isMine } from "./login.js";
import { countTasks, FAILED } from "./states.js";
import { outcome } from "./status.js";
import { Table } from "./table.js";

/** @typedef {import("./states.js").Job} Job */

export const FAILURES_MAX = 20;
const TAIL_BYTES = 400;

/** Falls back to stdout, into which sbatch merges stderr. */
async function lastLine(id) {
  for (const stream of ["stderr", "stdout"]) {
    const path = "/jobs/" + id + "/output?limit=" + TAIL_BYTES + "&stream=" + stream;
    const head = await output(path), lines = new Lines();
    lines.add((head.size > TAIL_BYTES ? await output(path + "&offset=" + (head.size - TAIL_BYTES)) : head).bytes);
    const line = lines.all.findLast(({ text }) => text.trim());
    if (line) { return line.text; }
  }
  return null;
}

/**
 * Returns the failed tasks with their last line of output, which is read once per attempt.
 * @type {(job: Job, indices: number[], previous: Job[]) => Promise<Job[]>}
 */
export async function readFailures(job, indices, previous) {
  if (indices.length === 0) { return []; }
  const { items } = await get("/jobs?brief=true&ids=" + indices.map((index) => job.id + "." + index));
  return Promise.all(items.filter(({ state }) => FAILED.includes(state)).map(async (task) => {
    const known = previous.find(({ id, incarnation }) => id === task.id && incarnation === task.incarnation);
    return { ...task, lastLine: known ? known.lastLine : isMine(job) && await lastLine(task.id) };
  }));
}

const COLUMNS = [
  ID, NODE, { title: "Error", style: "prose bad", value: (task) => outcome(task) || task.state },
  { title: "Last output", style: "prose wide", value: (task) => task.lastLine && code(task.lastLine) },
];

const INPUT = { title: "Input", style: "prose", value: (task) => task.options?.input && code(task.options.input) };

/** @param {{job: Job, tasks: Job[]}} properties */
export function Failures({ job, tasks }) {
  const total = countTasks(job, FAILED);
  return total > 0 && tasks.length > 0 && section({ class: "errors" },
    div({ class: "heading" }, h2("Failed tasks"),
      total > tasks.length && span({ class: "quiet" }, "first " + tasks.length + " of " + total.toLocaleString("en"))),
    h(Table, { name: "Failed tasks", rows: tasks,
      columns: tasks.some((task) => task.options?.input) ? [ID, INPUT, ...COLUMNS.slice(1)] : COLUMNS }));
}
