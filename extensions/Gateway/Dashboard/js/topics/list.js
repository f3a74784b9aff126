// All topics, sorted and filtered here: the gateway sends them for the forms of other sections anyway.

import { addressOf } from '../core/address.js';
import { h, setText } from '../core/dom.js';
import { filteredTable } from '../core/filtered.js';
import { bytes, count, plural, rate } from '../core/format.js';
import { ownedSwitch } from '../core/owned.js';
import { panel } from '../core/panel.js';
import { guard } from '../core/rights.js';
import { askNewTopic } from './forms.js';
import { keptText } from './settings.js';

export function topicList(app) {
  const make = guard(h('button', { type: 'button', class: 'primary', text: 'New topic', on: { click: askNewTopic } }), 'Create:Topic:');
  const found = h('p', { class: 'hint', role: 'status' });
  const list = filteredTable({
    label: 'Topics',
    placeholder: 'Filter by name',
    hint: 'Filter the topics by name',
    draw,
    keyOf: topic => topic.topic,
    columns: [
      {
        title: 'Topic',
        value: topic => topic.topic,
        href: topic => addressOf('topics', [topic.topic]),
        note: topic => topic.queue && `queue ${topic.queue}`,
        className: 'name',
      },
      { title: 'Messages', value: topic => topic.messageCount, text: topic => count(topic.messageCount), className: 'number' },
      { title: 'Size', value: topic => topic.bytes, text: topic => bytes(topic.bytes), className: 'number extra' },
      { title: 'On disk', value: topic => topic.diskBytes, text: topic => bytes(topic.diskBytes), className: 'number extra' },
      { title: 'Can be freed', id: 'reclaimable', value: topic => topic.reclaimableBytes, text: topic => bytes(topic.reclaimableBytes), className: 'number extra' },
      { title: 'Rate', id: 'stored', value: topic => topic.rate, text: topic => rate(topic.rate), className: 'number' },
      { title: 'Partitions', value: topic => topic.partitions, className: 'number extra' },
      { title: 'Retention', id: 'kept', value: topic => keptText(topic), className: 'extra' },
    ],
  });
  const owned = ownedSwitch('Show the topics of queues');
  const frame = panel({ title: 'Topics', tools: [owned.element, list.field, make] }, found, list.table.element);
  let shown = null;

  function draw() {
    const { text } = list;
    const matching = app.topics.filter(topic => topic.topic.toLowerCase().includes(text));
    const topics = matching.filter(topic => owned.isOn || !topic.queue);
    const total = app.topicCount - (owned.isOn ? 0 : app.ownedTopicCount);
    const hidden = text === '' ? app.topicCount - total : matching.length - topics.length;
    setText(found, [
      `${text === '' ? '' : `${count(topics.length)} of `}${plural(total, 'topic')}`,
      hidden > 0 && `${plural(hidden, 'topic')} of queues not shown`,
      app.topicsNote,
    ].filter(Boolean).join('; '));
    list.table.update(topics);
  }

  return {
    elements: [frame.element],
    open(query) {
      owned.open(query);
      list.open(query);
    },
    update() {
      if (app.topicsState === 'failed') {
        frame.say('error', app.topicsFailure);
        shown = null;
      } else if (app.topicsState === 'known' && shown !== app.topics) {
        shown = app.topics;
        if (app.topicCount === 0) {
          frame.say('empty', 'There are no topics yet. Publish a message to create one.');
        } else {
          frame.ready();
          draw();
        }
      }
    },
  };
}
