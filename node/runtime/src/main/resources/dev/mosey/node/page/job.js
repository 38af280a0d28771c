// One job, whole: what it is, what has become of it, what it writes.
import { a, code, dd, div, dl, dt, h, h1, h2, li, ol, p, section, small, span, time } from "./html.js";
import { Usage } from "./curves.js";
import { Elements } from "./elements.js";
import { FileList } from "./files.js";
import { amounts, bytes, clock, duration, hue, local, quoted, since, until } from "./format.js";
import { Output } from "./output.js";
import { label } from "./store.js";
import { isOver } from "./watch.js";

const seconds = (from, to) => (new Date(to) - new Date(from)) / 1000;

/** What happened to it, in order: [{ at, what, more, host, bad }]; host is where it was from then on. */
export function story(job) {
  const moves = (job.moves || []).filter((move) => move.at);
  const steps = [{ at: job.submitted, what: "submitted by " + job.user }];
  const runs = [...(job.attempts || []), ...(job.started && job.host ? [{ host: job.host, started: job.started }] : [])];
  runs.forEach((run, number) => {
    // It is kept where it was in the end; where it began says the first move from there.
    const first = moves.find((move) => seconds(run.started, move.at) >= 0 && !(run.ended && seconds(run.ended, move.at) > 0));
    const host = first ? first.from : run.host;
    steps.push({ at: run.started, what: (number ? "restarted on " : "started on ") + host, host });
    if (run.ended) {
      steps.push({ at: run.ended, what: "requeued", more: [local(run.reason)], bad: run.cause !== "frozen" });
    }
  });
  for (const move of moves) {
    const went = !move.outcome || move.outcome === "moved";
    steps.push({
      at: move.at,
      what: went ? "migrated from " + move.from + " to " + move.to : "did not migrate to " + move.to,
      more: [went ? move.reason : move.outcome,
        move.pause_seconds !== undefined && "paused " + duration(move.pause_seconds),
        move.realised_gain_seconds !== undefined && "saved " + duration(Math.max(0, move.realised_gain_seconds))],
      host: went ? move.to : move.from,
      bad: !went,
    });
  }
  steps.sort((one, other) => seconds(other.at, one.at));
  if (job.ended) {
    const { exit = {} } = job;
    steps.push({ at: job.ended, what: job.state, bad: job.state !== "done",
      more: [job.reason !== job.state && job.reason !== exit.why && local(job.reason), exit.why, exit.signal && "signal " + exit.signal,
        exit.code > 0 && "exit " + exit.code] });
  }
  return steps;
}

const Timeline = ({ job }) => {
  const steps = story(job);
  const end = job.ended || new Date().toISOString();
  const all = Math.max(0.001, seconds(job.submitted, end));
  const spans = steps.filter((step) => step.what !== job.state || !job.ended).map((step, at, list) => ({
    share: seconds(step.at, at + 1 < list.length ? list[at + 1].at : end) / all, host: step.host,
  }));
  return section({ class: "panel timeline", "aria-labelledby": "timeline" },
    h2({ id: "timeline" }, "Timeline ", span({ class: "quiet" }, duration(all))),
    !job.array && div({ class: "spans", "aria-hidden": true }, spans.map(({ share, host }) =>
      span({ class: host ? "runs" : "waits", title: host || "waiting", style: { flexGrow: share, "--hue": hue(host || "") } },
        share > 0.08 && (host || "waiting")))),
    ol(steps.map((step) => li(time({ dateTime: step.at }, clock(step.at)), " ",
      span({ class: step.bad ? "bad" : "" }, step.what),
      small({ class: "quiet" }, (step.more || []).filter(Boolean).join(", "))))));
};

const fact = (name, value) => value !== undefined && value !== false && value !== "" && [dt(name), dd(value)];

const Facts = ({ job }) => dl({ class: "facts" },
  fact("Command", job.command && code(job.command.map(quoted).join(" "))),
  fact("Directory", job.cwd && code(job.cwd)),
  fact("User", job.user),
  fact("Running on", !isOver(job) && job.host),
  fact("Ran on", isOver(job) && job.host),
  fact("Requested", amounts(job.resources)),
  fact("Estimated memory", job.expected_memory_mb > 0 && bytes(job.expected_memory_mb * 1048576) + " per task"),
  fact("Priority", job.priority),
  fact("Estimated start", job.starts && "in about " + until(job.starts)),
  fact("CPU time", job.cpu_seconds !== undefined && duration(job.cpu_seconds)),
  fact("Memory", job.rss_bytes > 0 && bytes(job.rss_bytes)),
  fact("Restarts", job.restarts > 0 && job.restarts.toLocaleString("en")),
  fact("Checkpoint", job.checkpoint !== undefined && bytes(job.checkpoint.bytes) + ", " + since(job.checkpoint.taken) + " ago"),
  fact("Progress", job.progress),
  fact("No output for", job.quiet_seconds > 0 && duration(job.quiet_seconds)),
  fact("Note", job.note));

export const Job = ({ watch, actions, failed }) => {
  const { job, why, problem, usage, files } = watch;
  if (!job) {
    return p({ class: "notice", role: "alert" }, problem ? problem.message : "Loading " + watch.id + " ...");
  }
  return div({ class: "job" },
    div({ class: "title" },
      h1({ title: label(job) }, label(job)),
      span({ class: "quiet" }, job.task === undefined ? job.id : [a({ href: "#/job/" + job.job }, job.job), "." + job.task]),
      span({ class: "badge " + job.state }, job.state),
      actions),
    why && !isOver(job) && p({ class: "why" }, local(why.summary)),
    div({ class: "about" }, section({ class: "panel" }, h(Facts, { job })), h(Timeline, { job })),
    usage && h(Usage, { usage }),
    h(FileList, { id: job.id, files, failed }),
    job.array ? h(Elements, { job: job.id, elements: watch.elements }) : h(Output, { written: watch.written }));
};
