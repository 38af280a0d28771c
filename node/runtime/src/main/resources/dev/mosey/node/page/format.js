// Figures as people read them.
const UNITS = [["d", 86_400], ["h", 3600], ["min", 60], ["s", 1]];

/** 0.2 s, 14 s, 3 min 20 s, 2 h 5 min. */
export function duration(seconds) {
  if (seconds < 9.95) { return (Math.round(seconds * 10) / 10) + " s"; }
  const whole = Math.round(seconds);
  const first = UNITS.findIndex(([, size]) => whole >= size);
  const [unit, size] = UNITS[first];
  const [less, lessSize] = UNITS[first + 1] || [null, 1];
  const rest = Math.floor((whole % size) / lessSize);
  return Math.floor(whole / size) + " " + unit + (less && rest ? " " + rest + " " + less : "");
}

export const downtime = (seconds) => seconds < 10 ? Math.round(1000 * seconds) + " ms" : duration(seconds);

export const since = (moment) => duration(Math.max(0, (Date.now() - new Date(moment)) / 1000));

export const until = (moment) => duration(Math.max(1, (new Date(moment) - Date.now()) / 1000));

export const gib = (mebibytes) => (mebibytes / 1024).toFixed(mebibytes < 102_400 ? 1 : 0);

export function bytes(count) {
  const at = Math.min(4, Math.floor(Math.log2(Math.max(1, count)) / 10));
  return (at ? (count / 1024 ** at).toFixed(1) : count) + " " + ["B", "KiB", "MiB", "GiB", "TiB"][at];
}

const days = new Intl.DateTimeFormat([], { month: "short", day: "numeric" });
const times = new Intl.DateTimeFormat([], { hour: "2-digit", minute: "2-digit", second: "2-digit", hourCycle: "h23" });

/** When it was, with the day unless that is today. */
export function clock(moment) {
  if (moment === undefined) { return ""; }
  const date = new Date(moment), today = date.toDateString() === new Date().toDateString();
  return (today ? "" : days.format(date) + " ") + times.format(date);
}

/** A sentence of the node with the times in it as the clock of whoever reads it shows them. */
export const local = (text) =>
  text && text.replace(/\b\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z/g, (time) => clock(time));

export const count = (number, one, many = one + "s") => number.toLocaleString("en") + " " + (number === 1 ? one : many);

const MOVE_REASONS = { hand: "manual", balance: "load balancing", memory: "low memory", owner: "preempted", tunes: "tunes changed" };

export const moveReason = ({ reason }) => MOVE_REASONS[reason] || reason;

/** Resources by name: "1 core, 2 gpu". */
export const amounts = (resources = {}) =>
  Object.entries(resources)
    .map(([name, amount]) => name === "memory_mb" ? bytes(amount * 1024 * 1024) + " memory"
      : amount + " " + (name === "cores" && amount === 1 ? "core" : name))
    .join(", ");

/** A word as a shell takes it. */
export const quoted = (word) => /^[\w@%+=:,./-]+$/.test(word) ? word : "'" + word.replaceAll("'", "'\\''") + "'";
