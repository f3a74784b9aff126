// Views that were given a name, in this browser. Others get them as links.

import { h } from '../core/dom.js';
import { openDialog, toast } from '../core/dialog.js';
import { field } from '../core/panel.js';
import { addressOfView, describeConditions } from './view.js';

const key = 'wiber-saved-views';
const savedMax = 100;

/**
 * Shows the saved views, and saves the one that is shown.
 * @param {import('./view.js').View | null} view
 */
export function showSaved(view) {
  const list = h('ul', { class: 'saved' });
  const name = h('input', { name: 'name', required: true, maxlength: '100', autocomplete: 'off' });
  if (view !== null) {
    name.value = [view.topic, describeConditions(view)].filter(Boolean).join(', ').slice(0, 100);
  }

  const form = h('form', { class: 'filter', 'aria-label': 'New saved filter' },
    field('Save the current filter as', name, 'grow'),
    h('button', { type: 'submit', class: 'primary', text: 'Save', disabled: view === null }));
  const dialog = openDialog('Saved filters', [list, form], [
    h('button', { type: 'button', class: 'plain', text: 'Close', on: { click: () => dialog.close() } }),
  ]);
  const show = () => {
    const saved = read();
    list.replaceChildren(...saved.length === 0 ? [h('li', { class: 'muted', text: 'None yet.' })] : saved.map(each => h('li', {},
      h('a', { href: each.address, text: each.name, on: { click: () => dialog.close() } }),
      h('button', { type: 'button', class: 'quiet', text: 'Remove', 'aria-label': `Remove ${each.name}`, on: {
        click: () => {
          write(read().filter(other => other.name !== each.name));
          show();
        },
      } }))));
  };
  form.addEventListener('submit', event => {
    event.preventDefault();
    const saved = { name: name.value.trim(), address: addressOfView({ ...view, page: '', open: '' }) };
    write([...read().filter(each => each.name !== saved.name), saved].slice(-savedMax));
    show();
  });
  show();
}

/** @returns {{ name: string, address: string }[]} by name */
function read() {
  try {
    const saved = JSON.parse(localStorage.getItem(key) ?? '[]');
    return saved.filter(each => each.address.startsWith('#')).toSorted((a, b) => a.name.localeCompare(b.name));
  } catch {
    return [];
  }
}

function write(saved) {
  try {
    localStorage.setItem(key, JSON.stringify(saved));
  } catch {
    toast('browser storage is unavailable; copy the URL instead', 'failed');
  }
}
