// The parts that several views are made of.

import { h } from "./lib/preact.js";
import htm from "./lib/htm.js";
import { replace, state, vary } from "./state.js";
import { plain } from "./text.js";

/** @import { ComponentChildren } from "preact" */

/** @type {(strings: TemplateStringsArray, ...values: any[]) => any} */
export const html = htm.bind(h);

/**
 * A text from outside. It cannot change the order of the text around it.
 * @param {{children?: ComponentChildren}} props
 */
export const Name = ({ children }) => html`<bdi>${plain(String([children].flat().join("")))}</bdi>`;

/**
 * The same on one line. One that is too long is cut, so that it cannot push other columns away.
 * @param {{text: string}} props
 */
export const Short = ({ text }) => html`<bdi class="short" title=${text.length > 16 ? plain(text) : undefined}>${plain(text)}</bdi>`;

/**
 * A text of the node, which has commands and keys in backticks.
 * @param {{text: string}} props
 */
export const Prose = ({ text }) => html`<bdi>${plain(text).split(/`([^`]+)`/).map((part, i) => (i % 2 ? html`<code>${part}</code>` : part))}</bdi>`;

const marks = { good: "●", warn: "▲", bad: "■", idle: "○" };

/** @typedef {keyof typeof marks} Mood */

/**
 * A state, told by its colour, its form and in words.
 * @param {{mood: Mood, children?: ComponentChildren}} props
 */
export const State = ({ mood, children }) =>
  html`<span class="state ${mood}"><span aria-hidden="true">${marks[mood]}</span> ${children}</span>`;

/**
 * @template Row
 * @typedef {object} Column
 * @property {string} title
 * @property {(row: Row) => ComponentChildren} cell
 * @property {boolean} [number] aligned to the right
 * @property {boolean} [minor] not shown on a narrow screen
 * @property {boolean} [wide] has a line of its own on a phone
 * @property {(row: Row) => unknown} [only] the column is left out unless this holds for some row
 * @property {string} [sort] the parameter sort that its title leads to; with a minus, the greatest come first
 */

/**
 * The title of a column. If the table is sorted, a title is a link that sorts it by that column, or reverses the order.
 * @param {{column: Column<any>, sort?: string}} props
 */
function Title({ column: c, sort }) {
  const reversed = sort?.startsWith("-") ? sort.slice(1) : `-${sort}`;
  const order = c.sort && sort && [sort, reversed].includes(c.sort) ? (sort.startsWith("-") ? "descending" : "ascending") : undefined;
  return html`<th role="columnheader" scope="col" class="${c.number ? "number" : ""} ${c.minor ? "minor" : ""}" aria-sort=${order}>
    ${c.sort && sort ? html`<a href=${vary({ sort: order ? reversed : c.sort })}>${c.title}</a>` : c.title}</th>`;
}

/**
 * A table. On a phone, each row becomes a block, with the titles beside the values. Without an id, new rows take over the
 * elements of old ones, which is cheaper if most rows are new.
 * @template Row
 * @param {{label: string, columns: Column<Row>[], rows: Row[], sort?: string, id?: (row: Row) => string, note?: (row: Row) => ComponentChildren}} props
 */
export function Table({ label, columns, rows, sort, id, note }) {
  columns = columns.filter((c) => !c.only || rows.some(c.only));
  // The roles are those that the elements have anyway. Browsers forget them where the style makes blocks of the rows.
  return html`<table role="table" aria-label=${label} class=${sort ? "sorted" : ""}>
    <thead role="rowgroup"><tr role="row">
      ${columns.map((c) => html`<${Title} column=${c} sort=${sort} />`)}
    </tr></thead>
    ${rows.map((row) => {
      const more = note?.(row);
      return html`<tbody role="rowgroup" key=${id?.(row)}><tr role="row">
        ${columns.map((c, i) => {
          const cell = c.cell(row);
          const none = cell === "" || cell === null || cell === undefined || cell === false;
          return html`<td role=${i === 0 ? "rowheader" : "cell"} class="${c.number ? "number" : ""} ${c.minor ? "minor" : ""} ${c.wide ? "wide" : ""} ${none ? "none" : ""}" data-title=${c.title}>${none ? "" : cell}</td>`;
        })}
      </tr>${more && html`<tr role="row" class="note"><td role="cell" colspan=${columns.length}>${more}</td></tr>`}</tbody>`;
    })}
  </table>`;
}

/**
 * A part of a page with a heading.
 * @param {{title: string, hint?: ComponentChildren, children?: ComponentChildren}} props
 */
export const Section = ({ title, hint, children }) => html`<section aria-label=${plain(title)}>
  <header><h2><${Name}>${title}<//></h2>${hint && html`<p>${hint}</p>`}</header>${children}</section>`;

/** @param {{children?: ComponentChildren}} props */
export const Empty = ({ children }) => html`<p class="empty">${children}</p>`;

/** @param {{children?: ComponentChildren}} props */
export const Alert = ({ children }) => html`<p class="alert" role="alert">${children}</p>`;

/** @param {string} field */
const narrowing = (field) => (/** @type {{currentTarget: HTMLInputElement}} */ event) => replace(vary({ [field]: event.currentTarget.value }));

/**
 * A form that narrows a list by a text, and by the choices in it. Their values are parameters of the place.
 * @param {{title: string, field: string, children?: ComponentChildren}} props
 */
export const Search = ({ title, field, children }) => html`<form class="narrow" role="search" onSubmit=${(/** @type {Event} */ e) => e.preventDefault()}>
  <label>${title} <input type="search" autocomplete="off" autocapitalize="off" spellcheck=${false} value=${state.place.searchParams.get(field) ?? ""} onInput=${narrowing(field)} /></label>
  ${children}</form>`;

/** @param {{title: string, field: string, options: string[][]}} props each option is a value and its title */
export const Choice = ({ title, field, options }) => html`<label>${title} <select value=${state.place.searchParams.get(field) ?? ""} onChange=${narrowing(field)}>
  ${options.map(([value, text]) => html`<option value=${value}>${plain(text)}</option>`)}</select></label>`;
