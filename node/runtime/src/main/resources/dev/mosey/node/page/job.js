// One job, whole: what it is, what has become of it, what it writes.
import { a, code, dd, details, div, dl, dt, h, h1, h2, li, ol, p, section, small, span, summary, time, ul } from "./html.js";
import { JobActions } from "./actions.js";
import { Usage } from "./curves.js";
import { Elements } from "./elements.js";
import { Failures } from "./failures.js";
import { FileList } from "./files.js";
import { amounts, bytes, clock, downtime, duration, local, moveReason, quoted, since } from "./format.js";
import { hostLinks, jobLink, List, TASK_COLUMNS } from "./lists.js";
import { isMine } from "./login.js";
import { Output } from "./output.js";
import { isOver, PENDING } from "./states.js";
import { outcome, progressBar, runSeconds, stateBadge, stateDetail } from "./status.js";
import { inWords } from "./steer.js";
import { label } from "./store.js";

const seconds = (from, to) => (new Date(to) - new Date(from)) / 1000;

const FAILED_MOVES_MAX = 10;

/** Returns a task's latest failed migrations, which its home does not record. The entries may repeat. */
function failedMoves(job, entries) {
  const failed = entries.filter(({ id, at, outcome: result }) => id === job.id && result !== "moved" && seconds(job.submitted, at) >= 0);
  return [...new Map(failed.map((move) => [Date.parse(move.at), move])).values()]
    .sort((one, other) => seconds(one.at, other.at)).slice(0, FAILED_MOVES_MAX);
}

/** What happened to it, in order: [{ at, what, more, host, bad }]; host is where it was from then on. */
export function story(job, ledger) {
  const moves = (job.moves || []).filter((move) => move.at);
  const steps = [{ at: job.submitted, what: "submitted by " + job.user }];
  const runs = [...(job.attempts || []), ...(job.started && job.host ? [{ host: job.host, started: job.started }] : [])];
  // The home keeps only the latest attempts, and none after a retry of many array tasks. A gap in
  // the attempt numbers may also come from a host that refused the task.
  steps[0].mayHideAttempts = job.incarnation > runs.length + moves.length
    && (job.task !== undefined || job.restarts > (job.attempts || []).length);
  runs.forEach((run, number) => {
    // It is kept where it was in the end; where it began says the first move from there.
    const first = moves.find((move) => seconds(run.started, move.at) >= 0 && !(run.ended && seconds(run.ended, move.at) > 0));
    const host = first ? first.from : run.host;
    const verb = number === 0 ? "started" : runs[number - 1].resumed_from ? "resumed" : "restarted";
    steps.push({ at: run.started, what: verb + " on " + host, host, more: [runs.length > 1 && "attempt " + (run.incarnation ?? job.incarnation)] });
    if (run.ended) {
      const isSuspended = run.cause === "frozen";
      steps.push({ at: run.ended, what: isSuspended ? "suspended" : "requeued", more: [local(run.reason)], bad: !isSuspended, isSuspended });
    }
  });
  for (const move of [...moves, ...failedMoves(job, ledger)]) {
    const went = !move.outcome || move.outcome === "moved";
    steps.push({
      at: move.at,
      what: went ? "migrated from " + move.from + " to " + move.to : "did not migrate to " + move.to,
      more: [went ? moveReason(move) : move.outcome,
        move.pause_seconds !== undefined && "paused " + downtime(move.pause_seconds),
        move.realised_gain_seconds !== undefined && "saved " + duration(Math.max(0, move.realised_gain_seconds))],
      host: went ? move.to : move.from,
      bad: !went,
      isFailedMove: !went,
    });
  }
  steps.sort((one, other) => seconds(other.at, one.at));
  if (job.ended) {
    steps.push({ at: job.ended, what: job.state, bad: job.state !== "done", more: [outcome(job)] });
  }
  return steps;
}

const Timeline = ({ job, ledger }) => {
  const steps = story(job, ledger);
  const end = job.ended || new Date().toISOString();
  const all = Math.max(0.001, seconds(job.submitted, end));
  const spans = steps.filter((step) => !step.isFailedMove && (step.what !== job.state || !job.ended)).map((step, at, list) => ({
    share: seconds(step.at, at + 1 < list.length ? list[at + 1].at : end) / all,
    state: step.host ? "running" : step.isSuspended ? "frozen" : "waiting",
    text: step.host || (step.isSuspended ? "suspended" : step.mayHideAttempts ? "waiting or earlier attempts" : "waiting"),
  }));
  return section({ class: "panel timeline", "aria-labelledby": "timeline" },
    h2({ id: "timeline" }, "Timeline ", span({ class: "quiet" }, duration(all))),
    !job.array && div({ class: "spans", "aria-hidden": true }, spans.map(({ share, state, text }) =>
      span({ class: state, title: text, style: { flexGrow: share } }, share > 0.08 && text))),
    ol(steps.map((step) => li(time({ dateTime: step.at }, clock(step.at)), " ",
      span({ class: step.bad ? "bad" : "" }, step.what),
      small({ class: "quiet" }, (step.more || []).filter(Boolean).join(", "))))));
};

const fact = (name, value) => value !== undefined && value !== false && value !== "" && [dt(name), dd(value)];

const CONDITIONS = { ok: "succeeds", any: "finishes", not_ok: "fails", start: "starts", each: "succeeds, task by task" };

