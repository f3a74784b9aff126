// Everything about one message, and what can be done with it.

import { visit } from '../core/address.js';
import { describeRefresh, get, localRead, path, query, remove } from '../core/api.js';
import { commandButton, copyText } from '../core/commands.js';
import { h, setAvailable, setHidden, setText } from '../core/dom.js';
import { confirm, openDialog, perform, toast } from '../core/dialog.js';
import { count, moment, ms } from '../core/format.js';
import { Poll } from '../core/poll.js';
import { removed } from '../core/results.js';
import { guard, permit } from '../core/rights.js';
import { deleteCommands, readCommands } from './commands.js';
import { headersOf, headerText, keyText } from './fields.js';
import { isAt, placeOf } from './identity.js';
import { payloadView } from './payload.js';
import { headsOf, wholeChars } from './search.js';
import { addressOfView, viewOfTopic } from './view.js';

/** Characters of a payload that are loaded without being asked for. */
const charsMax = 200_000;
const presencePauseMs = 5_000;

/**
 * Opens a message at once with what is known of it, and asks for the rest.
 * @param {object} message a message, its head, or only its position
 * @param {object} [actions] what the place that opens it can do
 * @param {() => void} [actions.changed] the message was deleted
 * @param {() => void} [actions.closed] can be called more than once
 * @param {(message: object) => void} [actions.sendAgain] takes the whole message
 * @param {(topic: string, conditions: object) => void} [actions.find] shows the messages of these conditions
 * @param {(step: number) => (() => void) | null} [actions.beside] goes to the message above (-1) or below (1)
 * @returns {{ close: () => void, refresh: () => void }} `refresh`: other messages may be beside it
 */
export function openMessage(message, { changed = () => {}, closed = () => {}, sendAgain, find = findElsewhere, beside } = {}) {
  const { topic, partition, offset } = message;
  const place = `${topic}/${partition} @ ${offset}`;
  const content = h('div', { class: 'message' });
  const staleness = h('p', { class: 'bad', role: 'status', hidden: true });

  // A message never changes, but it can be deleted or expire while it is open.
  const presence = new Poll(signal => read(isLoaded() ? 1 : charsMax, localRead, signal), now => {
    if (!isLoaded()) {
      known = now;
      show();
    }

    setHidden(staleness, true);
    setAvailable(removal, true);
  }, error => {
    setText(staleness, known.payload === undefined ? error.message : describeRefresh(error));
    setHidden(staleness, false);
    setHidden(content, known.payload === undefined);
    setAvailable(removal, false);
  }, presencePauseMs);
  const button = (text, click, props = { class: 'plain' }) => h('button', { type: 'button', text, on: { click }, ...props });
  const removal = guard(button('Delete', () => deleteMessage(), { class: 'danger' }), `Delete:Topic:${topic}`);
  const steps = beside
    ? [['ArrowLeft', -1, '↑', 'Message above'], ['ArrowRight', 1, '↓', 'Message below']].map(([key, step, text, label]) => ({
      key, step, element: button(text, () => beside(step)?.(), { class: 'plain', 'aria-label': label, title: label }),
    }))
    : [];
  const refresh = () => steps.forEach(({ step, element }) => {
    element.disabled = !beside(step);
  });
  refresh();
  let known = message;
  setAvailable(removal, known.payload !== undefined);
  show();
  const dialog = openDialog(place, [staleness, content], [
    ...steps.map(step => step.element),
    removal,
    commandButton(() => ({
      'Read this message': readCommands(onlyThis()),
      'Delete it': deleteCommands(message),
    })),
    button('Copy payload', () => withWhole(whole => copyText(whole.payload))),
    sendAgain
      ? permit(button('Send again', () => withWhole(whole => {
        close();
        sendAgain(whole);
      })), 'Write:Topic:')
      : button('Show in Messages', () => {
        close();
        visit(addressOfView({ ...viewOfTopic(topic), open: placeOf(known) }));
      }),
    button('Close', close, { class: 'plain', autofocus: true }),
  ]);
  dialog.classList.add('message-dialog');
  dialog.addEventListener('cancel', closed);
  dialog.addEventListener('close', closed);
  dialog.addEventListener('close', () => presence.stop());
  dialog.addEventListener('keydown', event => steps.find(step => step.key === event.key)?.element.click());
  if (isLoaded()) {
    presence.startLater();
  } else {
    presence.start();
  }

  /** Whether the message is known as far as it is shown without being asked for. */
  function isLoaded() {
    return known.charsMax >= charsMax || (known.payload !== undefined && !known.areFieldsCut && (!known.isCut || known.payloadChars > charsMax));
  }

  /** The event `close` is asynchronous, so it can arrive after the user's next action. */
  function close() {
    dialog.close();
    closed();
  }

  /** Fails unless the position still has the message that is shown. */
  async function read(payloadCharsMax, consistency, signal) {
    const url = path`/v1/topics/${topic}/messages` + query({ partition, offset, limit: 1 });

    // The link of a retried job leads to its sent-back copy, which lists omit.
    const headers = { ...consistency, ...headsOf(payloadCharsMax), Accept: 'application/json;sent-back=true' };
    const { messages: [found] } = await get(url, signal, undefined, headers);
    if (!isAt(found, known)) {
      const isRecreated = found && found.topicNumber !== (known.topicNumber ?? found.topicNumber);
      throw new Error(`${place} was not found: ${isRecreated ? 'its topic was recreated' : 'it was deleted, has expired, or was never stored'}.`);
    }

    return { ...found, charsMax: payloadCharsMax };
  }

  async function withWhole(work) {
    try {
      if (known.payload === undefined || known.isCut || known.areFieldsCut) {
        known = await read(wholeChars, localRead);
      }

      work(known);
    } catch (error) {
      toast(error.message, 'failed');
    }
  }

  function show() {
    if (known.payload === undefined) {
      content.replaceChildren(h('p', { class: 'state loading', text: 'Loading …' }));
      return;
    }

    setHidden(content, false);
    const rest = known.isCut && known.payloadChars > charsMax
      ? button(`Load all ${count(known.payloadChars)} characters`, () => withWhole(show))
      : null;
    content.replaceChildren(payloadView(known), rest ?? '', fieldList(known, conditions => {
      close();
      find(topic, conditions);
    }));
  }

  function onlyThis() {
    return { ...viewOfTopic(topic), from: 'offset', offset: String(offset), partition: String(partition), limit: 1 };
  }

  async function deleteMessage() {
    const isSure = await confirm({
      title: 'Delete this message?',
      text: `${place} will no longer be returned by any read. The other messages keep their offsets.`,
      action: 'Delete message',
    });
    if (!isSure) {
      return;
    }

    const answer = await perform(removal, async () => {
      // The topic can have been recreated while the question was open.
      await read(1, { 'Wiber-Read-Stable': 'true' });
      return remove(path`/v1/topics/${topic}/messages/${offset}` + `?partition=${partition}`);
    }, removed(`deleted ${place}`));
    if (answer) {
      close();
      changed();
    }
  }

  return { close, refresh };
}

