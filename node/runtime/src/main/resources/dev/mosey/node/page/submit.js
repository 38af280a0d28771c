// Gives work to the cluster, and shows the command line that does the same.
import { send } from "./api.js";
import { quoted } from "./format.js";
import { button, code, Component, div, h, input, label, span, textarea } from "./html.js";

const WORDS = /[\s,]+/;
const words = (text) => text.split(WORDS).filter(Boolean);

/** What stands in the form: its name there, what it is called, what an empty one is, how mosq takes it. */
const FIELDS = [
  ["name", "Name", "", "--name"],
  ["cwd", "Directory", "", null, { required: true, pattern: "/.*", title: "An absolute path" }],
  ["cores", "Cores", 1, "--cores", { type: "number", min: 1 }],
  ["memory", "Memory (GiB)", "", "--memory", { type: "number", min: 0.1, step: "any" }],
  ["need", "Resources, e.g. gpu=1", "", "--need", { pattern: "[\\w\\-]+(=[\\d.]+)?([\\s,]+[\\w\\-]+(=[\\d.]+)?)*", title: "NAME=NUMBER" }],
  ["array", "Array, e.g. 1-100", "", "--array", { pattern: "[\\d,:%\\-]+", title: "FIRST-LAST[:STEP][%MAX]" }],
  ["out", "Output files, e.g. *.png", "", "--out"],
  ["priority", "Priority", 50, "--priority", { type: "number", min: 0 }],
];

/** What mosq is told for a field; it has its own words for amounts and lists. */
const VALUES = {
  memory: (value) => [Math.round(1024 * value) + "M"],
  need: (value) => [words(value).join(",")],
  out: words,
};

/** What mosq takes for the same wish. */
export const line = (wish) => "cd " + quoted(wish.cwd) + " && mosq submit"
  + FIELDS.filter(([name, , none, option]) => option && wish[name] !== none && wish[name] !== "")
    .flatMap(([name, , , option]) => (VALUES[name] || ((value) => [value]))(wish[name]).map((value) => [option, value]))
    .map(([option, value]) => " " + option + " " + quoted(String(value))).join("")
  + " -- sh -c " + quoted(wish.command);

/** The same as the node takes it. */
function request({ command, name, cwd, cores, memory, need, array, out, priority }) {
  const needs = words(need).map((word) => word.split("=")).map(([what, amount = 1]) => [what, Number(amount)]);
  const resources = { ...(cores && { cores }), ...(memory && { memory_mb: Math.round(1024 * memory) }), ...Object.fromEntries(needs) };
  return { command: ["sh", "-c", command], cwd, resources, ...(priority !== "" && { priority }),
    ...(name && { name }), ...(array && { array }), ...(out && { out: words(out) }) };
}

class Wish extends Component {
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

  render({ wish }, { copied }) {
    return div({ class: "wish" },
      label(span("Command"), textarea({ rows: 3, required: true, autofocus: true, spellcheck: false, value: wish.command,
        onInput: ({ target }) => this.#set("command", target) })),
      div({ class: "fields" }, FIELDS.map(([name, text, none, option, more]) => label(span(text),
        input({ type: "text", value: wish[name], onInput: ({ target }) => this.#set(name, target), ...more })))),
      div({ class: "same" }, code(line(wish)), button({ type: "button", onClick: this.#copy }, copied ? "Copied" : "Copy")));
  }
}

/** Asks for a job; it begins where the last one did. */
export function askForJob(steer, store) {
  const last = store.queue[0] || store.ended[0];
  const wish = { ...Object.fromEntries(FIELDS.map(([name, , none]) => [name, none])), command: "", cwd: (last && last.cwd) || "/tmp" };
  let sent = { text: null, key: null };
  steer.ask({
    title: "Submit a job", does: "Submit", stays: true, body: () => h(Wish, { wish }),
    run: async () => {
      const body = request(wish), text = JSON.stringify(body);
      // Whoever sends the same once more, since no answer came, wants one job.
      if (text !== sent.text) { sent = { text, key: crypto.randomUUID() }; }
      const { id, note, warning } = await send("POST", "/jobs", body, { "Idempotency-Key": sent.key });
      steer.say(["Submitted " + id, note, warning].filter(Boolean).join("; "));
      steer.look();
      location.hash = "#/job/" + id;
    },
  });
}
