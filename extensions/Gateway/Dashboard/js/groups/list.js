// The list of consumer groups, of Wiber's consumers and of Kafka clients. The list of queues is built from it.

import { addressOf } from '../core/address.js';
import { h, setText } from '../core/dom.js';
import { filteredTable } from '../core/filtered.js';
import { count, plural } from '../core/format.js';
import { panel, showFeed } from '../core/panel.js';
import { problemsOf, toneOf } from '../core/problems.js';
import { feedSearch } from '../core/search.js';

export const kinds = { wiber: 'consumer group', kafka: 'Kafka group' };

/** @param {{ group: string }} group */
export const groupProblems = group => problemsOf(group.group, 'queue', 'group');

/** @type {Record<string, string>} */
const tones = { active: 'good', stable: 'good', failing: 'fair', unattended: 'fair', paused: 'fair' };

export const statusColumn = {
  title: 'Status',
  id: 'state',
  value: group => group.status,
  tone: group => toneOf(groupProblems(group)) || (tones[group.status] ?? ''),
  className: 'status',
};

const topicsColumn = { title: 'Topics', value: group => group.topics.map(each => each.topic).join(', '), className: 'extra reason' };

const allGroups = {
  title: 'Consumer groups',
  noun: 'group',
  hint: 'Lag is the number of messages that a group has not finished yet',
  empty: 'No consumer groups yet. A group is created when its first member joins: wiber receive TOPIC --group NAME.',
  includes: group => !group.jobs,
  columns: [
    { title: 'Group', value: group => group.group, href: group => addressOf('groups', [group.group]), className: 'name' },
    { title: 'Lag', value: group => group.lag, text: group => count(group.lag), className: 'number' },
    statusColumn,
    { title: 'Members', value: group => group.memberCount, className: 'number extra' },
    { title: 'Kind', id: 'clients', value: group => kinds[group.kind] ?? group.kind, className: 'extra' },
    topicsColumn,
  ],
};

/**
 * @param {any} app
 * @param {{ title: string, noun: string, hint: string, empty: string, className?: string, includes: (group: any) => boolean,
 *   columns: import('../core/table.js').Column<any>[] }} [options]
 */
export function groupList(app, { title, noun, hint, empty, className, includes, columns } = allGroups) {
  const found = h('p', { class: 'hint', role: 'status' });
  const list = filteredTable({
    label: title,
    placeholder: 'Filter',
    hint: `Filter the ${noun}s by their name, status or topic`,
    draw,
    keyOf: group => group.group,
    columns,
  });
  const frame = panel({ title, hint, className, tools: [list.field] }, found, list.table.element);
  let groups = [];
  let isPartial = false;
  let note = '';
  const search = feedSearch('group', (items, reason) => {
    [groups, note] = [items.filter(includes), reason];
    draw();
  });

  function draw() {
    const { text } = list;
    const matching = groups.filter(({ group, status, topics }) =>
      [group, status, ...topics.map(each => each.topic)].some(name => name.toLowerCase().includes(text)));
    setText(found, (note !== '' ? `${plural(matching.length, noun)}; ${note}`
      : text === '' || isPartial ? plural(matching.length, noun) : `${count(matching.length)} of ${plural(groups.length, noun)}`));
    list.table.update(matching);
  }

  app.live.on('problems', draw);
  showFeed(app.live, 'groups', frame, received => {
    isPartial = received.count > received.groups.length;
    if (!isPartial && !received.groups.some(includes)) {
      frame.say('empty', empty);
      return;
    }

    frame.ready();
    search.update(received);
  });
  return {
    elements: [frame.element],
    open(query) {
      list.open(query);
      search.find(list.field.value);
    },
    close: () => search.find(''),
  };
}