/** Older homes report only the IDs. */
const dependencies = (job) => (job.dependencies || job.after?.map((id) => ({ id })))
  ?.map(({ id, kind, met }) => div(jobLink(id), " ", CONDITIONS[kind] || kind, met && span({ class: "quiet" }, " (met)")));

const copyState = ({ home, options: { copied_from: origin, results } }) => `${home} has the files of ${origin}; ` + ({
  unfinished: "results return as tasks finish",
  pending: `the results return when ${origin} is reachable`,
  blocked: "the results cannot return",
  returned: "the results have returned",
  discarded: "the results were discarded",
}[results] ?? results);

const Facts = ({ job }) => dl({ class: "facts" },
  fact("Command", job.command && code(job.command.map(quoted).join(" "))),
  fact("Directory", job.cwd && code(job.cwd)),
  fact("Copy", job.options?.results && copyState(job)),
  fact("User", job.user),
  fact("Slurm job ID", job.slurm && job.number),
  fact("Starts after", dependencies(job)),
  fact("Singleton", job.singleton && "waits for earlier jobs with the same name"),
  fact("Requested", [amounts(job.resources), job.gpu_type, job.exclusive && "a whole node"].filter(Boolean).join(", ")),
  fact("GPUs", job.options?.gpus),
  fact("Input", job.options?.input && code(job.options.input)),
  fact("Time limit", job.time_limit_seconds && duration(job.time_limit_seconds)),
  fact("Migration", job.move),
  fact("Estimated memory", job.expected_memory_mb > 0 && bytes(job.expected_memory_mb * 1048576) + " per task"),
  fact("Priority", job.priority),
  fact("CPU time", job.cpu_seconds !== undefined && duration(job.cpu_seconds)),
  fact(isOver(job) ? "Peak memory" : "Memory", job.rss_bytes > 0 && bytes(job.rss_bytes)),
  fact("Restarts", job.restarts > 0 && job.restarts.toLocaleString("en")),
  fact("Checkpoint", job.checkpoint !== undefined ? bytes(job.checkpoint.bytes) + ", " + since(job.checkpoint.taken) + " ago"
    : job.state === "running" && job.move === "live" && job.host && "none usable: a failure of its host loses its progress"),
  fact("Progress", !/^\d+%$/.test(job.progress) && job.progress),
  fact("Note", local(job.note)));

const OBSTACLES_MAX = 5;

/** Shows where and how long the job has run, or why it is not running. */
function Status({ job, why }) {
  const nodes = job.state === "waiting" && why?.nodes || [];
  const isImpossible = nodes.length > 0 && nodes.every((node) => node.lasting);
  const detail = isImpossible ? "No node can run this job." : stateDetail(job), ran = runSeconds(job);
  return div({ class: "status" },
    p(stateBadge(job), (job.host || ran > 0) && span(job.host && ["on ", hostLinks(job), " "],
      ran > 0 && "(" + duration(ran) + ")"),
    detail && span({ class: isImpossible || job.state === "failed" ? "bad" : "quiet" }, detail), progressBar(job)),
    isImpossible && ul({ class: "quiet" }, [...Map.groupBy(nodes, (node) => node.why)].slice(0, OBSTACLES_MAX).map(([reason, group]) =>
      li((group.length > OBSTACLES_MAX ? group.length + " nodes" : group.map(({ node }) => node).join(", ")) + ": " + local(reason)))));
}

function noOutputText({ job, isLoaded }) {
  if (!isMine(job)) { return "Only " + job.user + " and administrators can read the output."; }
  if (job.cant_move === "attached") { return "The output goes to the terminal that started the job."; }
  if (!isLoaded) { return "Loading ..."; }
  return isOver(job) ? "No output." : "No output yet.";
}

export const Job = ({ watch, steer }) => {
  const { job, why, problem, usage, files } = watch;
  const notice = problem && steer.store.link !== "lost" && p({ class: "notice", role: "alert" }, local(inWords(problem)));
  if (!job) { return notice || p({ class: "quiet" }, "Loading " + watch.id + " ..."); }
  const failed = (error) => steer.say(inWords(error), true);
  const started = job.array ? [...steer.store.processes.values()].filter((task) => task.job === job.id) : [];
  return div({ class: "job" },
    notice,
    div({ class: "title" },
      h1({ title: label(job) }, label(job)),
      span({ class: "quiet" }, job.task === undefined ? job.id : [a({ href: "#/job/" + job.job }, job.job), "." + job.task]),
      !problem && h(JobActions, { steer, jobs: [job] }),
      h(Status, { job, why })),
    job.array ? [h(Elements, { job, elements: watch.elements }), h(Failures, { job, tasks: watch.failures })]
      : h(Output, { id: job.id, written: watch.written, emptyText: noOutputText(watch), failed }),
    h(FileList, { id: job.id, files, failed }),
    div({ class: "about" },
      section({ class: "panel" }, h2("Details"), h(Facts, { job }),
        why && !isOver(job) && details({ open: PENDING.includes(job.state) }, summary("Scheduling"), p({ class: "why" }, local(why.summary)))),
      h(Timeline, { job, ledger: [...steer.store.moves, ...watch.moves ?? []] })),
    usage && h(Usage, { usage }),
    started.length > 0 && h(List, { name: "Active tasks", heading: h2, noun: "task", columns: TASK_COLUMNS, items: started }));
};
