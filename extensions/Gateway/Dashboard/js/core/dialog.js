// Questions before something is done that cannot be taken back, and what was done, said where everyone hears it.

import { h } from './dom.js';

const toastMs = 7_000;

/**
 * Asks; answers true if the user wants it. `tools` are further buttons, and `content` follows the text.
 * @param {{ title: string, text: string, action: string, dismiss?: string, isDanger?: boolean, tools?: Element[], content?: Element[] }} options
 */
export function confirm({ title, text, action, dismiss = 'Cancel', isDanger = true, tools = [], content = [] }) {
  return new Promise(resolve => {
    const dialog = openDialog(title, [h('p', { text }), ...content], [
      ...tools,
      h('button', { type: 'button', class: 'plain', text: dismiss, on: { click: () => dialog.close() } }),
      h('button', { type: 'button', class: isDanger ? 'danger solid' : 'primary', text: action, on: {
        click: () => {
          resolve(true);
          dialog.close();
        },
      } }),
    ]);
    dialog.addEventListener('close', () => resolve(false));
  });
}

/** Opens a dialog over the page; it goes when it is closed. */
export function openDialog(title, content, buttons) {
  const heading = h('h2', { text: title, id: `dialog-${Date.now()}` });

  // A click beside a form must not discard what was typed.
  const closedby = content.some(each => each instanceof HTMLFormElement) ? 'closerequest' : 'any';
  const dialog = h('dialog', { 'aria-labelledby': heading.id, closedby },
    h('div', { class: 'dialog-body' }, heading, ...content),
    h('div', { class: 'dialog-buttons' }, ...buttons));
  document.body.append(dialog);
  dialog.addEventListener('close', () => dialog.remove());

  // The second click of a double click must not press a destructive button that has just appeared under the pointer.
  dialog.addEventListener('click', event => {
    if (event.detail > 1 && event.target.matches('button.danger')) {
      event.preventDefault();
      event.stopPropagation();
    }
  }, { capture: true });
  dialog.showModal();
  return dialog;
}

/**
 * A dialog with a form: Enter does it too, and what is wrong is said next to it.
 * @param {object} options
 * @param {string} options.title
 * @param {Element[]} options.content
 * @param {string} options.action what the button says
 * @param {Element[]} [options.tools] further buttons
 * @param {boolean} [options.isDanger]
 * @param {() => Promise<any>} options.work done when the form is sent; the dialog stays open if it fails
 * @param {(result: any) => string} options.describe a function of results.js
 * @param {(result: any) => void} [options.done] called after it worked
 */
export function openForm({ title, content, action, tools = [], isDanger = false, work, describe, done }) {
  const id = `form-${Date.now()}`;
  const problem = h('p', { class: 'bad', role: 'alert' });
  const submit = h('button', { type: 'submit', form: id, class: isDanger ? 'danger solid' : 'primary', text: action });
  const form = h('form', { id, class: 'stack' }, ...content, problem);
  form.addEventListener('submit', async event => {
    event.preventDefault();
    problem.textContent = '';
    submit.disabled = true;
    try {
      const result = await work();
      toast(describe(result));
      dialog.close();
      done?.(result);
    } catch (error) {
      problem.textContent = error.message;
    } finally {
      submit.disabled = false;
    }
  });
  const dialog = openDialog(title, [form], [
    ...tools,
    h('button', { type: 'button', class: 'plain', text: 'Cancel', on: { click: () => dialog.close() } }), submit,
  ]);
  return dialog;
}

/** Says what happened. `kind`: done, failed, news, or a warning, which stays until it is dismissed. */
export function toast(text, kind = 'done') {
  const box = document.getElementById('toasts');
  const toastElement = h('div', { class: `toast ${kind}` },
    h('span', { class: 'toast-mark', 'aria-hidden': 'true', text: kind === 'news' ? 'i' : kind === 'done' ? '✓' : '!' }),
    h('span', { text }),
    h('button', { type: 'button', class: 'quiet', 'aria-label': 'Dismiss', text: '×', on: { click: () => toastElement.remove() } }));
  box.append(toastElement);
  while (box.children.length > 4) {
    box.firstElementChild.remove();
  }

  if (kind !== 'warning') {
    setTimeout(() => toastElement.remove(), kind === 'failed' ? toastMs * 2 : toastMs);
  }
}

/**
 * Runs a button's request, and reports the server's result. Returns that result, true if it is empty, or null after a failure.
 * @param {any} button
 * @param {() => Promise<any>} work
 * @param {(result: any) => string} describe a function of results.js
 */
export async function perform(button, work, describe) {
  button.disabled = true;
  button.setAttribute('aria-busy', 'true');
  try {
    const result = await work();
    result?.warnings?.forEach(warning => toast(warning, 'warning'));
    toast(describe(result));
    return result ?? true;
  } catch (error) {
    toast(error.message, 'failed');
    return null;
  } finally {
    button.disabled = false;
    button.removeAttribute('aria-busy');
  }
}
