// Who gave up how many messages, of which topic, and why.

import { addressOf } from '../core/address.js';
import { get } from '../core/api.js';
import { h, keyed, setHidden, setText } from '../core/dom.js';
import { filteredTable } from '../core/filtered.js';
import { count, moment, plural } from '../core/format.js';
import { ownedSwitch } from '../core/owned.js';
import { panel } from '../core/panel.js';
import { Poll } from '../core/poll.js';

export function deadSummary(app) {
  const list = filteredTable({
    label: 'Dead letters by topic and group',
    placeholder: 'Filter',
    hint: 'Filter the dead letters by topic, group or reason',
    draw,
    keyOf: row => `${row.topic} ${row.group} ${row.from}`,
    sortBy: 4,
    isDescending: true,
    columns: [
      { title: 'Source topic', id: 'from', value: row => row.from, href: row => addressOf('dead', [row.topic], { group: row.group }), className: 'name' },
      { title: 'Group', id: 'given-up-by', value: row => row.group },
      { title: 'Last reason', value: row => row.reason, text: reasonText, className: 'extra reason' },
      { title: 'Messages', id: 'letters', value: row => row.count, text: row => count(row.count), className: 'number' },
      { title: 'Latest', id: 'last', value: row => row.newest, text: row => moment(row.newest), className: 'time extra' },
      { title: 'Stored in', value: row => row.topic, className: 'extra' },
    ],
  });
  const rest = h('ul', { class: 'hint' });
  const owned = ownedSwitch('Show the letters of jobs');
  const frame = panel({
    title: 'Dead letters', hint: 'Messages that failed every attempt of a consumer group',
    tools: [owned.element, list.field],
  }, list.table.element, rest);
  frame.element.append(deadJobLinks(app));
  const poll = new Poll(signal => get('/cluster/dead-letters', signal), show, error => frame.say('error', error.message));

  let rows = [];
  let summary = null;

  function draw() {
    list.table.update(rows.filter(({ topic, from, group, reason }) => `${topic}\n${from}\n${group}\n${reason}`.toLowerCase().includes(list.text)));
  }

  function show(received) {
    summary = received;
    const { unchecked } = summary;
    const isShown = group => owned.isOn || !group.isQueue;

    // Only the last letters are counted, so a topic that a queue shares may have earlier letters of groups.
    const topics = summary.topics.filter(({ groups, count: stored, counted }) =>
      groups.length === 0 || groups.some(group => isShown(group) || (stored > counted && group.from !== group.group)));
    const checking = `Checking ${plural(unchecked, 'more topic')} for dead letters …`;
    rows = topics.flatMap(topic => topic.groups.filter(isShown).map(group => ({ topic: topic.topic, ...group })));
    if (rows.length === 0 && topics.every(topic => topic.groups.length === 0)) {
      frame.say('empty', unchecked > 0 ? checking
        : topics.length > 0 ? `This token can read no dead letters in ${topics.map(each => each.topic).join(', ')}.`
          : 'There are no dead letters. A consumer dead-letters messages if it has an attempt limit: wiber run TOPIC --group NAME --attempts 5.');
      return;
    }

    frame.ready();
    draw();
    rest.replaceChildren(...topics.filter(topic => topic.count > topic.counted).map(topic =>
      h('li', { text: `The counts for ${topic.topic} cover only the last ${count(topic.counted)} of ${count(topic.count)} messages.` })));
    if (unchecked > 0) {
      rest.append(h('li', { text: checking }));
    }
  }

  return {
    elements: [frame.element],
    open(query) {
      owned.open(query);
      list.open(query);
      if (summary && poll.isRunning) {
        show(summary);
      }

      if (!poll.isRunning) {
        poll.start();
      }
    },
    close: () => poll.stop(),
  };
}

/** A queue counts its dead jobs itself, so this page only links to them. */
function deadJobLinks(app) {
  const links = h('span', { class: 'panel-tools' });
  const element = h('p', { class: 'panel-tools', hidden: true }, 'Dead jobs are listed with their queues:', links);
  app.live.on('groups', ({ groups }) => {
    const queues = groups.filter(group => group.counts?.dead > 0);
    setHidden(element, queues.length === 0);
    keyed(links, queues, queue => queue.group,
      queue => ({ element: h('a', { href: addressOf('queues', [queue.group], { state: 'dead' }) }) }),
      (link, queue) => setText(link.element, `${queue.group} (${count(queue.counts.dead)})`));
  });
  return element;
}

function reasonText({ reason, reasonCount }) {
  const [first] = reason.split('\n');
  return reasonCount > 1 ? `${first} (and ${plural(reasonCount - 1, 'other reason')})` : first;
}
