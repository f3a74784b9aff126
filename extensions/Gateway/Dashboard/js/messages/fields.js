// What a message has beside its payload, as people read it. The same in lists and in the message itself.

import { h } from '../core/dom.js';
import { hex } from '../core/format.js';

/** Fields in a line; who wants more opens the message. */
const fieldsMax = 8;
const valueCharsMax = 60;

/**
 * The key; empty if there is none.
 * @param {{ key?: string, keyBase64?: string }} message
 */
export function keyText({ key, keyBase64 }) {
  return key ?? (keyBase64 ? hex(keyBase64) : '');
}

/**
 * All headers in their order; a message lists them only where their names repeat or a value is no text.
 * @param {{ headers?: Record<string, string>, headerList?: { name: string, value?: string | null, valueBase64?: string }[] }} message
 */
export function headersOf({ headers, headerList }) {
  return headerList ?? Object.entries(headers ?? {}).map(([name, value]) => ({ name, value }));
}

/** @param {{ value?: string | null, valueBase64?: string }} header */
export function headerText({ value, valueBase64 }) {
  return value ?? (valueBase64 === undefined ? '(null)' : hex(valueBase64));
}

/** The headers in short, to stand under a payload; null if there are none. */
export function headerLine(message) {
  return line(headerTexts(message), message.areFieldsCut);
}

/** The key and the headers in short, where a list has no column for keys; null if there are none. */
export function fieldLine(message) {
  const key = keyText(message);
  return line([...key === '' ? [] : [['key', key]], ...headerTexts(message)], message.areFieldsCut);
}

/** From whom to whom. */
export function peopleText({ sender, recipient }) {
  return recipient ? `${sender ?? ''} → ${recipient}` : sender ?? '';
}

function headerTexts(message) {
  return headersOf(message).map(header => [header.name, headerText(header)]);
}

function line(fields, isCut) {
  return fields.length === 0 ? null : h('span', { class: 'headers' },
    ...fields.slice(0, fieldsMax).map(([name, text]) => h('span', { class: 'header' },
      h('span', { class: 'header-name', text: name }), ' ', short(text))),
    fields.length > fieldsMax || (isCut && fields.at(-1)[1].length <= valueCharsMax) ? ' …' : null);
}

function short(text) {
  return text.length > valueCharsMax ? `${text.slice(0, valueCharsMax)} …` : text;
}
