// Found messages as a file.

import { h, setText } from '../core/dom.js';
import { openDialog } from '../core/dialog.js';
import { count, plural } from '../core/format.js';
import { field, select } from '../core/panel.js';
import { csvHead, csvLine } from './csv.js';
import { messageJson } from './outgoing.js';
import { readOn } from './search.js';
import { describeConditions } from './view.js';

const counts = [100, 1_000, 10_000, 100_000];

/** What a browser keeps of a file while it is made. */
const charsMax = 256 << 20;

const formats = {
  jsonl: { label: 'JSON Lines, with all fields', type: 'application/x-ndjson', head: '', line: message => `${messageJson(message)}\n` },
  csv: { label: 'CSV, for spreadsheets', type: 'text/csv', head: csvHead, line: csvLine },
};

/**
 * Asks for a format and makes the file: what the view shows, from its first message on.
 * @param {import('./view.js').View} view
 */
export function takeOut(view) {
  const format = select(Object.entries(formats).map(([name, { label }]) => [name, label]), { name: 'format' });
  const limit = select(counts.map(each => [String(each), count(each)]), { name: 'count' });
  limit.value = '1000';
  const status = h('p', { class: 'hint', role: 'status' });
  const start = h('button', { type: 'submit', class: 'primary', text: 'Save as file', form: 'take-out' });
  const close = h('button', { type: 'button', class: 'plain', text: 'Close', on: { click: () => dialog.close() } });
  const ending = new AbortController();
  const conditions = describeConditions(view);
  const form = h('form', { class: 'stack', id: 'take-out', 'aria-label': 'Export options' },
    h('p', { text: `Exports messages from ${view.topic}${conditions === '' ? '' : ` with ${conditions}`}, starting with the first on this page, `
      + `${view.from === 'latest' ? 'newest' : 'oldest'} first.` }),
    field('Format', format), field('At most', limit), status);
  const dialog = openDialog('Export', [form], [close, start]);
  dialog.addEventListener('close', () => ending.abort());
  form.addEventListener('submit', async event => {
    event.preventDefault();
    start.disabled = true;
    try {
      await save({ ...view, limit: Number(limit.value) }, format.value, ending.signal, text => setText(status, text));
    } catch (error) {
      setText(status, error.message);
    }

    start.disabled = false;
  });
}

async function save(view, format, signal, tell) {
  const { type, head, line } = formats[format];
  const parts = [head];
  let found = 0;
  let chars = 0;
  for await (const { messages } of readOn(view, signal)) {
    const text = messages.map(line).join('');
    parts.push(text);
    found += messages.length;
    chars += text.length;
    tell(`${plural(found, 'message')} …`);
    if (chars > charsMax) {
      break;
    }
  }

  const url = URL.createObjectURL(new Blob(parts, { type }));
  h('a', { href: url, download: `${view.topic.replace(/[^\w.-]/g, '_')}.${format}` }).click();
  URL.revokeObjectURL(url);
  tell(`${plural(found, 'message')} saved${chars > charsMax ? '; the file size limit was reached' : ''}`);
}
