// All consumer groups, those of Wiber's consumers and those of Kafka clients.

import { addressOf } from '../core/address.js';
import { h, setText } from '../core/dom.js';
import { filteredTable } from '../core/filtered.js';
import { count, plural } from '../core/format.js';
import { panel, showFeed } from '../core/panel.js';
import { feedSearch } from '../core/search.js';

const kinds = { wiber: 'Wiber', queue: 'Queue', kafka: 'Kafka' };

const jobColumns = ['Waiting', 'Running', 'Retrying', 'Dead'].map(title => {
  const value = group => group.jobs?.[title.toLowerCase()] ?? null;
  return { title, value, text: group => count(value(group)), className: 'number extra jobs' };
});

export const stateColumn = {
  title: 'State', value: group => group.paused ? 'paused' : group.jobs?.failing ? 'failing' : group.state, isBad: group => Boolean(group.jobs?.failing),
};

export function groupList(app) {
  const found = h('p', { class: 'hint', role: 'status' });
  const list = filteredTable({
    label: 'Consumer groups',
    placeholder: 'Filter by group or topic',
    hint: 'Filter the groups by their name or topic',
    draw,
    keyOf: group => group.group,
    columns: [
      { title: 'Group', value: group => group.group, href: group => addressOf('groups', [group.group]), className: 'name' },
      { title: 'Lag', value: group => group.lag, text: group => count(group.lag), className: 'number' },
      stateColumn,
      ...jobColumns,
      { title: 'Members', value: group => group.memberCount, className: 'number extra' },
      { title: 'Kind', id: 'clients', value: group => kinds[group.kind] ?? group.kind, className: 'extra' },
      { title: 'Topics', value: group => group.topics.map(each => each.topic).join(', '), className: 'extra reason' },
    ],
  });
  const frame = panel({ title: 'Consumer groups', hint: 'Lag is the number of messages that a group or queue has not finished yet', tools: [list.field] }, found, list.table.element);
  let groups = [];
  let total = 0;
  let listed = 0;
  let note = '';
  const search = feedSearch('group', (...result) => {
    [groups, note] = result;
    draw();
  });

  function draw() {
    const { text } = list;
    const matching = groups.filter(({ group, topics }) => [group, ...topics.map(each => each.topic)].some(name => name.toLowerCase().includes(text)));
    setText(found, (note !== '' ? `${plural(matching.length, 'group')}; ${note}`
      : text === '' || total > listed ? plural(matching.length, 'group') : `${count(matching.length)} of ${plural(total, 'group')}`));
    list.table.element.classList.toggle('without-queues', !groups.some(group => group.jobs));
    list.table.update(matching);
  }

  showFeed(app.live, 'groups', frame, received => {
    [total, listed] = [received.count, received.groups.length];
    if (total === 0) {
      frame.say('empty', 'No consumer groups yet. A group is created when its first member joins: wiber receive TOPIC --group NAME.');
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
