// What can be done, each with its question where it costs something, and what came of it.
import { send, toBeSeen } from "./api.js";
import { button, Component, createRef, dialog, div, form, h, h2, p } from "./html.js";

const SAID_MS = 12_000, ERROR_MS = 30_000;

export const inWords = (refused) => refused.message + (refused.hint ? " (" + refused.hint + ")" : "");

/**
 * Does what it is told, says what came of it, and has it looked at at once; what it asks before stands in the store as
 * the question.
 */
export class Steer {
  constructor(store, changed, look) {
    this.store = store;
    this.changed = changed;
    this.look = look;
  }

  /** Shows a message. A progress message stays until replaced; the timeout of others starts once the tab is visible. */
  async say(text, bad = false) {
    const message = text && { text, bad };
    this.store.said = message;
    this.changed();
    if (!text || !bad && text.endsWith(" ...")) { return; }
    await toBeSeen();
    setTimeout(() => { if (this.store.said === message) { this.say(null); } }, bad ? ERROR_MS : SAID_MS);
  }

  /** question: { title, text or text(), does, danger, stays, body(), run() }; stays: until run() has an answer. */
  ask(question) {
    this.store.question = question;
    this.changed();
  }

  /** Sends a request; told(answer) makes a line of the answer. Returns the answer, or null if it was refused. */
  async run(doing, method, path, body, told) {
    this.say(doing + " ...");
    try {
      const answer = await send(method, path, body);
      this.say(told(answer));
      this.look();
      return answer;
    } catch (refused) {
      this.say(inWords(refused), true);
      return null;
    }
  }

  migrate({ id }, target) {
    return this.run("migrate " + id + " " + target, "POST", "/processes/" + id + "/migrate", { target },
      (answer) => answer.message);
  }

  node(verb, name) {
    return this.run(verb + " " + name, "POST", "/nodes/" + name + "/" + verb, undefined, (answer) => answer.message);
  }
}

/** A question in the middle of the page; Escape is no. */
export class Question extends Component {
  state = { refused: null, runs: false };

  #place = createRef();

  #before = document.activeElement;

  componentDidMount() { this.#place.current.showModal(); }

  componentWillUnmount() { this.#before.focus(); }

  /** Where much was typed nobody wants to type it again because one word was wrong. */
  #submit = async (event) => {
    event.preventDefault();
    const { question: { stays, run }, close } = this.props;
    if (!stays) {
      close();
      run();
      return;
    }
    this.setState({ refused: null, runs: true });
    try {
      await run();
      close();
    } catch (refused) {
      this.setState({ refused: inWords(refused), runs: false });
    }
  };

  render({ question, close }, { refused, runs }) {
    const { title, text, does, danger, body } = question;
    return dialog({ ref: this.#place, "aria-labelledby": "question", onClose: close },
      form({ onSubmit: this.#submit },
        h2({ id: "question" }, title),
        text && p(typeof text === "function" ? text() : text),
        body && h(body),
        refused && p({ class: "bad", role: "alert" }, refused),
        div({ class: "buttons" },
          button({ type: "button", onClick: close }, "Close"),
          button({ type: "submit", class: danger ? "danger" : "main", autofocus: !body && !danger, disabled: runs }, does))));
  }
}
