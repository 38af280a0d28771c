// A sortable table. On a phone, the style sheet lays out each row as a card.
import { button, div, table, tbody, td, th, thead, tr } from "./html.js";

/**
 * @typedef {object} Column
 * @property {string} title
 * @property {(item: any) => any} value the sort key, and the content unless there is a render function
 * @property {(item: any) => any} [render]
 * @property {boolean} [descending] whether the first click puts the largest value first
 * @property {string} [style] the class of the cells
 * @property {any} [header] replaces the sort button
 * @typedef {{column: Column, descending: boolean} | null} Order
 */

/** Sorts alpha.9 before alpha.10. */
const collator = new Intl.Collator("en", { numeric: true });

const compare = (one, other) => typeof one === "number" || typeof other === "number"
  ? (one ?? -1) - (other ?? -1) : collator.compare(one ?? "", other ?? "");

/** @type {<T>(items: T[], order: Order) => T[]} */
export const sorted = (items, order) => order
  ? items.toSorted((one, other) => (order.descending ? -1 : 1) * compare(order.column.value(one), order.column.value(other)))
  : items;

/**
 * Returns the jobs or migrations that contain every word of the text.
 * @type {<T>(items: T[], text: string) => T[]}
 */
export function matching(items, text) {
  const words = text.toLowerCase().match(/\S+/g);
  return !words ? items : items.filter((item) => {
    const content = [item.id, item.name, item.state, item.state === "frozen" ? "suspended" : "", item.options?.hosts ?? item.host, item.user, item.from,
      item.to, item.reason, item.outcome, item.class_name, ...item.command || []].join(" ").toLowerCase();
    return words.every((word) => content.includes(word) || word === String(item.number ?? ""));
  });
}

function heading(column, order, onSort) {
  const isSorted = order?.column === column, descending = isSorted ? !order.descending : Boolean(column.descending);
  return th({ scope: "col", class: column.style, "aria-sort": isSorted ? order.descending ? "descending" : "ascending" : null },
    column.header || (onSort ? button({ type: "button", class: "plain", onClick: () => onSort({ column, descending }) }, column.title) : column.title));
}

/** @param {{name: string, columns: Column[], rows: any[], order?: Order, onSort?: (order: Order) => void}} properties */
export const Table = ({ name, columns, rows, order, onSort }) =>
  div({ class: "panel scroll", tabIndex: 0, role: "region", "aria-label": name },
    table(thead(tr(columns.map((column) => heading(column, order, onSort)))),
      tbody(rows.map((item) => tr({ key: item.id + (item.at || ""), "data-id": item.id },
        columns.map(({ title, style, value, render = value }) => td({ class: style, "data-title": title }, render(item))))))));
