// Both streams of a process, in its colours, searchable.
import { Component, createRef, div, h, h2, input, label, p, pure, section, span } from "./html.js";
import { bytes, count } from "./format.js";

const NAMES = { stdout: "stdout", stderr: "stderr" };

const Line = pure(({ line }) => div({ class: "row" }, line.parts.map(({ text, look }) =>
  look.flags.size || look.ink || look.ground
    ? span({ class: [...look.flags].join(" "), style: { color: look.ink || "", background: look.ground || "" } }, text)
    : text)));

/** A line that was found: plain, with what was searched for marked. */
const Found = pure(({ line, word }) => {
  const parts = [], text = line.text, low = text.toLowerCase();
  let from = 0;
  for (let at = low.indexOf(word); at >= 0; at = low.indexOf(word, from)) {
    parts.push(text.slice(from, at), h("mark", null, text.slice(at, at + word.length)));
    from = at + word.length;
  }
  return div({ class: "row" }, span({ class: "number" }, line.number), parts, text.slice(from));
});

class Stream extends Component {
  #place = createRef();
  #atEnd = true;

  componentDidMount() { this.componentDidUpdate(); }

  /** Whoever looks at the end goes on doing so. */
  componentDidUpdate() {
    const place = this.#place.current;
    if (place && this.#atEnd && !this.props.word) { place.scrollTop = place.scrollHeight; }
  }

  #scrolled = ({ target }) => {
    this.#atEnd = target.scrollTop + target.clientHeight > target.scrollHeight - 30;
  };

  render({ name, lines, skipped, word }) {
    const found = word ? lines.filter((line) => line.text.toLowerCase().includes(word)) : lines;
    return section({ class: "stream " + name, "aria-label": NAMES[name] },
      div({ class: "title" }, h2(NAMES[name]),
        word ? span({ class: "quiet", role: "status" }, count(found.length, "matching line")) : null,
        skipped > 0 && span({ class: "quiet" }, "first " + bytes(skipped) + " not shown")),
      div({ class: "text", role: "group", "aria-label": NAMES[name], ref: this.#place, tabIndex: 0, onScroll: this.#scrolled },
        found.map((line) => word ? h(Found, { key: line.number, line, word }) : h(Line, { key: line.number, line }))));
  }
}

export class Output extends Component {
  state = { word: "" };

  render({ written }, { word }) {
    const streams = Object.entries(written).filter(([name, { lines }]) => name === "stdout" || lines.all.length > 0);
    return div({ class: "output" },
      div({ class: "search" }, label({ for: "search" }, "Search"),
        input({ id: "search", type: "search", value: word,
          onInput: ({ target }) => this.setState({ word: target.value.toLowerCase() }) })),
      streams.every(([, { lines }]) => lines.all.length === 0)
        ? p({ class: "quiet" }, "No output yet.")
        : div({ class: "streams" }, streams.map(([name, { lines, skipped }]) =>
          h(Stream, { key: name, name, lines: lines.all, skipped, word }))));
  }
}
