// A part of the page that shows one answer of the node, and keeps it up to date.

import { Component } from "./lib/preact.js";
import { ask, send } from "./node.js";

const typing = 150; // so that not each letter of a name sends a request
const patience = 15000;
const rest = 50; // If the node had much to look through, it is left alone for so many times as long as it took.
const longestRest = 60000;

/**
 * The property path says what to ask for, and every how often. A list of paths gets a list of answers. The property draw
 * makes the content from the answer and the problem. With text, the answer is no JSON. With cheap, a slow answer does
 * not mean that the node has worked hard. If the property after changes, the node is asked again at once.
 */
export class Asking extends Component {
  /** @type {{answer?: any, problem?: string}} */
  state = {};
  gone = new AbortController();
  busy = false;
  /** @type {number | undefined} */
  timer;

  componentDidMount() {
    this.load();
  }

  /**
   * The node finishes a search even if nobody waits for it, so the next question waits for the answer to the last one.
   * @param {{path: string | string[], after?: unknown}} before
   */
  componentDidUpdate(before) {
    if (!this.busy && !this.wants(before)) this.loadAfter(typing);
  }

  componentWillUnmount() {
    this.gone.abort();
    clearTimeout(this.timer);
  }

  /** @param {{path?: string | string[], after?: unknown}} props */
  wants = ({ path, after }) => String(path) === String(this.props.path) && after === this.props.after;

  /** @param {number} pause */
  loadAfter(pause) {
    clearTimeout(this.timer);
    if (!this.gone.signal.aborted) this.timer = setTimeout(() => this.load(), pause);
  }

  async load() {
    const { path, every, text, cheap, after } = this.props;
    if (document.hidden) return this.loadAfter(1000);
    const signal = AbortSignal.any([this.gone.signal, AbortSignal.timeout(patience)]);
    const began = performance.now();
    const read = async (/** @type {string} */ one) => (text ? (await send(one, { signal })).text() : ask(one, { signal }));
    let news;
    this.busy = true;
    try {
      news = { answer: await (Array.isArray(path) ? Promise.all(path.map(read)) : read(path)), problem: undefined };
    } catch (/** @type {any} */ error) {
      // After a refusal, the old answer would pass for that of the new question.
      news = { answer: error.status ? undefined : this.state.answer, problem: error.status ? error.message : "The node does not answer." };
    }
    this.busy = false;
    if (!this.wants({ path, after })) return this.loadAfter(0);
    this.setState(news);
    this.loadAfter(news.problem || cheap ? every : Math.max(every, Math.min(rest * (performance.now() - began), longestRest)));
  }

  render() {
    return this.props.draw(this.state.answer, this.state.problem);
  }
}
