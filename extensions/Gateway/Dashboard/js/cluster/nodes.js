// The nodes: role, term, how far each is, and everything that can be done to it.

import { h, isAvailable, keyed, setAvailable, setClass, setHidden, setText } from '../core/dom.js';
import { bytes, count, duration, ms, plural, signedUs, us } from '../core/format.js';
import { panel } from '../core/panel.js';
import { nodeClass, roleOf, roleText } from '../core/palette.js';
import { act, actionLabel, actionNames, actionsFor, startCluster, stopCluster } from './actions.js';

const downRoles = ['down', 'suspended', 'silent', 'unknown'];

/** The cards of all nodes, and what their roles mean together. */
export function nodesPanel(app) {
  const start = h('button', { type: 'button', class: 'primary admin', text: 'Start the cluster', on: { click: () => isAvailable(start) && startCluster(start) } });
  const stop = h('button', { type: 'button', class: 'plain admin', text: 'Stop the cluster', on: { click: () => isAvailable(stop) && stopCluster(stop) } });
  const summary = h('p', { class: 'summary', role: 'status' });
  const kafka = h('p', { class: 'node-kafka' });
  const list = h('ul', { class: 'nodes' });
  const frame = panel({ title: 'Nodes', tools: [start, stop] }, summary, kafka, list);
  return {
    element: frame.element,
    update() {
      frame.ready();
      const { nodes } = app.state;
      const roles = nodes.map(roleOf);
      const downCount = roles.filter(role => role === 'down').length;
      setAvailable(start, downCount > 0);
      setAvailable(stop, downCount < nodes.length);
      setText(summary, sentence(app.state, roles));
      const addresses = nodes.map(node => node.kafka).filter(Boolean);
      setHidden(kafka, addresses.length === 0);
      setText(kafka, `Kafka bootstrap servers: ${addresses.join(',')}`);
      keyed(list, nodes, node => node.id, node => makeCard(node, nodes.indexOf(node)), (card, node) => showCard(card, node, app.state));
    },
  };
}

/** What the roles mean for who uses the cluster. */
function sentence(state, roles) {
  const isCut = node => (node.status?.isolatedFrom ?? []).length > 0;
  const cutCount = state.nodes.filter((node, i) => !downRoles.includes(roles[i]) && isCut(node)).length;
  const upCount = roles.filter(role => !downRoles.includes(role)).length;
  const unhealthyCount = state.nodes.filter((node, i) => !downRoles.includes(roles[i]) && !isCut(node) && isUnhealthy(node.status)).length;
  const connectedSpare = upCount - cutCount - (Math.floor(roles.length / 2) + 1);
  const spare = connectedSpare - unhealthyCount;
  return upCount === 0 ? 'No node is up. Start the cluster to publish and read.'
    : connectedSpare < 0 ? `${upCount - cutCount} of ${roles.length} nodes are connected: no majority, so publishing fails.`
    : state.leader === null ? 'The nodes are electing a leader.'
    : spare < 0 ? `${state.leader} leads term ${state.term}, but no majority of the nodes is healthy.`
    : spare === 0 && roles.length > 1 ? `${state.leader} leads term ${state.term}. One more failure would lose the majority.`
    : `${state.leader} leads term ${state.term}. ${spare === 0 ? 'It is the only node.' : `The cluster tolerates ${plural(spare, 'node failure')}.`}`;
}

/**
 * @param {{ health?: string } | null | undefined} status
 * @returns {boolean}
 */
function isUnhealthy(status) {
  return (status?.health ?? 'ok') !== 'ok';
}

function makeCard(node, index) {
  const parts = {
    role: h('span', { class: 'role' }),
    note: h('p', { class: 'node-note' }),
    term: h('dd'),
    commit: h('dd'),
    lag: h('dd'),
    clock: h('dd'),
    uptime: h('dd'),
    live: h('dd'),
    disk: h('dd'),
    reclaimable: h('dd'),
    buttons: actionNames.map(name => makeButton(node.id, name)),
  };
  const term = (label, value) => h('div', {}, h('dt', { text: label }), value);
  parts.element = h('li', { class: `node ${nodeClass(index)}`, data: { node: node.id } },
    h('div', { class: 'node-head' },
      h('h3', { text: node.id }), parts.role,
      h('span', { class: 'node-url', text: node.url.replace('http://', '') })),
    parts.note,
    h('dl', { class: 'node-facts' },
      term('Term', parts.term), term('Commit', parts.commit), term('Lag', parts.lag), term('Clock', parts.clock),
      term('Uptime', parts.uptime), term('Live', parts.live), term('On disk', parts.disk), term('Reclaimable', parts.reclaimable)),
    h('div', { class: 'node-buttons admin' }, ...parts.buttons));
  return parts;
}

