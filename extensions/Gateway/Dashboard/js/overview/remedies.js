// The buttons of a problem. The gateway names the remedies that apply.

import { act, actionLabel, startCluster } from '../cluster/actions.js';
import { addressOf } from '../core/address.js';
import { path, post } from '../core/api.js';
import { button } from '../core/controls.js';
import { perform } from '../core/dialog.js';
import { h } from '../core/dom.js';
import { groupChanged, scheduleChanged } from '../core/results.js';
import { guard, permit, scheduleRight } from '../core/rights.js';
import { changeDead } from '../queues/actions.js';

/** @typedef {{ action: string, target: string, topic: string, owner?: string | null }} Remedy only a schedule has a topic */

/**
 * @param {Remedy} remedy
 * @returns {Element}
 */
export function remedyButton(remedy) {
  const { action, target } = remedy;

  /**
   * @param {string} text
   * @param {string} route
   * @param {(result: any) => string} describe
   */
  const posting = (text, route, describe) => button(text, 'plain', pressed => perform(pressed, () => post(route), describe), target);

  switch (action) {
    case 'causes':
      return permit(h('a', { class: 'button', href: addressOf('queues', [target], { prefer: 'dead' }), text: 'Show causes' }), 'Read:Topic:');
    case 'retry':
      return guard(button('Retry all', 'plain', pressed => changeDead(pressed, action, target), target), `Read:Group:${target}`);
    case 'cancel':
      return guard(button('Cancel all', 'danger', pressed => changeDead(pressed, action, target), target), `Read:Group:${target}`);
    case 'pause-queue':
      return guard(posting('Pause queue', path`/v1/groups/${target}/pause`, groupChanged), `Delete:Group:${target}`);
    case 'resume-schedule':
      return guard(posting('Resume schedule', path`/v1/schedules/${target}/resume`, scheduleChanged), scheduleRight(remedy));
    case 'log':
      return h('a', { class: 'button', href: addressOf('logs'), text: 'Show logs' });
    case 'start-cluster':
      return button('Start all nodes', 'plain admin', startCluster);
    default:
      return button(`${actionLabel(action)} ${target}`, 'plain admin', pressed => act(pressed, target, action, null));
  }
}
