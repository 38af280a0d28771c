// Gives work to the cluster, and shows the command line that does the same.
import { send } from "./api.js";
import { quoted } from "./format.js";
import { button, code, Component, div, h, input, label, option as choice, p, select, span, textarea } from "./html.js";
import { priorityMin } from "./login.js";

const WORDS = /[\s,]+/;
const words = (text) => text.split(WORDS).filter(Boolean);

/** What stands in the form: its name there, what it is called, what an empty one is, how mosq takes it. */
const FIELDS = [
  ["name", "Name", "", "--name"],
  ["cwd", "Directory", "", null, { required: true, pattern: "/.*", title: "An absolute path" }],
  ["cores", "Cores", 1, "--cores", { type: "number", min: 1 }],
  ["memory", "Memory (GiB)", "", "--memory", { type: "number", min: 0.1, step: "any" }],
  ["need", "Resources", "", "--need", { placeholder: "e.g. gpu=1", pattern: "[\\w\\-]+(=[\\d.]+)?([\\s,]+[\\w\\-]+(=[\\d.]+)?)*", title: "NAME=NUMBER" }],
  ["array", "Array tasks", "", "--array", { placeholder: "e.g. 1-100", pattern: "[\\d,:%\\-]+", title: "FIRST-LAST[:STEP][%MAX]" }],
  ["out", "Output files", "", "--out", { placeholder: "e.g. *.png" }],
  ["priority", "Priority", 50, "--priority", { type: "number", max: 1_000_000 }],
  ["minutes", "Time limit (minutes)", "", "--time-limit", { type: "number", min: 0.1, step: "any" }],
  ["move", "Migration", "auto", "--move"],
  ["system", "Installed software", "", "--system"],
];

const MOVE_MODES = { auto: "default", never: "never", live: "live: keep running", checkpoint: "checkpoint: program saves its state",
  restart: "restart: start over" };

const CHOICES = { move: MOVE_MODES, system: { "": "default", home: "home: this node's", host: "host: each node's own" } };

const limitSeconds = (minutes) => Math.round(60 * minutes);

/** What mosq is told for a field; it has its own words for amounts and lists. */
const VALUES = {
  memory: (value) => [Math.round(1024 * value) + "M"],
  need: (value) => [words(value).join(",")],
  out: words,
  minutes: (value) => [Number.isInteger(value) ? value + "m" : limitSeconds(value) + "s"],
};

/** What mosq takes for the same wish. */
export const line = (wish) => "cd " + quoted(wish.cwd) + " && mosq submit"
  + FIELDS.filter(([name, , none, option]) => option && wish[name] !== none && wish[name] !== "")
    .flatMap(([name, , , option]) => (VALUES[name] || ((value) => [value]))(wish[name]).map((value) => [option, value]))
    .map(([option, value]) => " " + option + " " + quoted(String(value))).join("")
  + " -- sh -c " + quoted(wish.command);

/** The same as the node takes it. */
function request({ command, name, cwd, cores, memory, need, array, out, priority, minutes, move, system }) {
  const needs = words(need).map((word) => word.split("=")).map(([what, amount = 1]) => [what, Number(amount)]);
  const resources = { ...(cores && cores !== 1 && { cores }), ...(memory && { memory_mb: Math.round(1024 * memory) }), ...Object.fromEntries(needs) };
  return { command: ["sh", "-c", command], cwd, resources, ...(priority !== "" && { priority }),
    ...(minutes && { time_limit_seconds: limitSeconds(minutes) }), ...(move !== "auto" && { move }), ...(system && { options: { system } }),
    ...(name && { name }), ...(array && { array }), ...(out && { out: words(out) }) };
}

class Wish extends Component {
  /** Writing a parsed number back to its field would turn "1.0" into "1" while "1.05" is typed. */
  #initial = { ...this.props.wish };

  #set(name, { type, value, valueAsNumber }) {
    this.props.wish[name] = type === "number" && value !== "" ? valueAsNumber : value;
    this.setState({ copied: false });
  }

  /** Where the browser does not let the page copy, the line is selected for whoever does it by hand. */
  #copy = async ({ target }) => {
    try {
      await navigator.clipboard.writeText(line(this.props.wish));
      this.setState({ copied: true });
    } catch {
      getSelection().selectAllChildren(target.previousElementSibling);
    }
  };

  #control(name, attributes) {
    const value = this.props.wish[name], update = ({ target }) => this.#set(name, target);
    return CHOICES[name]
      ? select({ name, value, onChange: update }, Object.entries(CHOICES[name]).map(([mode, text]) => choice({ value: mode }, text)))
      : input({ type: "text", name, defaultValue: this.#initial[name], onInput: update, autocapitalize: "off", ...attributes,
        ...(name === "priority" && { min: priorityMin() }) });
  }

  render({ wish }, { copied }) {
    return div({ class: "wish" },
      label(span("Command"), textarea({ rows: 3, required: true, autofocus: true, spellcheck: false, autocapitalize: "off", value: wish.command,
        onInput: ({ target }) => this.#set("command", target) })),
      div({ class: "fields" }, FIELDS.map(([name, text, , , more]) => label(span(text), this.#control(name, more)))),
      p({ class: "quiet" }, "In an array, {} is replaced by the task's index. The job gets a default HOME, LANG and PATH;"
        + " to pass your shell's environment, run this instead:"),
      div({ class: "same" }, code(line(wish)), button({ type: "button", onClick: this.#copy }, copied ? "Copied" : "Copy")));
  }
}

/** Asks for a job; it begins where the last one did. */
export function askForJob(steer, store) {
  const last = [store.watched?.job, ...store.listing.rows.items].find((job) => job?.cwd && job.user === store.user);
  const wish = { ...Object.fromEntries(FIELDS.map(([name, , none]) => [name, none])), command: "", cwd: (last && last.cwd) || "/tmp" };
  let sent = { text: null, key: null };
  steer.ask({
    title: "Submit a job", does: "Submit", stays: true, body: () => h(Wish, { wish }),
    run: async () => {
      const body = request(wish), text = JSON.stringify(body);
      // Whoever sends the same once more, since no answer came, wants one job.
      if (text !== sent.text) { sent = { text, key: crypto.randomUUID() }; }
      const { id, note, warning } = await send("POST", "/jobs", body, { "Idempotency-Key": sent.key });
      steer.say(["Submitted " + id, note, warning].filter(Boolean).join("\n"), Boolean(warning));
      steer.look();
      location.hash = "#/job/" + id;
    },
  });
}
