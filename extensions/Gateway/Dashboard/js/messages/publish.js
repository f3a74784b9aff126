// Writing a message: a new one, or one that is sent again.

import { path, post, query } from '../core/api.js';
import { commandButton } from '../core/commands.js';
import { h, setHidden, setText } from '../core/dom.js';
import { perform } from '../core/dialog.js';
import { ms } from '../core/format.js';
import { field, panel, select } from '../core/panel.js';
import { publishCommands } from './commands.js';
import { headersOf } from './fields.js';
import { bodyOf, headerLines, parseHeaderLines } from './outgoing.js';
import { holdsJson } from './written.js';

/**
 * The form, closed until somebody wants to write.
 * @param {() => string} shownTopic
 * @param {(stored: object) => void} stored is told of a message that was stored
 */
export function publishPanel(shownTopic, stored) {
  const topic = h('input', { name: 'topic', list: 'topics', required: true, autocomplete: 'off', spellcheck: 'false' });
  const text = h('textarea', { name: 'payload', rows: '7', spellcheck: 'false' });
  const kind = select([['text', 'text'], ['json', 'JSON'], ['base64', 'bytes, in base64'], ['null', 'null']], { name: 'kind' });
  const sender = h('input', { name: 'sender', autocomplete: 'off' });
  const recipient = h('input', { name: 'recipient', autocomplete: 'off' });
  const key = h('input', { name: 'key', autocomplete: 'off' });
  const headers = h('textarea', { name: 'headers', rows: '2', spellcheck: 'false', placeholder: 'name: value' });
  const id = h('input', { name: 'id', autocomplete: 'off', placeholder: 'given by the node' });
  const partition = h('input', { name: 'partition', inputmode: 'numeric', placeholder: 'chosen by the node' });
  const acks = select([['', 'as the topic says'], ['quorum', 'a majority'], ['leader', 'the leader'], ['none', 'nobody']], { name: 'acks' });
  const carriedText = h('p', { class: 'hint' });
  const send = h('button', { type: 'submit', class: 'primary', text: 'Publish' });
  const asCommand = commandButton(() => {
    const { topic: name, message, parameters, body } = request();
    return { 'Publish this message': publishCommands(name, message, body, parameters) };
  });
  const close = h('button', { type: 'button', class: 'quiet', text: 'Hide', on: { click: () => setHidden(frame.element, true) } });
  const form = h('form', { class: 'stack', 'aria-label': 'A message to publish' },
    field('Topic', topic), field('Payload', text), field('Payload is', kind), field('Key', key), field('Headers, one a line', headers),
    carriedText, field('Sender', sender), field('Recipient', recipient),
    h('details', {}, h('summary', { text: 'Id, partition, acknowledgement' }),
      field('Id', id), field('Partition', partition), field('Wait for', acks)),
    h('div', { class: 'filter-buttons' }, send, asCommand));
  const frame = panel({ title: 'Write', className: 'aside', tools: [close] }, form);

  // What a message that is sent again has and no field can show: a key or headers that are no text, a content type; and its payload
  // with what the field made of it, which has its own line ends.
  let carried = {};
  let original = { payload: '', shown: '' };

  // The topic that was last taken over from what is shown: one that somebody typed stays.
  let followed = '';

  const carry = next => {
    carried = next;
    key.disabled = carried.keyBase64 !== undefined;
    headers.disabled = carried.headerList !== undefined;
    const parts = [key.disabled && 'key', headers.disabled && 'headers'].filter(Boolean).join(' and ');
    setText(carriedText, parts === '' ? '' : `The ${parts} of the message that is sent again are bytes, and go as they are.`);
    setHidden(carriedText, parts === '');
  };

  const request = () => {
    const isOfJson = holdsJson({ payload: '', contentType: carried.contentType });
    const message = {
      ...carried,
      payload: kind.value === 'null' ? '' : text.value === original.shown ? original.payload : text.value,
      payloadIsNull: kind.value === 'null',
      encoding: kind.value === 'base64' ? 'base64' : undefined,
      contentType: isOfJson === (kind.value === 'json') ? carried.contentType : kind.value === 'json' ? 'application/json' : undefined,
      key: key.value,
      headers: parseHeaderLines(headers.value),
      sender: sender.value,
      recipient: recipient.value,
      id: id.value,
    };
    const parameters = { partition: partition.value.trim(), acks: acks.value };
    return { topic: topic.value.trim(), message, parameters, body: bodyOf(message) };
  };

  form.addEventListener('submit', async event => {
    event.preventDefault();
    const began = performance.now();
    const answer = await perform(send, async () => {
      const { topic: name, parameters, body } = request();
      return post(path`/v1/topics/${name}/messages` + query(parameters), body);
    }, given => describe(given, performance.now() - began));
    if (answer) {
      text.value = '';
      id.value = '';
      carry({});
      text.focus();
      stored(answer);
    }
  });

  const open = name => {
    followed = topic.value = name || 'chat';
    setHidden(frame.element, false);
    text.focus();
    frame.element.scrollIntoView({ block: 'nearest' });
  };
  frame.ready();
  carry({});
  setHidden(frame.element, true);
  return {
    element: frame.element,

    /** Opens the form for the topic that is shown. */
    open: () => open(shownTopic()),

    /** The topic that is shown has changed. */
    follow() {
      if (text.value === '' && topic.value === followed) {
        topic.value = shownTopic();
      }

      if (topic.value === shownTopic()) {
        followed = topic.value;
      }
    },

    /** Fills the form with a message that was stored; it gets an id of its own. */
    sendAgain(message) {
      const list = headersOf(message);
      const lines = headerLines(list);
      kind.value = message.payloadIsNull ? 'null' : message.encoding === 'base64' ? 'base64' : holdsJson(message) ? 'json' : 'text';
      text.value = message.payload;
      original = { payload: message.payload, shown: text.value };
      key.value = message.key ?? '';
      headers.value = lines ?? '';
      sender.value = message.sender ?? '';
      recipient.value = message.recipient ?? '';
      id.value = partition.value = '';
      carry({
        keyBase64: message.keyBase64 ?? undefined,
        headerList: lines === null ? list : undefined,
        contentType: message.contentType ?? undefined,
      });
      open(message.topic);
    },
  };
}

function describe(stored, elapsedMs) {
  return stored.offset === null ? `taken by ${stored.topic}/${stored.partition} in ${ms(elapsedMs)}`
    : stored.duplicate ? `was there already: ${stored.topic}/${stored.partition} @ ${stored.offset}`
    : `stored as ${stored.topic}/${stored.partition} @ ${stored.offset} in ${ms(elapsedMs)}`;
}
