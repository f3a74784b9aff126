// A file published, as one message or many. The gateway parses it, with the code of `wiber send`.

import { path, upload } from '../core/api.js';
import { h, setText } from '../core/dom.js';
import { openDialog, toast } from '../core/dialog.js';
import { count } from '../core/format.js';
import { field, select } from '../core/panel.js';
import { imported } from '../core/results.js';

/** The gateway reads no more of a request. */
const bytesMax = 1 << 30;

/** The formats of the gateway's import, with the file names that suggest them. */
const formats = [
  ['ndjson', 'JSON Lines, as written by Export', /\.(jsonl|ndjson)$/i],
  ['lines', 'text, one message per line', /\.(txt|log)$/i],
  ['json', 'a single JSON message', /\.json$/i],
  ['file', 'a single message, unchanged', /(?<!\.csv)$/i],
];

/**
 * Asks for a file and publishes it.
 * @param {string} shownTopic
 * @param {(stored: object) => void} stored is told of the last message
 */
export function publishFile(shownTopic, stored) {
  const topic = h('input', { name: 'topic', list: 'topics', required: true, autocomplete: 'off', spellcheck: 'false', value: shownTopic });
  const file = h('input', { name: 'file', type: 'file', required: true });
  const kind = select(formats.map(([name, label]) => [name, label]), { name: 'kind', required: true });
  const status = h('p', { class: 'hint', role: 'status' });
  const start = h('button', { type: 'submit', class: 'primary', text: 'Publish file', form: 'publish-file' });
  const close = h('button', { type: 'button', class: 'plain', text: 'Close', on: { click: () => dialog.close() } });
  const form = h('form', { class: 'stack', id: 'publish-file', 'aria-label': 'File to publish' },
    field('Topic', topic), field('File', file), field('Format', kind), status);
  const dialog = openDialog('Publish a file', [form], [close, start]);
  const ending = new AbortController();
  dialog.addEventListener('close', () => ending.abort());
  file.addEventListener('change', () => {
    kind.value = formats.find(([, , pattern]) => pattern.test(file.files[0]?.name ?? ''))?.[0] ?? '';
    setText(status, kind.value ? '' : 'A CSV export cannot be published, because it lacks fields: export JSON Lines instead. For any other CSV file, choose a format.');
  });
  form.addEventListener('submit', async event => {
    event.preventDefault();
    const [chosen] = file.files;
    if (chosen.size > bytesMax) {
      setText(status, `The file has ${count(chosen.size)} bytes, which exceeds the limit of 1 GiB; use wiber send.`);
      return;
    }

    start.disabled = true;
    setText(status, `Publishing ${chosen.name} … Close stops it.`);
    try {
      const result = await upload(path`/cluster/import/${topic.value.trim()}?format=${kind.value}`, chosen, ending.signal);
      setText(status, imported(result));
      if (result.last) {
        stored(result.last);
      }
    } catch (error) {
      if (ending.signal.aborted) {
        toast(`stopped publishing ${chosen.name}; some of its messages may have been stored`, 'news');
      }

      setText(status, error.message);
    }

    start.disabled = false;
  });
}
