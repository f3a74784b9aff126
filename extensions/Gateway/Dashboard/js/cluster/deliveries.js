// The messages that were stored last, of whichever topics.

import { h } from '../core/dom.js';
import { beginning, moment } from '../core/format.js';
import { panel, showFeed } from '../core/panel.js';
import { fieldLine } from '../messages/fields.js';
import { placeOf } from '../messages/identity.js';
import { showMessage } from '../messages/opened.js';

const shownMax = 10;
const payloadCharsMax = 200;

export function deliveriesPanel(app) {
  const list = h('ol', { class: 'deliveries' });
  const frame = panel({ title: 'Recent messages', hint: 'The newest messages of all topics except those of queues, with corrected timestamps' }, list);
  let shown = '';
  showFeed(app.live, 'deliveries', frame, ({ messages, hasForbidden }) => {
    if (messages.length === 0) {
      frame.say('empty', hasForbidden ? 'This token may not read the messages.' : 'No messages yet. Publish one in the Messages section.');
      return;
    }

    frame.ready();
    const key = messages.map(each => `${each.topic}/${placeOf(each)}`).join();

    // Rows must not run away from who points at one, or has gone to it with keys.
    if (key !== shown && !(shown !== '' && list.matches(':hover, :focus-within'))) {
      shown = key;
      list.replaceChildren(...messages.slice(0, shownMax).map(row));
    }
  });
  return frame;
}

function row(message) {
  return h('li', {}, h('button', { type: 'button', class: 'delivery', on: { click: () => showMessage(message) } },
    h('span', { class: 'delivery-time', text: moment(message.correctedTimestamp) }),
    h('span', { class: 'delivery-place', text: `${message.topic}/${message.partition}@${message.offset}` }),
    h('span', { class: 'delivery-sender', text: message.sender ?? '' }),
    h('span', { class: 'delivery-text', text: beginning(message, payloadCharsMax) }),
    fieldLine(message)));
}
