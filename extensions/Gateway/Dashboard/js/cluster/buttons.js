// A node's controls. No action ever takes the position of another.

import { button, menu } from '../core/controls.js';
import { h, setAvailable, setClass, setText } from '../core/dom.js';
import { roleOf } from '../core/palette.js';
import { act, actionLabel, actionsFor } from './actions.js';
import { askSlowdown } from './slow.js';

const mainActions = ['start', 'kill', 'restart'];
const actions = [...mainActions, 'stop', 'lead', 'suspend', 'resume', 'cut', 'slow', 'heal'];

/** @type {Record<string, string>} */
const classes = { start: 'primary', resume: 'primary', heal: 'primary' };

/** @param {string} id of the node */
export function nodeButtons(id) {
  // Prompts show this element, so it stays current if another node fails while one is open.
  const effect = h('p', { role: 'status' });
  const buttons = actions.map(name => button(
    actionLabel(name), classes[name] ?? 'plain', pressed => name === 'slow' ? askSlowdown(id, effect) : act(pressed, id, name, effect), id));
  return {
    element: h('div', { class: 'node-buttons admin' },
      buttons.slice(0, mainActions.length), menu(`More actions for ${id}`, buttons.slice(mainActions.length))),

    /** @param {{ loss: { lacksMajority: boolean, text: string } }} node */
    show(node) {
      const available = actionsFor(node, roleOf(node));
      actions.forEach((name, i) => setAvailable(buttons[i], available.includes(name)));
      setText(effect, node.loss.text);
      setClass(effect, `effect ${node.loss.lacksMajority ? 'bad' : ''}`);
    },
  };
}
