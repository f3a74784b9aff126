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
    keyOf: client => `${client.node} ${client.protocol} ${client.address} ${client.since}`,
    columns: [
      { title: 'Client', value: client => client.name ?? '', text: client => client.name ?? 'unnamed', className: 'name' },
      { title: 'Protocol', value: client => protocols[client.protocol] ?? client.protocol },
      { title: 'Address', value: client => client.address ?? '–', className: 'extra place' },
      { title: 'Node', value: client => client.node },
      { title: 'Token', value: client => client.token ?? '', text: client => client.token ? `${client.token} (${client.role})` : '–', className: 'extra' },
      { title: 'Since', value: client => client.since, text: client => moment(client.since), className: 'time extra' },
    ],
  });
  const frame = panel({ title: 'Connected clients', hint: 'One row for each connection', tools: [list.field] }, found, problems, list.table.element);
  let nodes = [];

  function draw() {
    const { text } = list;
    const all = nodes.flatMap(node => node.clients.map(client => ({ node: node.node, ...client })));
    const total = nodes.reduce((sum, node) => sum + node.count, 0);
    const matching = text === '' ? all : all.filter(client => Object.values(client).some(value => String(value).toLowerCase().includes(text)));
    setText(found, `${plural(total, 'connection')}${matching.length < total ? `, ${count(matching.length)} shown` : ''}`);
    list.table.update(matching);
  }

  showFeed(app.live, 'clients', frame, received => {
    ({ nodes } = received);
    frame.ready();
    problems.replaceChildren(...nodes.filter(node => node.problem).map(node => h('li', { text: `${node.node} ${node.problem}.` })));
    draw();
  });
  return { element: frame.element, open: list.open };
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
