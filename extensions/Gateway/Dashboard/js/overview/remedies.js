// The buttons of a problem. The gateway names the remedies that apply.

import { act, actionLabel, startCluster } from '../cluster/actions.js';
import { addressOf } from '../core/address.js';
import { path, post } from '../core/api.js';
import { button } from '../core/controls.js';
import { perform } from '../core/dialog.js';
import { h } from '../core/dom.js';
import { changeDead } from '../queues/actions.js';

/**
 * @param {{ action: string, target: string }} remedy
 * @returns {Element}
 */
export function remedyButton({ action, target }) {
  /**
   * @param {string} text
   * @param {string} route
   * @param {string} done
   */
  const posting = (text, route, done) =>
    button(text, 'plain', pressed => perform(pressed, () => post(route), () => `${done} ${target}`), target);

  switch (action) {
    case 'causes':
      return h('a', { class: 'button', href: addressOf('queues', [target], { prefer: 'dead' }), text: 'Show causes' });
    case 'retry':
      return button('Retry all', 'plain', pressed => changeDead(pressed, action, target), target);
    case 'cancel':
      return button('Cancel all', 'danger', pressed => changeDead(pressed, action, target), target);
    case 'pause-queue':
      return posting('Pause queue', path`/v1/groups/${target}/pause`, 'paused');
    case 'resume-schedule':
      return posting('Resume schedule', path`/v1/schedules/${target}/resume`, 'resumed');
    case 'log':
      return h('a', { class: 'button', href: addressOf('logs'), text: 'Show logs' });
    case 'start-cluster':
      return button('Start all nodes', 'plain admin', startCluster);
    default:
      return button(`${actionLabel(action)} ${target}`, 'plain admin', pressed => act(pressed, target, action, null));
  }
}
