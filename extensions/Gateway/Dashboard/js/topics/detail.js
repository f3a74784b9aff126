// One topic: its settings, its partitions and who reads it.

import { addressOf } from '../core/address.js';
import { get, localRead, path } from '../core/api.js';
import { commandButton } from '../core/commands.js';
import { h, setHidden, setText } from '../core/dom.js';
import { bytes, count, rate } from '../core/format.js';
import { facts, panel, scrollBox, showFeed, tableHead } from '../core/panel.js';
import { Poll } from '../core/poll.js';
import { problemList, problemsOf } from '../core/problems.js';
import { sizeText } from '../core/quantity.js';
import { guard, permit } from '../core/rights.js';
import { sortedTable } from '../core/table.js';
import { statusColumn } from '../groups/list.js';
import { topicCommands } from './commands.js';
import { askSettings, deleteTopic, emptyTopic } from './forms.js';
import { keptText } from './settings.js';

const acksText = { quorum: 'a majority of the nodes', leader: 'the leader', none: 'no acknowledgement' };

export function topicDetail(app) {
  const button = (text, click, className = 'plain') => h('button', { type: 'button', class: className, text, on: { click } });
  const messages = h('a', { class: 'button', text: 'Messages' });
  const dead = h('a', { class: 'button', text: 'Dead letters' });
  const settings = button('Settings', () => askSettings(topic, () => poll.start()));
  const empty = button('Empty', () => emptyTopic(empty, topic, () => poll.start()), 'danger');
  const forget = button('Delete', () => deleteTopic(forget, topic), 'danger');

  // The link to dead letters appears and disappears, so it is last: it must not shift Empty and Delete.
  const actions = h('div', { class: 'panel-tools' },
    messages, settings, commandButton(() => topicCommands(name)), empty, forget, dead);
  const about = facts(['Messages', 'Size', 'On disk per node', 'Publish rate', 'Retention', 'Maximum message size', 'A publish waits for']);
  const holder = h('a');
  const held = h('div', { title: 'The queue or group that keeps the most messages from being deleted' }, h('dt', { text: 'Held by' }), h('dd', {}, holder));
  about.element.append(held);
  const problems = problemList();
  const partitions = h('tbody');
  const frame = panel({ title: 'Topic', back: ['All topics', addressOf('topics')] }, actions, about.element, problems.element,
    scrollBox('Partitions', h('table', {}, tableHead(['Partition', 'First offset', 'End offset', 'Messages']), partitions)));
  const groups = groupsOfTopic(app);
  let name = null;
  let topic = null;
  const poll = new Poll(signal => get(path`/v1/topics/${name}`, signal, undefined, localRead), draw, error => frame.say('error', error.message));

  function draw(answer) {
    topic = answer;
    frame.ready();
    const head = app.topics.find(each => each.topic === name);
    const deadTopic = name.endsWith('.dead') ? name : `${name}.dead`;
    setHidden(dead, !app.topics.some(each => each.topic === deadTopic && each.messageCount > 0));
    dead.setAttribute('href', addressOf('dead', [deadTopic]));
    setHidden(held, !topic.heldBy);
    setText(holder, topic.heldBy);
    holder.href = addressOf('groups', [topic.heldBy ?? '']);
    problems.show(problemsOf(name, 'topic'));
    about.show([
      count(topic.messageCount), bytes(topic.bytes), diskText(topic), rate(head?.rate), keptText(topic), sizeText(topic.messageBytesMax), acksText[topic.acks],
    ]);
    partitions.replaceChildren(...topic.partitions.map(each => h('tr', {},
      ...[each.partition, each.firstOffset, each.endOffset, each.messageCount].map(value => h('td', { class: 'number', text: count(value) })))));
  }

  return {
    elements: [frame.element, groups.element],
    open(next) {
      if (next !== name) {
        name = next;
        setText(frame.heading, name);
        frame.say('loading', 'Loading …');
        messages.setAttribute('href', addressOf('messages', [name]));
        [messages, dead].forEach(link => permit(link, `Read:Topic:${name}`));
        guard(settings, `AlterConfigs:Topic:${name}`);
        [empty, forget].forEach(each => guard(each, `Delete:Topic:${name}`));
        groups.open(name);
      }

      poll.start();
    },
    close: () => poll.stop(),
    topic: () => name,
  };
}

/**
 * @param {{diskBytes?: number, liveBytes?: number, reclaimableBytes?: number}} topic
 * @returns {string}
 */
function diskText({ diskBytes, liveBytes, reclaimableBytes }) {
  return diskBytes === undefined ? '–' : `${bytes(diskBytes)} (${bytes(liveBytes)} of messages, ${bytes(reclaimableBytes)} can be freed)`;
}

function groupsOfTopic(app) {
  const table = sortedTable({
    label: 'Consumer groups and queues of the topic',
    keyOf: group => group.group,
    columns: [
      { title: 'Name', value: group => group.group, href: group => addressOf(group.jobs ? 'queues' : 'groups', [group.group]), className: 'name' },
      statusColumn,
      { title: 'Members', value: group => group.memberCount, className: 'number extra' },
      { title: 'Lag', value: group => group.lagHere, text: group => count(group.lagHere), className: 'number' },
    ],
  });
  const frame = panel({ title: 'Consumer groups and queues' }, table.element);
  let name = null;
  let groups = [];

  function draw() {
    const found = groups.flatMap(group => group.topics.filter(each => each.topic === name).map(each => ({ ...group, lagHere: each.lag })));
    if (found.length === 0) {
      frame.say('empty', 'No consumer group or queue reads this topic.');
    } else {
      frame.ready();
      table.update(found);
    }
  }

  showFeed(app.live, 'groups', frame, received => {
    ({ groups } = received);
    draw();
  });
  return {
    element: frame.element,
    open(topic) {
      name = topic;
      draw();
    },
  };
}
