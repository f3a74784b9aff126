// Finds jobs in all queues, and other resources by their names: #search?text=c1500.

import { hostOf } from '../clients/section.js';
import { addressOf, note } from '../core/address.js';
import { get, path, query as queryOf } from '../core/api.js';
import { button } from '../core/controls.js';
import { h, setValue } from '../core/dom.js';
import { field, panel } from '../core/panel.js';
import { Poll } from '../core/poll.js';
import { jobsPanel } from './jobs.js';

const namesMax = 30;
const nameCharsMax = 256;

/** Only the description of a group lists its members, which takes a request for each group. */
const describedGroupsMax = 200;

/** @param {any} app */
export function searchSection(app) {
  const text = /** @type {HTMLInputElement} */ (h(
    'input', { type: 'search', autocomplete: 'off', data: { key: 'filter' }, on: { change: find } }));
  const names = h('p', { class: 'panel-tools found-names' });
  const frame = panel({ title: 'Search', hint: 'Find a job in any queue, or a queue, schedule, topic, group, worker, client, token or node', className: 'job-search' },
    h('div', { class: 'filter' }, field('A name, or a part of a job’s id, key or error', text), button('Search', 'primary', find)), names);

  /** @type {string | null} */
  let wanted = null;
  const hasState = new Promise(resolve => app.live.on('state', resolve));
  const poll = new Poll(signal => hasState.then(() => findNames(app.state, wanted ?? '', signal)), links => {
    names.replaceChildren(...links);

    // Finding a schedule downloads all of them, so only a failure is repeated.
    poll.stop();
  }, error => names.replaceChildren(h('span', { class: 'bad', text: `Cannot search the names: ${error.message}` })));
  const jobs = jobsPanel(() => {}, { isSearch: true });
  frame.ready();

  function find() {
    note({ text: text.value.trim(), after: '' });
  }

  return {
    elements: [frame.element, ...jobs.elements],

    /** @param {import('../core/address.js').Address} address */
    open({ query }) {
      if (wanted !== (query.get('text') ?? '')) {
        wanted = query.get('text') ?? '';
        setValue(text, wanted);
        names.replaceChildren();
        poll.start();
      }

      if (wanted) {
        jobs.open('', query);
      } else {
        jobs.close();
        text.focus();
      }
    },
    hide() {
      wanted = null;
      poll.stop();
      jobs.close();
    },
  };
}

/**
 * @param {{ cluster: string, nodes: { id: string }[], limitedToken: string | null }} state
 * @param {string} text
 * @param {AbortSignal} signal
 * @returns {Promise<Element[]>} links, the shortest names first
 */
async function findNames(state, text, signal) {
  if (text === '' || text.length > nameCharsMax) {
    return [];
  }

  const matching = queryOf({ contains: text });
  const routes = [`/cluster/groups${matching}`, '/v1/schedules', `/cluster/topics${matching}`, '/v1/transactions'];

  /** @type {Record<string, any[]>[]} */
  const [{ groups }, { schedules }, { topics }, { transactions }] = await Promise.all(routes.map(route => get(route, signal)));
  const [{ members, isPartial }, clients] = await Promise.all([listMembers(signal), listClients(state.limitedToken, signal)]);

  /** @type {string[][]} The kind, the name, the address, and what tells equal names apart. */
  const all = [
    ...groups.map(({ group, jobs }) => jobs ? ['queue', group, addressOf('queues', [group])] : ['group', group, addressOf('groups', [group])]),
    ...schedules.map(({ name }) => ['schedule', name, addressOf('schedules', [], { filter: name })]),
    ...topics.filter(({ topic, queue }) => !queue || (topic === text && topic !== queue)).map(({ topic }) => ['topic', topic, addressOf('topics', [topic])]),
    ['cluster', state.cluster, addressOf('cluster')],
    ...state.nodes.map(({ id }) => ['node', id, addressOf('cluster', [id])]),
    ...members,
    ...clients,
    ...transactions.map(({ transactionalId }) => ['transaction', transactionalId, addressOf('transactions')]),
  ];
  const found = new Map(all.filter(([, name]) => name?.toLowerCase().includes(text.toLowerCase())).sort((a, b) => a[1].length - b[1].length)
    .map(([kind, name, href, suffix = '']) => [`${kind} ${name}${suffix}`, href]));
  return [
    ...[...found].slice(0, namesMax).map(([label, href]) => h('a', { href, text: label })),
    ...found.size > namesMax ? [h('span', { class: 'hint', text: 'More names match; type more of yours.' })] : [],
    ...isPartial ? [h('span', { class: 'hint', text: `Only the members of ${describedGroupsMax} groups were searched.` })] : [],
  ];
}

/** @param {AbortSignal} signal */
async function listMembers(signal) {
  /** @type {Record<string, any[]>} */
  const { groups } = await get('/v1/groups', signal);
  const active = groups.filter(({ memberCount }) => memberCount > 0);

  /** @type {import('../groups/page.js').Reading[]} */
  const described = await Promise.all(active.slice(0, describedGroupsMax).map(({ group }) => get(path`/live/groups/${group}`, signal)));
  const members = described.flatMap(({ group: { group, jobs, members: all }, workerNames }) => all
    .flatMap(({ member, client = '' }) => [jobs ? workerNames[member] : member, client])
    .map(name => [jobs ? 'worker' : 'member', name, addressOf(jobs ? 'queues' : 'groups', [group]), ` of ${group}`]));
  return { members, isPartial: active.length > describedGroupsMax };
}

/**
 * Only an unrestricted admin may see the clients and all tokens, and only a cluster with tokens has quotas.
 * @param {string | null} limitedToken
 * @param {AbortSignal} signal
 */
async function listClients(limitedToken, signal) {
  /** @type {{ nodes: { clients: { name: string, address?: string }[] }[], tokens: { name: string }[] | null, tokensProblem?: string }} */
  const { nodes, tokens, tokensProblem } = limitedToken ? { nodes: [], tokens: [{ name: limitedToken }] } : await get('/live/clients', signal);

  /** @type {{ usage: { owner: string }[] }} */
  const { usage } = tokens || tokensProblem ? await get('/v1/quotas', signal) : { usage: [] };
  const link = (/** @type {string} */ kind, /** @type {string} */ name, section = 'clients') => [kind, name, addressOf(section, [], { filter: name })];
  return [
    ...nodes.flatMap(node => node.clients).flatMap(client => [link('client', client.name), link('host', hostOf(client))]),
    ...(tokens ?? []).map(({ name }) => link('token', name, limitedToken ? 'quotas' : 'clients')),
    ...usage.map(({ owner }) => link('token', owner, 'quotas')),
  ];
}
