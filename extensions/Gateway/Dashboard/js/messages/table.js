// Messages as rows, bounded in number. Rows of a live tail come on top, all that came since the last frame at once.

import { h } from '../core/dom.js';
import { beginning, moment } from '../core/format.js';
import { headerLine, keyText, peopleText } from './fields.js';
import { isAt, placeOf } from './identity.js';

const rowsMax = 200;
const payloadCharsMax = 300;
const columns = [['partition', 'Partition'], ['offset', 'Offset'], ['time', 'Time'], ['key', 'Key'], ['people', 'Sender'], ['payload-cell', 'Payload']];

export class MessageTable {
  #body = h('tbody', { role: 'rowgroup', on: { keydown: event => this.#step(event) } });
  #table;
  #open;
  #messages = new Map();

  /** @param {(message: object) => void} open called when the user wants to see a message whole */
  constructor(open) {
    this.#open = open;

    // The roles are said, since a phone shows rows as blocks, and browsers take a table apart then.
    this.#table = h('table', { class: 'messages', role: 'table' },
      h('thead', { role: 'rowgroup' }, h('tr', { role: 'row' },
        ...columns.map(([name, text]) => h('th', { class: name, scope: 'col', role: 'columnheader', text })))),
      this.#body);
    this.element = h('div', { class: 'scroll table-box', tabindex: '0', role: 'region', 'aria-label': 'Messages found' }, this.#table);
  }

  get isEmpty() {
    return this.#body.childElementCount === 0;
  }

  /** Whether somebody points at a message, or has gone to one with keys: it must not run away. */
  get isHeld() {
    return this.#body.matches(':hover, :focus-within');
  }

  /** @param {() => void} work done when nobody is at the messages any more */
  whenLeft(work) {
    for (const event of ['pointerleave', 'focusout']) {
      this.#body.addEventListener(event, work);
    }
  }

  /** How many partitions the topic has: of one nobody needs to know it. */
  set partitions(number) {
    this.#table.classList.toggle('has-partitions', number > 1);
  }

  /**
   * The message at a position, or the one above (-1) or below (1) it; undefined if the table has none.
   * @param {import('./identity.js').Position} position
   * @param {number} [step]
   */
  find(position, step = 0) {
    const messages = [...this.#body.children].map(row => this.#messages.get(row.dataset.place));
    const index = messages.findIndex(message => isAt(message, position));
    return index < 0 ? undefined : messages[index + step];
  }

  /** Shows these messages. Rows that are there already stay, with whoever is at them. */
  show(messages) {
    const rows = [...this.#body.children];
    const isMore = rows.length <= messages.length && rows.every((row, i) => isAt(this.#messages.get(row.dataset.place), messages[i]));
    if (!isMore) {
      this.#messages.clear();
      this.#table.classList.remove('has-keys', 'has-people');
      this.#body.replaceChildren();
    }

    this.#body.append(...messages.slice(this.#body.childElementCount).map(message => this.#row(message)));
  }

  /** Puts new messages on top, the newest first; of more than fit only the newest. */
  prepend(messages) {
    const rows = messages.slice(-rowsMax).reverse().map(message => this.#row(message));
    const keep = rowsMax - rows.length;
    while (this.#body.childElementCount > keep) {
      this.#messages.delete(this.#body.lastElementChild.dataset.place);
      this.#body.lastElementChild.remove();
    }

    this.#body.prepend(...rows);
  }

  #row(message) {
    const place = placeOf(message);
    const key = keyText(message);
    const people = peopleText(message);
    this.#messages.set(place, message);

    // A column that no message fills leaves its room to the payload.
    for (const [name, isFilled] of [['has-keys', key !== ''], ['has-people', people !== '']]) {
      if (isFilled) {
        this.#table.classList.add(name);
      }
    }

    const open = h('button', {
      type: 'button',
      class: 'row-open',
      text: String(message.offset),
      'aria-label': `Message ${message.offset} of partition ${message.partition}`,
    });
    return h('tr', { role: 'row', data: { place }, on: { click: () => this.#open(message) } },
      cell('partition number', String(message.partition)),
      cell('offset number', open),
      cell('time', moment(message.timestamp)),
      cell('key', key),
      cell('people', people),
      cell('payload-cell', h('span', { class: 'payload', text: beginning(message, payloadCharsMax) }), headerLine(message)));
  }

  #step(event) {
    const row = event.target.closest('tr');
    const next = event.key === 'ArrowDown' ? row.nextElementSibling : event.key === 'ArrowUp' ? row.previousElementSibling : null;
    if (next) {
      event.preventDefault();
      next.querySelector('.row-open').focus();
    }
  }
}

function cell(className, ...content) {
  return h('td', { class: className, role: 'cell' }, ...content);
}
