// Keys for what is done often. None where text is typed.

import { addressOf, visit } from './address.js';
import { h } from './dom.js';
import { openDialog } from './dialog.js';

const help = [
  ['/', 'Go to the filter'],
  ['n', 'Publish a message, to the open queue or topic if there is one'],
  ['↑ ↓', 'Select a message in a list; Enter opens it'],
  ['← →', 'Open the message above or below the open one'],
  ['?', 'Show these shortcuts'],
  ['Esc', 'Close the dialog'],
];

export function bindKeys(button, router) {
  const show = () => {
    const sections = router.sections.filter(section => section.key).map(({ key, title }) => [key, `Go to ${title}`]);
    const rows = [...help, ...sections].map(([keys, text]) => h('tr', {}, h('th', { scope: 'row' }, h('kbd', { text: keys })), h('td', { text })));
    const dialog = openDialog('Keyboard shortcuts', [h('table', { class: 'keys' }, h('tbody', {}, ...rows))], [
      h('button', { type: 'button', class: 'plain', text: 'Close', on: { click: () => dialog.close() } }),
    ]);
  };
  button.addEventListener('click', show);
  document.addEventListener('keydown', event => {
    const isTyping = event.target.closest?.('input:not([type=checkbox]), textarea, select, [contenteditable]');
    if (isTyping || event.ctrlKey || event.metaKey || event.altKey || document.querySelector('dialog[open]')) {
      return;
    }

    const section = router.sections.find(each => each.key === event.key);
    if (section) {
      router.open(section.id);
    } else if (event.key === '/') {
      event.preventDefault();
      document.querySelector('.section:not([hidden]) [data-key="filter"]')?.focus();
    } else if (event.key === 'n') {
      event.preventDefault();
      if (router.topic) {
        visit(addressOf('messages', [router.topic]));
      } else {
        router.open('messages');
      }

      document.querySelector('[data-key="write"]:not([data-denied])')?.click();
    } else if (event.key === '?') {
      show();
    }
  });
}
