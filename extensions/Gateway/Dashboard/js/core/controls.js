// Buttons and menus.

import { h } from './dom.js';

/**
 * @param {string} text
 * @param {string} className
 * @param {(pressed: HTMLElement) => unknown} click
 * @param {string} [subject] added to the accessible name, where several buttons have the same text
 * @returns {HTMLElement}
 */
export function button(text, className, click, subject) {
  const element = h('button', {
    type: 'button', class: className, text, 'aria-label': subject && `${text} ${subject}`, on: { click: () => click(element) },
  });
  return element;
}

/**
 * A dropdown of buttons. It closes after a choice, on Escape, and when the user clicks or tabs elsewhere.
 * @param {string} label the accessible name
 * @param {HTMLElement[]} buttons
 * @returns {HTMLElement}
 */
export function menu(label, buttons) {
  const summary = h('summary', { class: 'button', text: 'More', 'aria-label': label });
  const items = /** @type {HTMLElement} */ (h('div', { class: 'menu-items' }, ...buttons));
  const element = /** @type {HTMLDetailsElement} */ (h('details', { class: 'menu' }, summary, items));
  const close = () => {
    element.open = false;
    summary.focus();
  };

  // In the capture phase, so that a dialog that the button opens returns the focus to the summary.
  items.addEventListener('click', close, { capture: true });
  element.addEventListener('keydown', event => event.key === 'Escape' && close());
  for (const type of ['pointerdown', 'keyup']) {
    document.addEventListener(type, event => {
      element.open &&= event.composedPath().includes(element);
    });
  }

  return element;
}
