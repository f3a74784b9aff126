// The nodes: role, term, how far each is, and everything that can be done to it.

import { h, keyed, setAvailable, setClass, setHidden, setText } from '../core/dom.js';
import { bytes, count, duration, ms, plural, signedUs, us } from '../core/format.js';
import { panel } from '../core/panel.js';
import { roleOf, roleText } from '../core/palette.js';
import { problemsOf, toneOf } from '../core/problems.js';
import { startCluster, stopCluster } from './actions.js';
import { nodeButtons } from './buttons.js';

/** The cards of all nodes, and what their roles mean together. */
export function nodesPanel(app) {
  const start = h('button', { type: 'button', class: 'primary admin', text: 'Start the cluster', on: { click: () => startCluster(start) } });
  const stop = h('button', { type: 'button', class: 'plain admin', text: 'Stop the cluster', on: { click: () => stopCluster(stop) } });
  const summary = h('p', { class: 'summary', role: 'status' });
  const kafka = h('p', { class: 'node-kafka' });
  const list = h('ul', { class: 'nodes' });
  const frame = panel({ title: 'Nodes', tools: [start, stop], fold: 'Details' }, summary, kafka, list);
  return {
    element: frame.element,

    /** @param {string} [linked] the node that the address names */
    update(linked) {
      frame.ready();
      const { nodes } = app.state;
      const roles = nodes.map(roleOf);
      const downCount = roles.filter(role => role === 'down').length;
      setAvailable(start, downCount > 0);
      setAvailable(stop, downCount < nodes.length);
      setText(summary, marginText(app.state));
      const addresses = nodes.map(node => node.kafka).filter(Boolean);
      setHidden(kafka, addresses.length === 0);
      setText(kafka, `Kafka bootstrap servers: ${addresses.join(',')}`);
      keyed(list, nodes, node => node.id, makeCard, (card, node) => showCard(card, node, app.state));
      for (const card of list.children) {
        if (card.dataset.node !== linked) {
          card.classList.remove('linked');
        } else if (!card.classList.contains('linked')) {
          card.classList.add('linked');
          card.scrollIntoView({ block: 'nearest' });
        }
      }
    },
  };
}

/** The gateway's margin as a sentence. */
export function marginText({ nodes, leader, term, margin: { voters, usable, spare } }) {
  return nodes.every(node => node.state === 'down') ? 'No node is up. Start the cluster to publish and read.'
    : voters === 0 ? 'No node has reported the membership yet.'
    : spare < 0 ? `${usable} of ${voters} voters are usable: no majority, so publishing fails.`
    : leader === null ? 'The nodes are electing a leader.'
    : `${leader} leads term ${term}. ${voters === 1 ? 'It is the only voter.'
      : spare === 0 ? 'The cluster tolerates no further failure.' : `The cluster tolerates ${plural(spare, 'node failure')}.`}`;
}

/** The class that colors a node by its health. */
export function nodeTone(node) {
  return node.state !== 'up' || node.problem || isUnhealthy(node.status) ? 'bad'
    : toneOf(problemsOf(node.id, 'node', 'clock')) || (['silent', 'unknown'].includes(roleOf(node)) ? 'fair' : 'good');
}

/**
 * @param {{ health?: string } | null | undefined} status
 * @returns {boolean}
 */
function isUnhealthy(status) {
  return (status?.health ?? 'ok') !== 'ok';
}

function makeCard(node) {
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
    buttons: nodeButtons(node.id),
  };
  const term = (label, value, title) => h('div', { title }, h('dt', { text: label }), value);
  parts.element = h('li', { class: 'node', data: { node: node.id } },
    h('div', { class: 'node-head' },
      h('h3', { text: node.id }), parts.role,
      h('span', { class: 'node-url', title: node.url, text: node.url.replace(/^https?:\/\//, '') })),
    parts.note,
    h('dl', { class: 'node-facts foldable' },
      term('Term', parts.term, 'Increases with each election'),
      term('Log position', parts.commit, 'The commit index: the last entry that a majority has stored'),
      term('Lag', parts.lag, 'Committed entries that this node has not applied'),
      term('Clock offset', parts.clock, 'Positive if the wall clock is ahead of cluster time'),
      term('Uptime', parts.uptime),
      term('On disk', parts.disk, 'The log, the archive and the state store'),
      term('Message data', parts.live, 'The disk space of readable messages'),
      term('Can be freed', parts.reclaimable, 'The disk space that wiber reclaim frees')),
    parts.buttons.element);
  return parts;
}

function showCard(card, node, state) {
  const role = roleOf(node);
  const status = node.state === 'down' ? null : node.status;
  setText(card.role, roleText(role));
  setClass(card.role, `role role-${role}`);
  card.element.dataset.role = role;
  card.element.dataset.tone = nodeTone(node);
  card.note.title = noteOf(node, role, status);
  setText(card.note, card.note.title);
  setText(card.term, count(status?.term));
  setText(card.commit, count(status?.commitIndex));
  const { lag, offsetUs, boundUs } = state.point.nodes.find(each => each.id === node.id);
  setText(card.lag, status ? lag === 0 ? 'none' : count(lag) : '–');
  setText(card.clock, status?.clock ? clockText({ offsetUs, boundUs }) : '–');
  setText(card.uptime, status ? duration(status.uptimeMs) : '–');
  setText(card.live, bytes(status?.storage?.liveBytes));
  setText(card.disk, bytes(status?.storage && status.storage.diskBytes + (status.storage.stateBytes ?? 0)));
  setText(card.reclaimable, bytes(status?.storage?.reclaimableBytes));
  card.buttons.show(node);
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
  const [problem] = problemsOf(node.id, 'node', 'clock');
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
    : problem ? `${problem.check}: ${problem.message}.`
    : missing.length > 0 ? `Not connected to ${missing.join(', ')}.`
    : role === 'leader' ? 'Handles all writes.' : status?.leader ? `Follows ${status.leader}.` : 'No leader is known.';
}
