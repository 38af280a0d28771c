// The elements of an array as a field of squares: ten thousand are still one look.
import { canvas, Component, createRef, div, h, h2, p, section, span } from "./html.js";
import { count } from "./format.js";
import { countByGroup, countTasks, stateName } from "./states.js";

/** In the order in which one wants to see them, with their colours. */
const STATES = { failed: "--bad", lost: "--bad", unknown: "--warm", running: "--accent", starting: "--accent",
  moving: "--accent", frozen: "--move", waiting: "--rail", held: "--warm", cancelled: "--quiet", done: "--done" };

const dark = matchMedia("(prefers-color-scheme: dark)");

class Field extends Component {
  state = { at: 0 };
  #place = createRef();

  shouldComponentUpdate(next, state) { return next.elements !== this.props.elements || state !== this.state; }

  componentDidMount() {
    this.draw = () => this.#draw();
    this.sizes = new ResizeObserver(this.draw);
    this.sizes.observe(this.#place.current.parentElement);
    dark.addEventListener("change", this.draw);
  }

  componentDidUpdate() { this.#draw(); }

  componentWillUnmount() {
    this.sizes.disconnect();
    dark.removeEventListener("change", this.draw);
  }

  #draw() {
    const place = this.#place.current, { elements } = this.props, ratio = devicePixelRatio;
    const width = place.parentElement.clientWidth;
    this.step = elements.length > 10_000 ? 6 : elements.length > 2000 ? 10 : elements.length > 300 ? 14 : 20;
    this.columns = Math.max(1, Math.floor(width / this.step));
    const height = Math.ceil(elements.length / this.columns) * this.step;
    place.width = width * ratio;
    place.height = height * ratio;
    place.style.height = height + "px";
    const pen = place.getContext("2d"), style = getComputedStyle(document.documentElement);
    const colours = Object.fromEntries(Object.entries(STATES).map(([state, name]) => [state, style.getPropertyValue(name)]));
    pen.scale(ratio, ratio);
    elements.forEach(({ state }, at) => {
      pen.fillStyle = colours[state] || colours.unknown;
      pen.fillRect((at % this.columns) * this.step, Math.floor(at / this.columns) * this.step, this.step - 2, this.step - 2);
    });
    if (document.activeElement === place) {
      pen.strokeStyle = style.getPropertyValue("--text");
      pen.lineWidth = 2;
      pen.strokeRect((this.state.at % this.columns) * this.step - 1,
        Math.floor(this.state.at / this.columns) * this.step - 1, this.step, this.step);
    }
  }

  #go(at) { this.setState({ at: Math.max(0, Math.min(this.props.elements.length - 1, at)) }); }

  #open(at) { location.hash = "#/job/" + this.props.job + "." + this.props.elements[at].index; }

  #under({ offsetX, offsetY }) {
    const at = Math.floor(offsetY / this.step) * this.columns + Math.floor(offsetX / this.step);
    return Math.floor(offsetX / this.step) < this.columns && at < this.props.elements.length ? at : -1;
  }

  #key = (event) => {
    const steps = { ArrowLeft: -1, ArrowRight: 1, ArrowUp: -this.columns, ArrowDown: this.columns };
    if (steps[event.key]) { this.#go(this.state.at + steps[event.key]); }
    else if (event.key === "Enter") { this.#open(this.state.at); }
    else { return; }
    event.preventDefault();
  };

  render({ elements }, { at }) {
    const { index, state } = elements[Math.min(at, elements.length - 1)];
    return div({ class: "field" },
      canvas({ ref: this.#place, tabIndex: 0, role: "application", "aria-label": "Array tasks: arrow keys select, Enter opens",
        "aria-describedby": "element", onKeyDown: this.#key, onFocus: () => this.#draw(), onBlur: () => this.#draw(),
        onMouseMove: (event) => { const under = this.#under(event); if (under >= 0 && under !== at) { this.#go(under); } },
        onClick: (event) => { const under = this.#under(event); if (under >= 0) { this.#open(under); } } }),
      p({ id: "element", class: "quiet", "aria-live": "polite" }, "task " + index + ": " + stateName(state)));
  }
}

export const Elements = ({ job, elements }) => {
  if (elements.length === 0) { return null; }
  const total = countTasks(job);
  return section({ class: "panel elements", "aria-labelledby": "elements" },
    h2({ id: "elements" }, count(total, "array task"),
      total > elements.length && span({ class: "quiet" }, " first " + elements.length.toLocaleString("en") + " shown")),
    div({ class: "keys" }, Object.entries(countByGroup([job])).map(([state, size]) => size > 0 &&
      span({ class: "key" }, span({ class: "dot", style: { background: "var(" + STATES[state] + ")" } }),
        size.toLocaleString("en") + " " + stateName(state)))),
    h(Field, { job: job.id, elements }));
};
