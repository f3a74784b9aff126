// Found messages as a file.

import { h, setText } from '../core/dom.js';
import { openDialog } from '../core/dialog.js';
import { count, plural } from '../core/format.js';
import { field, select } from '../core/panel.js';
import { csvHead, csvLine } from './csv.js';
import { headsOf, readOn, wholeChars } from './search.js';
import { describeConditions } from './view.js';
import { parseLines } from './written.js';

const counts = [100, 1_000, 10_000, 100_000];

/** What a browser keeps of a file while it is made. */
const charsMax = 256 << 20;

const formats = {
  jsonl: { label: 'JSON Lines, with all fields', type: 'application/x-ndjson', head: '', headers: {}, parse: parseLines, line: json => `${json}\n` },
  csv: { label: 'CSV, for spreadsheets', type: 'text/csv', head: csvHead, headers: headsOf(wholeChars), line: csvLine },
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
    h('p', { text: `Exports messages from ${view.topic}${conditions === '' ? '' : ` with ${conditions}`}, from the first on this page `
      + `${view.from === 'latest' ? 'back to the oldest' : 'to the newest'}. The file lists them oldest first.` }),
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
  const { type, head, headers, parse, line } = formats[format];
  const isBackwards = view.from === 'latest';
  const lines = [];
  let chars = 0;
  let limitReached = '';

  // One message more than the limit shows whether any are left out. Unlike a screen's, this read includes every acknowledged message.
  reading: for await (const { messages } of readOn({ ...view, limit: view.limit + 1 }, signal, headers, parse)) {
    for (const message of messages) {
      limitReached = lines.length === view.limit ? plural(view.limit, 'message') : chars > charsMax ? `${charsMax >> 20} MiB` : '';
      if (limitReached !== '') {
        break reading;
      }

      lines.push(line(message));
      chars += lines.at(-1).length;
    }

    tell(`${plural(lines.length, 'message')} …`);
  }

  const url = URL.createObjectURL(new Blob([head, ...isBackwards ? lines.toReversed() : lines], { type }));
  h('a', { href: url, download: `${view.topic.replace(/[^\w.-]/g, '_')}.${format}` }).click();
  URL.revokeObjectURL(url);
  tell(`${plural(lines.length, 'message')} saved.${limitReached === '' ? ''
    : ` The export was cut at the limit of ${limitReached}: ${isBackwards ? 'older' : 'newer'} messages are missing.`}`);
}
