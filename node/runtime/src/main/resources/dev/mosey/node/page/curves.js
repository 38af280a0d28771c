// The last hours as curves.
import uPlot from "./uplot.js";
import { bytes, clock } from "./format.js";
import { Component, createRef, div, h, pure, section, span } from "./html.js";

const HEIGHT = 92;
const MIB = 1024 * 1024;
const MOVE_BIN_SECONDS = 300;
/** What the first minutes of a node are drawn on. */
const SHORTEST_SECONDS = 900;
/** Points are 15 s apart. */
const LONGEST_STEP_SECONDS = 60;

/** As large as the text around it is: a wall screen is read from afar. */
const scale = () => parseFloat(getComputedStyle(document.documentElement).fontSize) / 16;
const colour = (name) => getComputedStyle(document.documentElement).getPropertyValue(name).trim();
const short = (value) => value < 1000 ? String(value) : value / 1000 + "k";
const hours = new Intl.DateTimeFormat([], { hour: "2-digit", minute: "2-digit", hourCycle: "h23" });
const dark = matchMedia("(prefers-color-scheme: dark)");

/** What a process has used: cores that it kept busy, and memory. */
export class Usage extends Component {
  shouldComponentUpdate(next) { return next.usage !== this.props.usage; }

  render({ usage: { at, cpu_seconds: cpu, rss_bytes: rss } }) {
    if (at.length < 2) { return null; }
    const cores = cpu.map((used, i) => i === 0 ? null : Math.max(0, (used - cpu[i - 1]) / Math.max(1, at[i] - at[i - 1])));
    return section({ class: "curves", "aria-label": "Resource usage" },
      h(Curve, { name: "CPU", least: 1, shortest: 60, data: [at, cores], now: cores.at(-1).toFixed(2),
        lines: [{ name: "cores", stroke: "--accent" }] }),
      h(Curve, { name: "Memory", least: 16, shortest: 60, data: [at, rss.map((one) => one / MIB)], now: bytes(rss.at(-1)),
        lines: [{ name: "MiB", stroke: "--good" }] }));
  }
}

/** One drawing; it is made anew when its width or the colours change, else only its data. */
class Curve extends Component {
  #place = createRef();
  #plot = null;
  #width = 0;
  #scale = 1;

  shouldComponentUpdate(next) {
    if (next.data !== this.props.data && this.#plot) { this.#plot.setData(next.data); }
    return next.now !== this.props.now;
  }

  componentDidMount() {
    this.sizes = new ResizeObserver(() => this.#fit());
    this.sizes.observe(this.#place.current);
    this.recolour = () => this.#draw();
    dark.addEventListener("change", this.recolour);
    this.#draw();
  }

  componentWillUnmount() {
    this.sizes.disconnect();
    dark.removeEventListener("change", this.recolour);
    this.#plot.destroy();
  }

  #fit() {
    const width = this.#place.current.clientWidth;
    if (width !== this.#width && width > 0) {
      this.#width = width;
      if (scale() !== this.#scale) { this.#draw(); }
      this.#plot.setSize({ width, height: HEIGHT * this.#scale });
    }
  }

  #draw() {
    if (this.#plot) { this.#plot.destroy(); }
    this.#width = this.#place.current.clientWidth;
    const by = this.#scale = scale();
    const aside = this.props.lines[0].bars ? MOVE_BIN_SECONDS / 2 : 0;
    const axis = { stroke: colour("--quiet"), grid: { stroke: colour("--line"), width: 1 }, ticks: { show: false },
      font: 11 * by + "px system-ui" };
    this.#plot = new uPlot({
      width: this.#width, height: HEIGHT * by, legend: { show: false }, cursor: { show: false }, padding: [6 * by, 18 * by, 0, 0],
      scales: {
        x: { range: (plot, first, last) => [Math.min(first, last - (this.props.shortest || SHORTEST_SECONDS)) - aside, last + aside] },
        y: { range: (plot, least, most) => [0, Math.max(this.props.least, most * 1.1)] },
      },
      axes: [{ ...axis, size: 20 * by, space: 70 * by, values: (plot, moments) => moments.map((moment) =>
        moments[1] - moments[0] < 60 ? clock(moment * 1000) : hours.format(moment * 1000)) },
      { ...axis, size: 34 * by, space: 28 * by, values: (plot, all) => all.map(short) }],
      series: [{}, ...this.props.lines.map(({ stroke, bars }) => ({
        stroke: colour(stroke), width: 1.6, points: { show: false }, fill: colour(stroke) + "22",
        paths: bars ? uPlot.paths.bars({ size: [0.8, 12] }) : undefined,
      }))],
    }, this.props.data, this.#place.current);
  }

  render({ name, now, lines }) {
    return div({ class: "curve", role: "img", "aria-label": name + (now ? ", now " + now : " over time") },
      div({ class: "title" }, span(name), lines.map((line) =>
        span({ class: "key" }, span({ class: "dot", style: { background: "var(" + line.stroke + ")" } }), line.name)),
      span({ class: "value" }, now)),
      div({ ref: this.#place }));
  }
}

/** How many moves there were in each five minutes of that time. */
function perBin(moves, from, to) {
  const bin = (seconds) => Math.floor(seconds / MOVE_BIN_SECONDS);
  const first = bin(Math.min(from, to - SHORTEST_SECONDS)), counts = new Array(bin(to) - first + 1).fill(0);
  for (const move of moves) {
    const place = bin(new Date(move.at) / 1000) - first;
    if (move.outcome === "moved" && place >= 0 && place < counts.length) { counts[place]++; }
  }
  return [counts.map((none, place) => (first + place) * MOVE_BIN_SECONDS), counts.map((number) => number || null)];
}

/** The same with a gap where nothing was measured, since the node was down. */
function withGaps({ at, load, running, waiting }) {
  const columns = [[], [], [], []];
  at.forEach((moment, i) => {
    if (i > 0 && moment - at[i - 1] > LONGEST_STEP_SECONDS) {
      [at[i - 1] + 1, null, null, null].forEach((value, column) => columns[column].push(value));
    }
    [moment, load[i], running[i], waiting[i]].forEach((value, column) => columns[column].push(value));
  });
  return columns;
}

export class Curves extends Component {
  shouldComponentUpdate(next) { return next.curves !== this.props.curves; }

  render({ curves }) {
    if (!curves || curves.at.length < 2) { return null; }
    const [at, load, running, waiting] = withGaps(curves);
    return section({ class: "curves", "aria-label": "Recent cluster activity" },
      h(Curve, { name: "Load", least: 1, data: [at, load], now: load.at(-1).toFixed(2),
        lines: [{ name: "per core", stroke: "--good" }] }),
      h(Curve, { name: "Tasks", least: 4, data: [at, running, waiting],
        lines: [{ name: "running", stroke: "--accent" }, { name: "waiting", stroke: "--quiet" }] }));
  }
}

/** The number of migrations over the same period as the other charts. */
export const MigrationChart = pure(({ curves, moves }) => {
  if (!curves || curves.at.length === 0 || moves.length === 0) { return null; }
  const recent = perBin(moves, curves.at[0], Math.max(curves.at.at(-1), new Date(moves[0].at) / 1000));
  return section({ class: "curves", "aria-label": "Recent migrations" },
    h(Curve, { name: "Migrations", least: 4, data: recent, now: String(recent[1].reduce((sum, one) => sum + one, 0)),
      lines: [{ name: "per 5 min", stroke: "--move", bars: true }] }));
});
