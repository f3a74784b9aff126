// The dead letters of a topic, oldest first: look at them, send some back or remove them.

import { addressOf, visit } from '../core/address.js';
import { get, path, post, query } from '../core/api.js';
import { commandButton } from '../core/commands.js';
import { h, keyed, setHidden, setText } from '../core/dom.js';
import { confirm, perform } from '../core/dialog.js';
import { beginning, count, moment, plural } from '../core/format.js';
import { panel, scrollBox } from '../core/panel.js';
import { Poll } from '../core/poll.js';
import { lettersChanged } from '../core/results.js';
import { guard, may } from '../core/rights.js';
import { fieldLine, headersOf } from '../messages/fields.js';
import { placeOf } from '../messages/identity.js';
import { showMessage } from '../messages/opened.js';
import { letterCommands } from './commands.js';

const pageSize = 200;
const refreshMs = 5_000;
const payloadCharsMax = 200;

/** What the columns of the table say. */
const ownHeaders = 'wiber-dead-';

const maySendBack = letter => may(`Write:Topic:${letter.fromTopic}`);

export function deadLetters() {
  const button = (text, click, className = 'plain') => h('button', { type: 'button', class: className, text, on: { click } });
  const all = h('input', { type: 'checkbox', 'aria-label': 'Select all on this page', on: { change: () => chooseAll(all.checked) } });
  const sendBack = guard(button('Send back', () => act(sendBack, 'send-back'), 'primary'), 'Write:Topic:');
  const forget = button('Remove', () => act(forget, 'remove'), 'danger');
  const status = h('p', { class: 'hint', role: 'status' });
  const commands = commandButton(() => letterCommands(topic, chosen()));
  const nextPage = button('Next page', () => turn(next));
  const firstPage = button('First page', () => turn(''));
  const rows = h('tbody', { role: 'rowgroup' });
  const heads = ['Dead-lettered', 'From', 'Group', 'Attempts', 'Reason', 'Payload'];

  // The roles are said, since a narrow page shows rows as blocks, and browsers take a table apart then.
  const head = h('thead', { role: 'rowgroup' }, h('tr', { role: 'row' },
    h('th', { scope: 'col', role: 'columnheader', class: 'choice' }, all),
    ...heads.map(text => h('th', { scope: 'col', role: 'columnheader', text }))));
  const frame = panel({ title: 'Dead letters', className: 'letters-panel', back: ['All dead letters', addressOf('dead')] },
    h('div', { class: 'panel-tools' }, sendBack, forget, commands, status),
    scrollBox('Dead letters', h('table', { class: 'letters', role: 'table' }, head, rows)),
    h('div', { class: 'pages' }, firstPage, nextPage));
  let topic = '';
  let group = '';
  let place = '';
  let next = null;
  let boxes = new Map();
  const poll = new Poll(
    signal => get(path`/cluster/dead-letters/${topic}` + query({ group, after: place || 'earliest', limit: pageSize }), signal),
    draw, error => frame.say('error', error.message), refreshMs);

  /** Goes to another page of them. */
  function turn(after) {
    visit(addressOf('dead', [topic], { group, after }));
  }

  function draw({ letters, after }) {
    next = after;
    if (letters.length === 0 && place === '' && next === null) {
      frame.say('empty', group === '' ? `${topic} has no dead letters.` : `${topic} has no dead letters from group ${group}.`);
      return;
    }

    frame.ready();
    boxes = new Map();
    keyed(rows, letters, ({ message }) => `${message.topic}/${placeOf(message)}`, letter => {
      const box = h('input', { type: 'checkbox', 'aria-label': `Select ${placeText(letter.message)}`, on: { change: showChosen } });
      return { element: letterRow(letter, box), box };
    }, ({ box }, letter) => boxes.set(box, letter));
    letters.forEach(maySendBack);
    guard(forget, `Delete:Topic:${topic}`);
    setHidden(nextPage, next === null);
    setHidden(firstPage, place === '');
    showChosen();
  }

  function chooseAll(isChosen) {
    for (const box of boxes.keys()) {
      box.checked = isChosen;
    }

    showChosen();
  }

  function chosen() {
    return [...boxes].filter(([box]) => box.checked).map(([, { message: { topicNumber, partition, offset } }]) => ({ topicNumber, partition, offset }));
  }

  function showChosen() {
    const number = chosen().length;
    all.checked = number > 0 && number === boxes.size;
    all.indeterminate = number > 0 && number < boxes.size;
    sendBack.disabled = forget.disabled = commands.disabled = number === 0;
    sendBack.disabled ||= [...boxes].some(([box, letter]) => box.checked && !maySendBack(letter));
    setText(status, number === 0 ? `${plural(boxes.size, 'message')} shown, none selected` : `${count(number)} of ${plural(boxes.size, 'message')} selected`);
  }

  async function act(pressed, action) {
    const letters = chosen();
    const route = path`/cluster/dead-letters/${topic}/${action}`;
    const what = plural(letters.length, 'dead letter');
    const isSure = action === 'send-back' || await confirm({
      title: `Remove ${what}?`,
      text: 'The messages are deleted permanently. Their consumer group has moved past them and will not receive them again.',
      action: 'Remove',
    });
    if (isSure) {
      await perform(pressed, () => post(route, { letters }), result => lettersChanged(action, result));
      if (poll.isRunning) {
        chooseAll(false);
        poll.start();
      }
    }
  }

  return {
    elements: [frame.element],
    open(name, query) {
      const wanted = [name, query.get('group') ?? '', query.get('after') ?? ''];
      if (poll.isRunning && wanted.join('\n') === [topic, group, place].join('\n')) {
        return;
      }

      [topic, group, place] = wanted;
      setText(frame.heading, group === '' ? topic : `${topic}, group ${group}`);
      frame.say('loading', 'Loading …');
      chooseAll(false);
      poll.start();
    },
    close: () => poll.stop(),
  };
}

function letterRow(letter, box) {
  const { message } = letter;
  const cell = (className, ...content) => h('td', { class: className, role: 'cell' }, ...content);
  return h('tr', { role: 'row' },
    cell('choice', box),
    cell('time', moment(message.timestamp)),
    cell('place', `${letter.fromTopic}/${letter.fromPartition} @ ${letter.fromOffset}`),
    cell('group', letter.group),
    cell('number attempts', count(letter.attempts)),
    cell('reason', letter.reason),
    cell('letter', h('button', {
      type: 'button', class: 'row-open payload', text: beginning(message, payloadCharsMax) || '(empty)', title: `Open ${placeText(message)}`,
      on: { click: () => showMessage(message) },
    }), fieldLine({ ...message, headerList: headersOf(message).filter(({ name }) => !name.startsWith(ownHeaders)) })));
}

function placeText({ topic, partition, offset }) {
  return `${topic}/${partition} @ ${offset}`;
}
