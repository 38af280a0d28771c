// The Jobs table, with filters and bulk actions, and its first rows for the overview.
import { JobActions } from "./actions.js";
import { count } from "./format.js";
import { a, button, Component, div, h, h1, h2, input, label, p, pure, section, span } from "./html.js";
import { JOB_COLUMNS } from "./lists.js";
import { isMine } from "./login.js";
import { isOver, STATE_FILTERS } from "./states.js";
import { matching, sorted, Table } from "./table.js";

const OVERVIEW_ACTIVE_ROWS = 12, OVERVIEW_FINISHED_ROWS = 4;

/** Running arrays with waiting tasks are listed in queue order; the table shows running jobs first. */
const runningFirst = (jobs) => jobs.toSorted((one, other) => isQueuedOrOver(one) - isQueuedOrOver(other));
const isQueuedOrOver = (job) => job.state === "waiting" || job.state === "held" || isOver(job);

const placeholder = (isLoading, text) => p({ class: "panel empty" }, isLoading ? "Loading ..." : text);

export const RecentJobs = pure(({ jobs, isLoading }) => {
  const active = runningFirst(jobs.filter((job) => !isOver(job)));
  const rows = [...active.slice(0, OVERVIEW_ACTIVE_ROWS), ...jobs.filter(isOver).slice(0, OVERVIEW_FINISHED_ROWS)];
  return section({ class: "jobs" },
    div({ class: "heading" }, h2("Jobs"), rows.length < jobs.length && span({ class: "quiet" }, rows.length + " shown"),
      a({ class: "more", href: "#/jobs" }, "All jobs")),
    rows.length > 0 ? h(Table, { name: "Jobs", columns: JOB_COLUMNS, rows })
      : placeholder(isLoading, "No jobs yet. Press Submit, or run 'mosq submit'."));
});

/** @param {{filter: import("./route.js").Filter, onFilter: (filter: import("./route.js").Filter) => void}} properties */
const Filters = ({ filter, onFilter }) => div({ class: "filters" },
  div({ class: "segments", role: "group", "aria-label": "State" }, Object.entries(STATE_FILTERS).map(([state, { title }]) =>
    button({ type: "button", "aria-pressed": state === filter.state, onClick: () => onFilter({ ...filter, state }) }, title))),
  button({ type: "button", "aria-pressed": filter.mine, onClick: () => onFilter({ ...filter, mine: !filter.mine }) }, "Mine"),
  input({ id: "find", type: "search", placeholder: "Search name, ID or user", "aria-label": "Search jobs", value: filter.text,
    maxLength: 200, onInput: ({ target }) => onFilter({ ...filter, text: target.value }) }));

export class Jobs extends Component {
  state = { order: null };
  /** @type {Set<string>} */
  #selectedIds = new Set();
  /** The row from which a click with Shift extends the selection. */
  #anchorId = null;

  #select(jobs, isSelected) {
    for (const { id } of jobs) {
      if (isSelected) { this.#selectedIds.add(id); } else { this.#selectedIds.delete(id); }
    }
    this.forceUpdate();
  }

  #selectRow(jobs, job, { shiftKey, target }) {
    const index = jobs.indexOf(job), anchor = shiftKey ? jobs.findIndex(({ id }) => id === this.#anchorId) : -1;
    this.#anchorId = job.id;
    this.#select(anchor < 0 ? [job] : jobs.slice(Math.min(index, anchor), Math.max(index, anchor) + 1), target.checked);
  }

  #selectionColumn(jobs) {
    const { size } = this.#selectedIds;
    return {
      style: "select",
      header: label(input({ type: "checkbox", "aria-label": "Select all shown jobs", disabled: jobs.length === 0,
        checked: size > 0 && size === jobs.length, indeterminate: size > 0 && size < jobs.length,
        onClick: ({ target }) => this.#select(jobs, target.checked) })),
      render: (job) => isMine(job) && label(input({ type: "checkbox", "aria-label": "Select " + job.id,
        checked: this.#selectedIds.has(job.id), onClick: (event) => this.#selectRow(jobs, job, event) })),
    };
  }

  render({ store: { listing, user }, steer, onFilter, onMore }, { order }) {
    const { filter, limit, isLoading, rows: { items, hasMore } } = listing;
    const inState = items.filter((job) => STATE_FILTERS[filter.state].matches(job) && (!filter.mine || job.user === user));
    const found = matching(filter.state === "waiting" ? inState : runningFirst(inState), filter.text);
    const rows = sorted(found, order).slice(0, limit);
    // A bulk action must never affect a job that the table does not show.
    const selected = rows.filter(({ id }) => this.#selectedIds.has(id));
    this.#selectedIds = new Set(selected.map(({ id }) => id));
    return section({ class: "jobs list selectable" },
      div({ class: "heading" }, h1("Jobs"), span({ class: "quiet", role: "status" },
        (rows.length < inState.length ? rows.length + " of " : "") + count(inState.length, "job") + (hasMore ? " loaded" : ""))),
      h(Filters, { filter, onFilter }),
      rows.length === 0 ? placeholder(isLoading, "No matching jobs.")
        : h(Table, { name: "Jobs", columns: [this.#selectionColumn(rows.filter(isMine)), ...JOB_COLUMNS], rows, order,
          onSort: (next) => this.setState({ order: next }) }),
      (hasMore || found.length > limit) && p({ class: "paging quiet" }, button({ type: "button", onClick: onMore }, "Show more"),
        hasMore && "Sorting and searching cover the loaded jobs. An exact name also finds the others."),
      selected.length > 0 && div({ class: "bulk" }, span(selected.length + " selected"),
        button({ type: "button", class: "plain", onClick: () => this.#select(selected, false) }, "Clear"),
        h(JobActions, { steer, jobs: selected })));
  }
}
