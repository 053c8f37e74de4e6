// The members of the cluster: all in a table, and each on a page of its own.

import { Empty, html, Name, Prose, Section, Short, State, Table } from "./parts.js";
import { link, state } from "./state.js";
import { count, duration, plain, plural } from "./text.js";

/** @import { Duty, Member } from "../types" */
/** @import { Column, Mood } from "./parts.js" */

/** @param {Member} m @returns {[Mood, string]} */
function memberState(m) {
  if (!isMember(m)) return ["idle", m.state];
  if (m.state !== "alive") return [m.state === "suspect" ? "warn" : "bad", m.state];
  if (m.problem && !m.warning) return ["bad", "alive, with a problem"];
  if (!m.synced) return ["bad", "not in sync"];
  if (m.duties?.draining) return ["warn", "stopping"];
  return m.lag > 0 ? ["warn", "behind"] : ["good", "in sync"];
}

/** @param {Member} m */
export const isMember = (m) => m.state !== "left" && m.state !== "expelled";

/** @param {Member} m */
export const isWell = (m) => memberState(m)[0] === "good";

/**
 * A member that is in sync has a problem too if it cannot reach a registry, differs from the others, or has a certificate that ends.
 * @param {Member} m
 */
export const hasProblem = (m) => !isWell(m) || problemsOf(m).length > 0;

/** @param {Member} m */
export const problemsOf = (m) => [...(m.problem ? [m.problem] : []), ...(m.certificates ?? [])];

/** @param {Member} m */
export const isSelf = (m) => m.name === state.status?.node && m.state === "alive";

/** @param {{member: Member}} props */
export const MemberState = ({ member }) => html`<${State} mood=${memberState(member)[0]}>${memberState(member)[1]}<//>`;

/**
 * The name of a member, as a link to its page. Several members may have one name, which the id tells apart.
 * @param {{name?: string, id?: string}} props
 */
export function NodeLink({ name, id }) {
  const m = findMember(name, id);
  if (!m) return html`<${Name}>${name || `member ${id}`}<//>`;
  return html`<a href=${link("/member", { name: m.name, id: m.id })}><${Name}>${m.name}<//></a>`;
}

/** @param {string} [name] @param {string} [id] */
const findMember = (name, id) => state.members?.find((m) => (id ? m.id === id : m.name === name && isMember(m)));

/** @param {{members: Member[]}} props */
export function Members({ members }) {
  return html`<${Table} label="Members" rows=${members} id=${(/** @type {Member} */ m) => m.id || m.name}
    note=${(/** @type {Member} */ m) => problemsOf(m).length > 0 && html`<ul class="problems">${problemsOf(m).map((text) => html`<li><${Prose} text=${text} /></li>`)}</ul>`}
    columns=${/** @type {Column<Member>[]} */ ([
      { title: "Node", cell: (m) => html`<${NodeLink} name=${m.name} id=${m.id} />${isSelf(m) && html` <small>this node</small>`}` },
      { title: "State", cell: (m) => html`<${MemberState} member=${m} />` },
      { title: "Lag", number: true, cell: (m) => m.state === "alive" && count(m.lag) },
      { title: "Delay", number: true, cell: (m) => m.state === "alive" && !isSelf(m) && duration(m.delay_ms) },
      { title: "Zone", minor: true, only: (m) => m.zone, cell: (m) => m.zone && html`<${Name}>${m.zone}<//>` },
      { title: "Address", minor: true, cell: (m) => m.address && html`<code><${Name}>${m.address}<//></code>` },
      { title: "Version", cell: (m) => m.version && html`<code><${Short} text=${m.version} /></code>` },
    ])} />`;
}

const here = () => plain(state.status?.node ?? "");

/** @param {{title: string, follows: string, duties: Duty[], member: Member}} props */
const Duties = ({ title, follows, duties, member }) => html`<${Section} title=${title}>
  <${Table} label=${title} rows=${duties} id=${(/** @type {Duty} */ d) => d.name} note=${(/** @type {Duty} */ d) => d.trouble && html`<${Name}>${d.trouble}<//>`}
    columns=${/** @type {Column<Duty>[]} */ ([
      { title: "Name", cell: (d) => html`<${Name}>${d.name}<//>` },
      { title: "State", cell: (d) => html`<${State} mood=${!d.reaches ? "bad" : d.trouble ? "warn" : "good"}>${d.reaches ? "reachable" : "not reachable"}<//>` },
      { title: follows, cell: (d) => (d.follows ? "yes" : "no") },
      { title: "Options", only: () => !isSelf(member), cell: (d) => (d.shared ? `as on ${here()}` : html`<${State} mood="warn">not as on ${here()}<//>`) },
    ])} />
<//>`;

/** @param {{name: string, id: string}} props */
export function MemberPage({ name, id }) {
  const m = findMember(name, id);
  const up = html`<p class="up"><a href=${link("/fleet")}>The whole fleet</a></p>`;
  if (!m) return html`${up}${state.members && html`<${Section} title=${name}><${Empty}>This node knows no such member.<//><//>`}`;
  const { registries, feeds } = m.duties ?? {};
  return html`${up}
    <${Section} title=${m.name} hint=${html`<${MemberState} member=${m} />${isSelf(m) && ", this node"}`}>
      ${problemsOf(m).map((text) => html`<p class="degraded"><${Prose} text=${text} /></p>`)}
      <dl>
        ${m.address && html`<div><dt>Address</dt><dd><code><${Name}>${m.address}<//></code></dd></div>`}
        ${m.version && html`<div><dt>Version</dt><dd><code><${Name}>${m.version}<//></code></dd></div>`}
        ${m.zone && html`<div><dt>Zone</dt><dd><${Name}>${m.zone}<//></dd></div>`}
        ${m.id && html`<div><dt>ID</dt><dd><code>${m.id}</code></dd></div>`}
        ${m.state === "alive" && !isSelf(m) && html`<div><dt>Delay</dt><dd>${duration(m.delay_ms)}</dd></div>
          <div><dt>Lag</dt><dd>${plural(m.lag, "invalidation")}</dd></div>`}
      </dl>
      ${m.state === "alive" && html`<p><a href=${link("/fleet", { parent: m.name })}>Its leaves</a></p>`}
      ${!m.duties && !isSelf(m) && html`<${Empty}>Its registries are not known, because it ${m.state === "alive" ? "runs an older version" : "does not answer"}.<//>`}
    <//>
    ${registries && html`<${Duties} title="Registries" follows="Can watch" duties=${registries} member=${m} />`}
    ${feeds && html`<${Duties} title="Feeds" follows="Reads it" duties=${feeds} member=${m} />`}`;
}
