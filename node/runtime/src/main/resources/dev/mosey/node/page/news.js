// What waits, what has moved, and what has ended; each is the beginning of a whole list.
import { a, h2, li, ol, p, pure, section, small, span, time } from "./html.js";
import { clock, duration, local, since, until } from "./format.js";
import { ending, tasksEnded } from "./lists.js";
import { label } from "./store.js";

const SHOWN_MOST = 50, MOVES_SHOWN = 12;

const jobLink = (id, text) => a({ href: "#/job/" + id, title: id }, text);

const panel = (name, word, more, none, items) =>
  section({ class: "panel " + word, "aria-labelledby": word },
    h2({ id: word }, a({ href: "#/" + word }, name), " ", span({ class: "quiet" }, more)),
    items.length === 0 ? p({ class: "quiet" }, none) : ol({ tabIndex: 0, "aria-labelledby": word }, items));

export const Queue = pure(({ queue, goesOn, why }) =>
  panel("Queue", "queue", queue.length > 0 && queue.length + (goesOn ? "+" : ""), "No pending jobs.", [
    queue.length > 0 && why && li({ key: "why", class: "why" }, local(why)),
    ...queue.slice(0, SHOWN_MOST).map((job) => li({ key: job.id },
      span({ class: "line" }, jobLink(job.id, label(job)),
        job.state === "held" && span({ class: "badge" }, "held"),
        job.tasks && span({ class: "quiet" }, tasksEnded(job)),
        time({ dateTime: job.submitted, title: "submitted " + clock(job.submitted) }, since(job.submitted))),
      small(local(job.reason) || "waiting in the queue", job.starts && "; starts in about " + until(job.starts)))),
    queue.length > SHOWN_MOST && li({ key: "more" }, a({ href: "#/queue" }, "Show all pending jobs")),
  ].filter(Boolean)));

const pause = (move) => move.pause_seconds === undefined ? "" : ", paused " + duration(move.pause_seconds);

const moved = (move) => move.reason === "tunes" ? "tuning parameters on " + move.from + ": " + move.outcome
  : [jobLink(move.id, move.id), " " + move.from + " → " + move.to,
    small({ class: move.outcome === "moved" ? "" : "bad" },
      move.outcome === "moved" ? move.reason + pause(move) : "did not migrate: " + local(move.outcome))];

export const Moves = pure(({ moves }) =>
  panel("Migrations", "moves", null, "No migrations yet.",
    moves.slice(0, MOVES_SHOWN).map((move) => li(time({ dateTime: move.at }, clock(move.at)), " ", moved(move)))));

export const Ended = pure(({ ended }) =>
  panel("Finished", "ended", null, "No finished jobs yet.", ended.slice(0, SHOWN_MOST).map((job) => li({ key: job.id },
    span({ class: "line" }, span({ class: "state " + job.state, "aria-hidden": true }), jobLink(job.id, label(job)),
      time({ dateTime: job.ended }, clock(job.ended))),
    job.state !== "done" && small({ class: job.state === "cancelled" ? "" : "bad" }, ending(job))))));
