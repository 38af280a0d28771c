// The columns of the page's tables, and the searchable lists of tasks and migrations.
import { bytes, clock, count, downtime, duration, local, moveReason } from "./format.js";
import { a, Component, div, h, h1, input, p, section, small, span } from "./html.js";
import { countTasks, FAILED, hostsOf, stateName } from "./states.js";
import { progressBar, progressShare, runSeconds, stateBadge, stateDetail } from "./status.js";
import { label } from "./store.js";
import { matching, sorted, Table } from "./table.js";

const ROWS_MAX = 300;

export const jobLink = (id, text = id) => a({ href: "#/job/" + id }, text);
export const nodeLink = (name) => name && a({ href: "#/node/" + name }, name);
export const hostLinks = (task) => hostsOf(task).map((name, index) => [index > 0 && ", ", nodeLink(name)]);

const numberColumn = (title, value, format, style = "") => ({ title, value, descending: true, style: "numeric " + style,
  render: (item) => value(item) === undefined ? null : format(value(item)) });

export const ID = { title: "ID", style: "id", value: (job) => job.id, render: ({ id }) => id && jobLink(id) };
export const NODE = { title: "Node", value: (job) => job.host, render: hostLinks };
const NAME = { title: "Name", style: "name", value: label,
  render: (job) => [jobLink(job.id, label(job)), small({ class: job.cause === "unschedulable" ? "bad" : "" }, stateDetail(job))] };
const STATE = { title: "State", style: "state", value: (job) => stateName(job.state), render: stateBadge };
const USER = { title: "User", value: (job) => job.user };
const TIME = numberColumn("Time", runSeconds, duration);
const CPU_TIME = numberColumn("CPU time", (job) => job.cpu_seconds, duration, "optional");
const MEMORY = numberColumn("Memory", (job) => job.rss_bytes || undefined, bytes, "optional");
const updated = (job) => job.ended || job.started || job.submitted;

export const JOB_COLUMNS = [
  ID, NAME, STATE,
  { title: "Progress", style: "share", descending: true, value: progressShare, render: progressBar },
  numberColumn("Failed", (job) => countTasks(job, FAILED) || undefined, (failed) => failed.toLocaleString("en"), "failures"),
  NODE, USER, { title: "Priority", style: "numeric optional", value: (job) => job.priority }, TIME, CPU_TIME, MEMORY,
  { title: "Since", style: "numeric optional", descending: true, value: updated, render: (job) => clock(updated(job)) },
];

export const TASK_COLUMNS = [
  ID, NAME, STATE, NODE, USER, TIME,
  numberColumn("CPU", (job) => runSeconds(job) > 0 && job.cpu_seconds !== undefined ? job.cpu_seconds / runSeconds(job) : undefined,
    (share) => Math.round(100 * share) + "%"),
  CPU_TIME, MEMORY, numberColumn("Migrations", (job) => job.moved, String, "migrations"),
];

const MOVE_COLUMNS = [
  ID, { title: "At", descending: true, value: (move) => move.at, render: (move) => clock(move.at) },
  { title: "From", value: (move) => move.from }, { title: "To", value: (move) => move.to },
  numberColumn("Downtime", (move) => move.pause_seconds, downtime),
  { title: "Reason", value: moveReason },
  { title: "Outcome", style: "prose", value: (move) => move.outcome === "moved" ? "migrated" : local(move.outcome) },
];

export class List extends Component {
  state = { text: "", order: null };

  render({ items, columns, name, heading, noun }, { text, order }) {
    const rows = sorted(matching(items, text), order);
    return section({ class: "list" },
      div({ class: "heading" }, heading(name),
        span({ class: "quiet", role: "status" }, (text && rows.length + " of ") + count(items.length, noun)),
        input({ id: "find", type: "search", placeholder: "Search", "aria-label": "Search " + noun + "s", value: text,
          onInput: ({ target }) => this.setState({ text: target.value }) })),
      rows.length > 0 && h(Table, { name, columns, rows: rows.slice(0, ROWS_MAX), order, onSort: (next) => this.setState({ order: next }) }),
      rows.length > ROWS_MAX && p({ class: "quiet" }, "and " + (rows.length - ROWS_MAX) + " more"));
  }
}

export const Migrations = ({ moves }) => h(List, { name: "Migrations", heading: h1, noun: "event", columns: MOVE_COLUMNS, items: moves });

export function LastMigration({ moves }) {
  const move = moves.find(({ outcome }) => outcome === "moved");
  return move && a({ class: "moves quiet", href: "#/moves" },
    "Last migration: " + move.id + " " + move.from + " → " + move.to + " at " + clock(move.at));
}