function findElsewhere(topic, conditions) {
  visit(addressOfView({ ...viewOfTopic(topic), ...conditions }));
}

/** The fields that are there; some lead to the messages that have the same. */
function fieldList(message, find) {
  const { key, keyBase64, sender, recipient } = message;
  const rows = [
    ['Key', keyText(message), keyBase64 ? { keyBase64 } : { key }],
    ...headersOf(message).map(header => [
      `Header ${header.name}`, headerText(header),
      typeof header.value === 'string' ? { header: `${header.name}:${header.value}` } : null]),
    ['Sender', sender, { sender }], ['Recipient', recipient, { recipient }], ['Id', message.id],
    ['Stored', withBound(message.timestamp, message.timestampBoundMs)],
    ['Client time', message.clientTimestamp && moment(message.clientTimestamp)],
    ['Corrected time', withBound(message.correctedTimestamp, message.correctedBoundMs)],
    ['Content type', message.contentType ?? (message.encoding ? 'bytes' : 'text')], ['Hybrid clock', message.hlc], ['Term', message.term],
  ].filter(([, value]) => value !== null && value !== undefined && value !== '');
  return h('dl', { class: 'detail' }, ...rows.flatMap(([label, value, conditions]) => [
    h('dt', { text: label }),
    h('dd', {}, String(value), conditions
      ? h('button', { type: 'button', class: 'quiet find-same', text: 'Find same', 'aria-label': `Find same ${label}`, on: {
        click: () => find(conditions),
      } })
      : null),
  ]));
}

function withBound(time, boundMs) {
  return time && (boundMs === null || boundMs === undefined ? moment(time) : `${moment(time)} ± ${ms(boundMs)}`);
}
