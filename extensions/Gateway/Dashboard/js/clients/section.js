// Who is connected to the nodes by whatever protocol, and who has tokens.

import { h, setHidden, setText } from '../core/dom.js';
import { filteredTable } from '../core/filtered.js';
import { count, moment, plural } from '../core/format.js';
import { panel, showFeed } from '../core/panel.js';
import { sortedTable } from '../core/table.js';

const protocols = { http: 'HTTP', kafka: 'Kafka', lines: 'line', chat: 'chat' };

export function clientsSection(app) {
  const clients = clientsPanel(app);
  const tokens = tokensPanel(app);
  return { elements: [tokens, clients.element], feeds: ['clients'], open: ({ query }) => clients.open(query) };
}

function clientsPanel(app) {
  const found = h('p', { class: 'hint', role: 'status' });
  const problems = h('ul', { class: 'fair' });
  const list = filteredTable({
    label: 'Connected clients',
    placeholder: 'Filter',
    hint: 'Filter the clients',
    draw,
    keyOf: programOf,
    columns: [
      { title: 'Client', value: client => client.name ?? '', text: client => client.name ?? 'unnamed', className: 'name' },
      { title: 'Host', id: 'address', value: hostOf, className: 'place' },
      { title: 'Connections', value: client => client.connections, className: 'number' },
      { title: 'Protocol', value: client => protocols[client.protocol] ?? client.protocol, className: 'extra' },
      { title: 'Nodes', id: 'node', value: client => [...client.nodes].sort().join(', '), className: 'extra' },
      { title: 'Token', value: client => client.token ?? '', text: client => client.token ? `${client.token} (${client.role})` : '–', className: 'extra' },
      { title: 'Since', value: client => client.since, text: client => moment(client.since), className: 'time extra' },
    ],
  });
  const frame = panel({ title: 'Connected clients', hint: 'Connections by program, host and token', tools: [list.field] }, found, problems, list.table.element);
  let nodes = [];

  function draw() {
    const { text } = list;
    const all = nodes.flatMap(node => node.clients.map(client => ({ node: node.node, ...client })));
    const total = nodes.reduce((sum, node) => sum + node.count, 0);
    const matching = text === '' ? all : all.filter(client => Object.values(client).some(value => String(value).toLowerCase().includes(text)));
    setText(found, `${plural(total, 'connection')}${matching.length < total ? `, ${count(matching.length)} shown` : ''}`);
    list.table.update(byProgram(matching));
  }

  showFeed(app.live, 'clients', frame, received => {
    ({ nodes } = received);
    frame.ready();
    problems.replaceChildren(...nodes.filter(node => node.problem).map(node => h('li', { text: `${node.node} ${node.problem}.` })));
    draw();
  });
  return { element: frame.element, open: list.open };
}

/** @param {{ address?: string }} client */
export function hostOf({ address }) {
  return address?.replace(/:\d+$/, '') ?? '–';
}

/** @param {{ name?: string, address?: string, protocol: string, token?: string }} client */
function programOf(client) {
  return JSON.stringify([client.name, hostOf(client), client.protocol, client.token]);
}

/** @param {any[]} connections */
function byProgram(connections) {
  const programs = new Map();
  for (const client of connections.toSorted((a, b) => a.since.localeCompare(b.since))) {
    const program = programs.get(programOf(client)) ?? { ...client, connections: 0, nodes: new Set() };
    program.connections++;
    program.nodes.add(client.node);
    programs.set(programOf(client), program);
  }

  return [...programs.values()];
}

function tokensPanel(app) {
  const table = sortedTable({
    label: 'Tokens',
    keyOf: token => token.name,
    columns: [
      { title: 'Token', value: token => token.name, className: 'name' },
      { title: 'Role', value: token => token.role },
      { title: 'Connections', value: token => token.connections, className: 'number' },
    ],
  });
  const frame = panel({ title: 'Tokens', hint: 'Manage tokens with wiber token create and wiber token revoke' }, table.element);
  showFeed(app.live, 'clients', frame, ({ nodes, tokens, tokensProblem }) => {
    if (tokens === null) {
      frame.say(tokensProblem ? 'error' : 'empty', tokensProblem ?? 'This cluster does not use tokens: any client that can connect has full access.');
      return;
    }

    frame.ready();
    setHidden(table.element, tokens.length === 0);
    const shown = nodes.flatMap(node => node.clients);
    table.update(tokens.map(token => ({ ...token, connections: shown.filter(client => client.token === token.name).length })));
  });
  return frame.element;
}
