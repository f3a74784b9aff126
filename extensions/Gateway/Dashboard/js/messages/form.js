// Message filter: the fields of the browser's form.

import { h, setHidden, setText, setValue } from '../core/dom.js';
import { count } from '../core/format.js';
import { field, select } from '../core/panel.js';
import { apiTime, localTime, pageSizes } from './view.js';

/** On a narrow screen the conditions would push the messages out of it. */
const wide = matchMedia('(min-width: 48rem)');

/** The conditions that the form has a field for, with what stands over it. */
const fields = [
  ['key', 'Key'], ['id', 'Id'], ['header', 'Header', { placeholder: 'name: value' }], ['sender', 'Sender'], ['recipient', 'Recipient'],
  ['since', 'Since', { type: 'datetime-local', step: '1' }], ['until', 'Until', { type: 'datetime-local', step: '1' }],
];

/**
 * @param {() => void} submitted the user wants what the form says
 */
export function viewForm(submitted) {
  const topic = h('input', { name: 'topic', list: 'topics', required: true, autocomplete: 'off', spellcheck: 'false' });
  const from = select([['latest', 'the newest'], ['earliest', 'the oldest'], ['offset', 'an offset']], { name: 'from' });
  const offset = h('input', { name: 'offset', inputmode: 'numeric', pattern: '[0-9]*', title: 'a number' });
  const offsetField = field('Start at', offset);
  const text = h('input', { name: 'text', type: 'search', autocomplete: 'off', spellcheck: 'false', 'data-key': 'filter' });
  const live = h('input', { type: 'checkbox', name: 'live', id: 'browse-live' });
  const partition = select([['', 'all']], { name: 'partition' });
  const limit = select(pageSizes.map(each => [String(each), `${count(each)} per page`]), { name: 'limit', class: 'foldable', 'aria-label': 'Messages per page' });
  const inputs = Object.fromEntries(fields.map(([name, , props]) =>
    [name, h('input', { name, autocomplete: 'off', spellcheck: 'false', ...props })]));
  const summary = h('summary', { text: 'More filters' });
  const more = h('details', { class: 'conditions', open: wide.matches }, summary,
    h('div', { class: 'filter' },
      ...fields.map(([name, label]) => field(label, inputs[name]))));
  const clear = h('button', { type: 'button', class: 'quiet', text: 'Clear filter' });
  const element = h('form', { class: 'view-form', 'aria-label': 'Message filter' },
    h('div', { class: 'filter' },
      field('Topic', topic, 'grow'), field('Partition', partition, 'foldable'), field('From', from, 'foldable'), offsetField,
      field('Text in payload', text, 'grow'),
      h('div', { class: 'filter-buttons' },
        h('label', { class: 'switch' }, live, h('span', { text: 'Live' })),
        h('button', { type: 'submit', class: 'primary', text: 'Find' }), clear)),
    more);

  // A key that is no text has no field, and stays until the filter is cleared.
  let keyBase64 = '';
  let partitions = 0;

  // A typed header is read as the publish form reads it. That of a link is exact, because its value can begin with a space.
  let exactHeader = '';
  const fit = () => {
    setHidden(offsetField, from.value !== 'offset');
    inputs.since.disabled = from.value === 'offset';
    live.disabled = from.value !== 'latest';
    live.checked = live.checked && !live.disabled;
  };
  from.addEventListener('change', fit);
  live.addEventListener('change', submitted);
  limit.addEventListener('change', submitted);
  element.addEventListener('submit', event => {
    event.preventDefault();
    submitted();
  });
  clear.addEventListener('click', () => {
    for (const input of [text, partition, ...Object.values(inputs)]) {
      input.value = '';
    }

    keyBase64 = '';
    submitted();
  });

  const offerPartitions = number => {
    if (number !== partitions) {
      partitions = number;
      const chosen = partition.value;
      partition.replaceChildren(...['', ...Array.from({ length: number }, (_, i) => String(i))]
        .map(value => h('option', { value, text: value === '' ? 'all' : value })));
      partition.value = Number(chosen) < number ? chosen : '';
    }
  };

  return {
    element,

    /** How many messages a page has, to stand where the pages are. */
    limit,

    /** @returns {import('./view.js').View} the first page of what the form says */
    view: () => ({
      topic: topic.value.trim(),
      from: from.value,
      offset: offset.value.trim(),
      limit: Number(limit.value),
      live: live.checked,
      page: '',
      open: '',
      partition: partition.value,
      keyBase64: inputs.key.value === '' ? keyBase64 : '',
      text: text.value,
      ...Object.fromEntries(Object.entries(inputs).map(([name, input]) => [name, input.value])),
      header: inputs.header.value === exactHeader ? exactHeader : inputs.header.value.trim().replace(/\s*:\s*/, ':'),
      since: from.value === 'offset' ? '' : apiTime(inputs.since.value),
      until: apiTime(inputs.until.value),
    }),

    /** @param {import('./view.js').View} view */
    show(view) {
      offerPartitions(Math.max(partitions, Number(view.partition || 0) + 1));
      for (const [name, input] of Object.entries({ ...inputs, topic, from, offset, text, partition })) {
        setValue(input, ['since', 'until'].includes(name) ? localTime(view[name]) : view[name]);
      }

      keyBase64 = view.keyBase64;
      exactHeader = view.header;
      limit.value = String(view.limit);
      live.checked = view.live;
      const used = [...Object.keys(inputs), 'keyBase64'].filter(name => view[name] !== '').length;
      setText(summary, used === 0 ? 'More filters' : `More filters (${used} set)`);
      more.open ||= used > 0 && wide.matches;
      fit();
    },

    /** Offers as many partitions as the topic has. */
    showTopics(topics) {
      offerPartitions(topics.find(each => each.topic === topic.value)?.partitions ?? 1);
    },
  };
}
