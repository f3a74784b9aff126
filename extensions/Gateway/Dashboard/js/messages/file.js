// A file published, as one message or many.

import { path, post } from '../core/api.js';
import { h, setText } from '../core/dom.js';
import { openDialog } from '../core/dialog.js';
import { count, plural } from '../core/format.js';
import { field, select } from '../core/panel.js';
import { messageJson, publishedLine } from './outgoing.js';
import { looksLikeJson } from './written.js';

/** A request with many messages: all of them are stored or none. */
const batchLinesMax = 1_000;
const batchCharsMax = 1 << 20;

/** A gateway takes bodies of 8 MiB, and bytes grow by a third on their way. */
const oneBytesMax = 5 << 20;

/**
 * Asks for a file and publishes it.
 * @param {string} shownTopic
 * @param {(stored: object) => void} stored is told of the last message
 */
export function publishFile(shownTopic, stored) {
  const topic = h('input', { name: 'topic', list: 'topics', required: true, autocomplete: 'off', spellcheck: 'false', value: shownTopic });
  const file = h('input', { name: 'file', type: 'file', required: true });
  const kind = select([
    ['json', 'JSON Lines, as written by Export'], ['lines', 'text, one message per line'], ['one', 'a single message'],
  ], { name: 'kind' });
  const status = h('p', { class: 'hint', role: 'status' });
  const start = h('button', { type: 'submit', class: 'primary', text: 'Publish file', form: 'publish-file' });
  const close = h('button', { type: 'button', class: 'plain', text: 'Close', on: { click: () => dialog.close() } });
  const form = h('form', { class: 'stack', id: 'publish-file', 'aria-label': 'File to publish' },
    field('Topic', topic), field('File', file), field('Format', kind), status);
  const dialog = openDialog('Publish a file', [form], [close, start]);
  let isOpen = true;
  dialog.addEventListener('close', () => {
    isOpen = false;
  });
  file.addEventListener('change', () => {
    kind.value = /\.(jsonl|ndjson)$/i.test(file.files[0]?.name ?? '') ? 'json' : /\.(txt|log)$/i.test(file.files[0]?.name ?? '') ? 'lines' : 'one';
  });
  form.addEventListener('submit', async event => {
    event.preventDefault();
    start.disabled = true;
    const sum = { sent: 0, duplicates: 0, last: null };
    const words = () => `${plural(sum.sent - sum.duplicates, 'message')} stored`
      + `${sum.duplicates === 0 ? '' : `, ${count(sum.duplicates)} skipped as duplicates`}`;
    try {
      for await (const { body, lines } of bodiesOf(file.files[0], kind.value)) {
        if (!isOpen) {
          return;
        }

        const answers = await send(topic.value.trim(), body, lines);
        sum.sent += answers.length;
        sum.duplicates += answers.filter(answer => answer.duplicate).length;
        sum.last = answers.at(-1);
        setText(status, `${words()} …`);
      }

      setText(status, sum.last === null ? 'The file is empty.' : `${words()}.`);
    } catch (error) {
      setText(status, `${error.message}. ${words()} before the error.`);
    }

    start.disabled = false;
    if (sum.last) {
      stored(sum.last);
    }
  });
}

async function send(topic, body, lines) {
  try {
    return await post(path`/v1/topics/${topic}/messages`, body);
  } catch (error) {
    throw new Error(lines === '' ? error.message : `${lines}: ${error.message}`);
  }
}

/** The requests that a file takes. */
async function* bodiesOf(file, kind) {
  if (kind === 'one') {
    yield { body: `[${await wholeFile(file)}]`, lines: '' };
    return;
  }

  let batch = [];
  let chars = 0;
  let number = 0;
  const flush = () => {
    const request = { body: `[${batch.join()}]`, lines: `lines ${count(number - batch.length + 1)} to ${count(number)}` };
    batch = [];
    chars = 0;
    return request;
  };
  for await (const line of linesOf(file)) {
    number++;
    if (kind === 'json' && line.trim() === '') {
      continue;
    }

    batch.push(kind === 'json' ? ofLine(line, number) : messageJson({ payload: line }));
    chars += line.length;
    if (batch.length >= batchLinesMax || chars >= batchCharsMax) {
      yield flush();
    }
  }

  if (batch.length > 0) {
    yield flush();
  }
}

function ofLine(line, number) {
  try {
    return publishedLine(line);
  } catch (error) {
    throw new Error(`line ${count(number)} is not a valid message: ${error.message}`);
  }
}

async function wholeFile(file) {
  if (file.size > oneBytesMax) {
    throw new Error(`the file is too large for one message: ${count(file.size)} bytes`);
  }

  const bytes = new Uint8Array(await file.arrayBuffer());
  try {
    const payload = new TextDecoder('utf-8', { fatal: true }).decode(bytes);
    return messageJson(/\.json$/i.test(file.name) && looksLikeJson(payload) ? { payload, contentType: 'application/json' } : { payload });
  } catch {
    const text = Array.from({ length: Math.ceil(bytes.length / 0x8000) }, (_, i) =>
      String.fromCharCode(...bytes.subarray(i * 0x8000, (i + 1) * 0x8000))).join('');
    return messageJson({ payload: btoa(text), encoding: 'base64', contentType: 'application/octet-stream' });
  }
}

/** Windows PowerShell writes UTF-16. */
async function* linesOf(file) {
  const [first, second] = new Uint8Array(await file.slice(0, 2).arrayBuffer());
  const encoding = first === 0xff && second === 0xfe ? 'utf-16le' : first === 0xfe && second === 0xff ? 'utf-16be' : 'utf-8';
  const reader = file.stream().pipeThrough(new TextDecoderStream(encoding)).getReader();
  let rest = '';
  for (let read = await reader.read(); !read.done; read = await reader.read()) {
    const lines = (rest + read.value).split('\n');
    rest = lines.pop();
    yield* lines.map(line => line.replace(/\r$/, ''));
  }

  if (rest !== '') {
    yield rest;
  }
}
