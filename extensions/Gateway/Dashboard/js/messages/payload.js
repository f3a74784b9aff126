// What a message holds: JSON folded, bytes as a dump, anything else as text. Of much the beginning, and the rest when it is asked for.

import { h } from '../core/dom.js';
import { count } from '../core/format.js';
import { jsonTree } from './jsontree.js';
import { looksLikeJson } from './written.js';

/** Characters of a text, and bytes of a dump, that are shown at first. */
const charsMax = 100_000;
const bytesMax = 4_096;

const bytesOfLine = 16;

/**
 * @param {object} message
 * @returns {HTMLElement}
 */
export function payloadView(message) {
  const { payload, payloadIsNull, encoding, isCut } = message;
  const box = h('div', { class: 'payload-whole', tabindex: '0', role: 'region', 'aria-label': 'Payload', autofocus: true });
  if (payloadIsNull) {
    box.append(h('span', { class: 'muted', text: '(null)' }));
  } else if (encoding === 'base64') {
    const bytes = atob(payload.slice(0, payload.length - payload.length % 4));
    inParts(box, bytes.length, bytesMax, 'bytes', (from, to) => dump(bytes, from, to));
  } else if (!isCut && (message.isJson || looksLikeJson(payload))) {
    box.append(jsonTree(payload));
  } else {
    inParts(box, payload.length, charsMax, 'characters', (from, to) => payload.slice(from, to));
  }

  return box;
}

function inParts(box, length, partMax, unit, textOf) {
  const text = h('pre', { text: textOf(0, partMax) });
  box.append(text);
  let shown = partMax;
  if (length <= shown) {
    return;
  }

  const more = h('button', { type: 'button', class: 'plain' });
  const label = () => {
    more.textContent = `Show more (${count(length - shown)} ${unit} left)`;
  };
  more.addEventListener('click', () => {
    text.append(textOf(shown, shown + partMax));
    shown += partMax;
    if (shown >= length) {
      more.remove();
    } else {
      label();
    }
  });
  label();
  box.append(more);
}

/** Lines with the place, the bytes and what they are as ASCII. */
function dump(bytes, from, to) {
  let text = '';
  for (let at = from; at < Math.min(to, bytes.length); at += bytesOfLine) {
    const line = Array.from(bytes.slice(at, at + bytesOfLine), byte => byte.charCodeAt(0));
    const shown = line.map(byte => byte.toString(16).padStart(2, '0')).join(' ').padEnd(bytesOfLine * 3 - 1);
    const ascii = line.map(byte => byte >= 0x20 && byte < 0x7f ? String.fromCharCode(byte) : '.').join('');
    text += `${at.toString(16).padStart(6, '0')}  ${shown}  ${ascii}\n`;
  }

  return text;
}
