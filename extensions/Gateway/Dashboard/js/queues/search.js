// Finds jobs in all queues, and other resources by their names: #search?text=c1500.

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
  const frame = panel({ title: 'Search', hint: 'Find a job in any queue, or a queue, schedule, topic, group, worker or node', className: 'job-search' },
    h('div', { class: 'filter' }, field('A name, or a part of a job’s id, key or error', text), button('Search', 'primary', find)), names);

  /** @type {string | null} */
  let wanted = null;
  const poll = new Poll(signal => findNames(app, wanted ?? '', signal), links => {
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
 * @param {any} app
 * @param {string} text
 * @param {AbortSignal} signal
 * @returns {Promise<Element[]>} links, the shortest names first
 */
async function findNames(app, text, signal) {
  if (text === '' || text.length > nameCharsMax) {
    return [];
  }

  const matching = queryOf({ contains: text });
  const routes = [`/cluster/groups${matching}`, '/v1/schedules', `/cluster/topics${matching}`, '/v1/transactions'];

  /** @type {Record<string, any[]>[]} */
  const [{ groups }, { schedules }, { topics }, { transactions }] = await Promise.all(routes.map(route => get(route, signal)));

  const { members, isPartial } = await listMembers(signal);

  /** @type {string[][]} */
  const all = [
    ...groups.map(({ group, jobs }) => jobs ? ['queue', group, addressOf('queues', [group])] : ['group', group, addressOf('groups', [group])]),
    ...schedules.map(({ name }) => ['schedule', name, addressOf('schedules', [], { filter: name })]),
    ...topics.filter(({ topic, queue }) => !queue || (topic === text && topic !== queue)).map(({ topic }) => ['topic', topic, addressOf('topics', [topic])]),
    ...(app.state?.nodes ?? []).map((/** @type {{ id: string }} */ { id }) => ['node', id, addressOf('cluster', [id])]),
    ...members,
    ...transactions.map(({ transactionalId }) => ['transaction', transactionalId ?? '', addressOf('transactions')]),
  ];
  const found = all.filter(([, name]) => name.toLowerCase().includes(text.toLowerCase())).sort((a, b) => a[1].length - b[1].length);
  return [
    ...found.slice(0, namesMax).map(([kind, name, href]) => h('a', { href, text: `${kind} ${name}` })),
    ...found.length > namesMax ? [h('span', { class: 'hint', text: 'More names match; type more of yours.' })] : [],
    ...isPartial ? [h('span', { class: 'hint', text: `Only the members of ${describedGroupsMax} groups were searched.` })] : [],
  ];
}

/**
 * @param {AbortSignal} signal
 * @returns {Promise<{ members: string[][], isPartial: boolean }>} the kind, name and address of each worker and group member
 */
async function listMembers(signal) {
  /** @type {Record<string, any[]>} */
  const { groups } = await get('/v1/groups', signal);
  const active = groups.filter(({ memberCount }) => memberCount > 0);

  /** @type {{ group: string, jobs?: object, members: { member: string }[] }[]} */
  const described = await Promise.all(active.slice(0, describedGroupsMax).map(({ group }) => get(path`/v1/groups/${group}`, signal)));
  const found = described.flatMap(({ group, jobs, members }) =>
    members.map(({ member }) => [jobs ? 'worker' : 'member', member, addressOf(jobs ? 'queues' : 'groups', [group])]));
  return { members: found, isPartial: active.length > describedGroupsMax };
}
