// Follows the end of a daemon's log.
import { Lines } from "./ansi.js";
import { get } from "./api.js";
import { saveAs } from "./files.js";
import { local } from "./format.js";
import { Component, h, p, section } from "./html.js";
import { Stream } from "./output.js";
import { Reader } from "./reader.js";
import { inWords } from "./steer.js";

const POLL_MS = 3000;

export class NodeLog extends Component {
  /** @type {{text: string, lines: object[], error: string | null}} */
  state = { text: "", lines: [], error: null };
  #reader = new Reader(() => this.#read(), POLL_MS);

  componentDidMount() { this.#reader.now(); }

  componentWillUnmount() { this.#reader.end(); }

  async #read() {
    try {
      const { items } = await get("/nodes/" + this.props.name + "/log");
      const text = items.map((entry) => entry + "\n").join(""), lines = new Lines();
      if (text !== this.state.text || this.state.error) {
        lines.add(new TextEncoder().encode(local(text)));
        this.setState({ text, lines: lines.all, error: null });
      }
    } catch (error) {
      this.setState({ error: local(inWords(error)) });
    }
    return true;
  }

  render({ name }, { text, lines, error }) {
    return section(
      error && p({ class: "notice" }, "Cannot read the log: " + error),
      text && h(Stream, { name: "log", lines, download: () => saveAs(new Blob([text]), name + ".log") }));
  }
}
