// Shares the login among the open tabs of one origin. Unlike a cookie, the token does not reach
// other ports of the machine, and unlike persistent storage, it is dropped with the last tab.
import { currentToken, forgetToken, hasToken, showToken } from "./api.js";

/** How long a new tab hides the login form. A later reply still logs the tab in. */
const REPLY_TIMEOUT_MS = 300;

const tabs = new BroadcastChannel("mosey-login");

function endSession() {
  tabs.onmessage = null;
  forgetToken();
  location.reload();
}

/**
 * Replies to other tabs from now on, and requests their token if this tab has none.
 * @param {() => void} start called when a token is available or the request has timed out
 */
export function joinSession(start) {
  let timer;
  tabs.onmessage = ({ data }) => {
    if (data.type === "request" && hasToken()) {
      tabs.postMessage({ type: "reply", token: currentToken() });
    } else if (data.type === "reply" && !hasToken()) {
      clearTimeout(timer);
      showToken(data.token);
      start();
    } else if (data.type === "logout") {
      endSession();
    }
  };
  if (hasToken()) {
    start();
  } else {
    tabs.postMessage({ type: "request" });
    timer = setTimeout(start, REPLY_TIMEOUT_MS);
  }
}

/** Logs out all tabs, because any remaining tab would log this one in again. */
export function logOut() {
  tabs.postMessage({ type: "logout" });
  endSession();
}