function showCard(card, node, state) {
  const role = roleOf(node);
  const status = node.state === 'down' ? null : node.status;
  setText(card.role, roleText(role));
  setClass(card.role, `role role-${role}`);
  card.element.dataset.role = role;
  card.note.title = noteOf(node, role, status);
  setText(card.note, card.note.title);
  setText(card.term, count(status?.term));
  setText(card.commit, count(status?.commitIndex));
  const lag = state.point.nodes.find(each => each.id === node.id)?.lag;
  setText(card.lag, status ? lag === 0 ? 'none' : count(lag) : '–');
  setText(card.clock, status?.clock ? clockText(status.clock) : '–');
  setText(card.uptime, status ? duration(status.uptimeMs) : '–');
  setText(card.live, bytes(status?.storage?.liveBytes));
  setText(card.disk, bytes(status?.storage && status.storage.diskBytes + (status.storage.stateBytes ?? 0)));
  setText(card.reclaimable, bytes(status?.storage?.reclaimableBytes));
  const available = actionsFor(node, role);
  actionNames.forEach((name, i) => setAvailable(card.buttons[i], available.includes(name)));
}

function clockText(clock) {
  return clock.boundUs === null ? `${signedUs(clock.offsetUs)}, not synced` : `${signedUs(clock.offsetUs)} ± ${us(clock.boundUs)}`;
}

/**
 * @param {{ linkDelayMs: number, linkBitsPerSecond: number, diskDelayMs?: number }} slowdown
 * @returns {string}
 */
function slowdownNote({ linkDelayMs, linkBitsPerSecond, diskDelayMs }) {
  const parts = [linkDelayMs > 0 && `${linkDelayMs} ms`, linkBitsPerSecond > 0 && `${linkBitsPerSecond / 1e6} Mbit/s`, diskDelayMs && `disk ${diskDelayMs} ms`];
  return `Slowed: ${parts.filter(Boolean).join(', ')}.`;
}

function noteOf(node, role, status) {
  const cut = status?.isolatedFrom ?? [];
  const missing = (status?.peers ?? []).filter(peer => !peer.connected).map(peer => peer.id);
  const verdict = isUnhealthy(status) ? `Unhealthy: ${status.health.replaceAll('_', ' ')}. ` : '';
  return !node.configured ? 'This member is not listed in cluster.toml.'
    : node.problem ? `Unhealthy: ${node.problem}.`
    : role === 'down' ? node.occupant ? `Not running: ${node.occupant}.` : 'Not running.'
    : role === 'suspended' ? 'The process is suspended.'
    : role === 'silent' ? `No response for ${ms(node.silentMs)}.`
    : role === 'unknown' ? 'Running, but has not responded yet.'
    : cut.length > 0 ? `Isolated from ${cut.join(', ')}.`
    : status?.storage?.missingEntries > 0 ? `${verdict}Fetching the archive: ${bytes(status.storage.archiveBytes + status.storage.fetchedBytes)}.`
    : status?.storage?.corruptFiles > 0 ? `${verdict}Repairing ${plural(status.storage.corruptFiles, 'archive file')}.`
    : verdict ? verdict.trim()
    : status?.slowdown ? slowdownNote(status.slowdown)
    : missing.length > 0 ? `Not connected to ${missing.join(', ')}.`
    : role === 'leader' ? 'Handles all writes.' : status?.leader ? `Follows ${status.leader}.` : 'No leader is known.';
}

/**
 * @param {string} id of the node
 * @param {string} name of the action
 * @returns {HTMLElement}
 */
function makeButton(id, name) {
  const button = h('button', {
    type: 'button',
    class: name === 'kill' ? 'danger' : name === 'start' || name === 'resume' || name === 'heal' ? 'primary' : 'plain',
    text: actionLabel(name),
    'aria-label': `${actionLabel(name)} ${id}`,
    on: { click: () => isAvailable(button) && act(button, id, name) },
  });
  return button;
}
