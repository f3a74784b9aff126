// How far the nodes' clocks are apart, and how sure that is.

import { path, post } from '../core/api.js';
import { commandButton, curl } from '../core/commands.js';
import { h, keyed, setAvailable, setText } from '../core/dom.js';
import { perform } from '../core/dialog.js';
import { count, moment, signedUs, us } from '../core/format.js';
import { panel, scrollBox, showFeed, tableHead } from '../core/panel.js';
import { clocksMeasured, nodeChanged } from '../core/results.js';

const measure = id => post(path`/cluster/node/${id}/sync-time`);

export function clocksPanel(app) {
  const all = h('button', { type: 'button', class: 'primary admin', text: 'Measure now', on: {
    click: () => perform(all, () => Promise.all(ids.map(measure)), clocksMeasured),
  } });
  const rows = h('tbody');
  const peers = h('tbody');
  const table = (caption, heads, body) => scrollBox(caption, h('table', {},
    h('caption', { text: caption }), tableHead(heads), body));
  const frame = panel({ title: 'Clocks', hint: 'Message timestamps come from the leader’s synchronized clock', tools: [commandButton(() => clockCommands(ids)), all] },
    table('Nodes', ['Node', 'State', 'Wall clock offset', 'Bound', 'Drift', 'Round trip', 'Last measured', ''], rows),
    table('Peer measurements', ['Node', 'Peer', 'Clock offset', 'Round trip', 'Drift', 'Last round'], peers));
  let ids = [];
  setAvailable(all, false);
  showFeed(app.live, 'time', frame, ({ nodes, wallAheadUs }) => {
    ids = nodes.map(node => node.node);
    setAvailable(all, ids.length > 0);
    if (nodes.length === 0) {
      frame.say('empty', 'No node is responding.');
      return;
    }

    frame.ready();
    keyed(rows, nodes, node => node.node, makeRow, (row, node) => showRow(row, node, wallAheadUs[nodes.indexOf(node)]));
    const pairs = nodes.flatMap(node => node.peers.map(peer => ({ from: node.node, peer })));
    keyed(peers, pairs, pair => `${pair.from}/${pair.peer.node}`, makePair, showPair);
  });

  return frame;
}

function clockCommands(ids) {
  return {
    'Measure all clocks': {
      curl: ids.map(id => curl('POST', path`/cluster/node/${id}/sync-time`)).join('\n'),
      console: 'wiber time sync',
      powerShell: 'Sync-WiberTime',
    },
    'Show the clocks': { curl: curl('GET', '/v1/time'), console: 'wiber time', powerShell: 'Get-WiberTime' },
  };
}

function cells(names) {
  const made = Object.fromEntries(names.map(name => [name, h('td')]));
  return made;
}

function makeRow(node) {
  const parts = cells(['state', 'offset', 'bound', 'drift', 'delay', 'last']);
  const sync = h('button', { type: 'button', class: 'plain admin', text: 'Measure', 'aria-label': `Measure clocks from ${node.node}`, on: {
    click: () => perform(sync, () => measure(node.node), nodeChanged),
  } });
  parts.element = h('tr', {}, h('th', { scope: 'row', text: node.node }), ...Object.values(parts), h('td', {}, sync));
  return parts;
}

function showRow(row, node, wallAheadUs) {
  const state = node.source && node.source !== node.node ? `${node.state} ${node.source}` : node.state;
  setText(row.state, node.inBound === false ? `${state}, skewed` : state);
  row.state.className = node.state === 'unsynchronized' || node.inBound === false ? 'bad' : node.state === 'holdover' ? 'fair' : 'good';
  setText(row.offset, signedUs(wallAheadUs));
  setText(row.bound, node.boundUs === null ? 'none' : node.state === 'leading' ? 'reference' : `± ${us(node.boundUs)}`);
  setText(row.drift, ppm(node.driftPpm));
  setText(row.delay, us(node.delayUs));
  setText(row.last, node.lastSync ? `${moment(node.lastSync)}, ${count(node.successfulSyncs)} of ${count(node.syncAttempts)} rounds` : 'never');
}

function makePair({ from, peer }) {
  const parts = cells(['offset', 'delay', 'drift', 'note']);
  parts.element = h('tr', {}, h('th', { scope: 'row', text: from }), h('td', { text: peer.node }), ...Object.values(parts));
  return parts;
}

function showPair(row, { peer }) {
  setText(row.offset, peer.offsetUs === null ? '–' : `${signedUs(peer.offsetUs)} ± ${us(peer.offsetBoundUs)}`);
  setText(row.delay, us(peer.delayUs));
  setText(row.drift, ppm(peer.driftPpm));
  setText(row.note, peer.liar ? `outlier by ${us(peer.outsideUs)}` : peer.reached ? 'responded' : 'no response');
  row.note.className = peer.liar ? 'bad' : peer.reached ? 'good' : 'fair';
}

function ppm(value) {
  return value === null || value === undefined ? '–' : `${value < 0 ? '−' : ''}${Math.abs(value).toFixed(1)} ppm`;
}
