// Both streams of a process, in its colours, searchable.
import { wholeOutput } from "./api.js";
import { saveAs } from "./files.js";
import { button, Component, createRef, div, h, h2, input, p, pure, section, span } from "./html.js";
import { bytes, count } from "./format.js";

const NAMES = { stdout: "stdout", stderr: "stderr", log: "Daemon log" };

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

export class Stream extends Component {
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

  #download = async () => {
    this.setState({ isDownloading: true });
    await this.props.download();
    this.setState({ isDownloading: false });
  };

  render({ name, lines, skipped, word }, { isDownloading }) {
    const found = word ? lines.filter((line) => line.text.toLowerCase().includes(word)) : lines;
    return section({ class: "stream " + name, "aria-label": NAMES[name] },
      div({ class: "title" }, h2(NAMES[name]),
        word ? span({ class: "quiet", role: "status" }, count(found.length, "matching line")) : null,
        skipped > 0 && span({ class: "quiet" }, "first " + bytes(skipped) + " not shown"),
        button({ type: "button", class: "plain", "aria-label": "Download " + name, disabled: isDownloading, onClick: this.#download },
          isDownloading ? "Downloading ..." : "Download")),
      div({ class: "text", role: "group", "aria-label": NAMES[name], ref: this.#place, tabIndex: 0, onScroll: this.#scrolled },
        found.map((line) => word ? h(Found, { key: line.number, line, word }) : h(Line, { key: line.number, line }))));
  }
}

export class Output extends Component {
  state = { word: "" };

  render({ id, written, emptyText, failed }, { word }) {
    const streams = Object.entries(written).filter(([, { lines }]) => lines.all.length > 0);
    const download = (name) => wholeOutput(id, name).then((blob) => saveAs(blob, id + "." + name + ".txt")).catch(failed);
    return section({ class: "output" },
      div({ class: "heading" }, h2("Log"),
        streams.length > 0 && input({ id: "search", type: "search", placeholder: "Search", "aria-label": "Search the log", value: word,
          onInput: ({ target }) => this.setState({ word: target.value }) })),
      streams.length === 0
        ? p({ class: "panel empty" }, emptyText)
        : div({ class: "streams" }, streams.map(([name, { lines, skipped }]) =>
          h(Stream, { key: name, name, lines: lines.all, skipped, word: word.toLowerCase(), download: () => download(name) }))));
  }
}
