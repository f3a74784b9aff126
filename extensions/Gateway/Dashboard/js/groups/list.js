// All consumer groups, those of Wiber's consumers and those of Kafka clients.

import { addressOf } from '../core/address.js';
import { h, setText } from '../core/dom.js';
import { filteredTable } from '../core/filtered.js';
import { count, plural } from '../core/format.js';
import { panel, showFeed } from '../core/panel.js';

const kinds = { wiber: 'Wiber', queue: 'Queue', kafka: 'Kafka' };

const jobColumns = ['Waiting', 'Running', 'Retrying', 'Dead'].map(title => {
  const value = group => group.jobs?.[title.toLowerCase()] ?? null;
  return { title, value, text: group => count(value(group)), className: 'number extra jobs' };
});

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
      { title: 'State', value: group => group.paused ? 'paused' : group.state },
      ...jobColumns,
      { title: 'Members', value: group => group.memberCount, className: 'number extra' },
      { title: 'Kind', id: 'clients', value: group => kinds[group.kind] ?? group.kind, className: 'extra' },
      { title: 'Topics', value: group => group.topics.map(each => each.topic).join(', '), className: 'extra reason' },
    ],
  });
  const frame = panel({ title: 'Consumer groups', hint: 'Lag is the number of messages that a group or queue has not finished yet', tools: [list.field] }, found, list.table.element);
  let groups = [];
  let total = 0;

  function draw() {
    const { text } = list;
    const matching = groups.filter(({ group, topics }) => [group, ...topics.map(each => each.topic)].some(name => name.toLowerCase().includes(text)));
    setText(found, `${text === '' ? plural(total, 'group') : `${count(matching.length)} of ${plural(total, 'group')}`}`
      + `${total > groups.length ? `; only the first ${count(groups.length)} by name are listed` : ''}`);
    list.table.element.classList.toggle('without-queues', !groups.some(group => group.jobs));
    list.table.update(matching);
  }

  showFeed(app.live, 'groups', frame, received => {
    ({ groups, count: total } = received);
    if (total === 0) {
      frame.say('empty', 'No consumer groups yet. A group is created when its first member joins: wiber receive TOPIC --group NAME.');
      return;
    }

    frame.ready();
    draw();
  });
  return { elements: [frame.element], open: list.open };
}
