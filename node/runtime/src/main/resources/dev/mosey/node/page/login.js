// Who looks at the page, as their token says, and where they show it.
import { person, showToken } from "./api.js";
import { button, form, h2, input, label, p } from "./html.js";

/** Whether one may steer and read this job: one's own, or any where one administers or has the cluster's key. */
export function isMine(job) {
  const who = person();
  return who === null || who.administrator || who.user === job.user;
}

export function administers() {
  const who = person();
  return who === null || who.administrator;
}

/** Only administrators may put a job ahead of the default priority. */
export const priorityMin = () => administers() ? 0 : 50;

/** Asks for a token; entered() begins to read. */
export function Login({ entered, refused }) {
  const submit = (event) => {
    event.preventDefault();
    const token = new FormData(event.target).get("token").trim();
    if (token) {
      showToken(token);
      entered();
    }
  };
  return form({ class: "panel login", onSubmit: submit },
    h2("Log in"),
    p("On a cluster node, run 'mon --web' to get a login link, or run 'moskey token' and paste the token here."),
    label("Token ", input({ type: "password", name: "token", required: true, autocomplete: "off", spellcheck: false })),
    refused && p({ class: "bad", role: "alert" }, refused),
    button({ type: "submit", class: "main" }, "Log in"));
}
