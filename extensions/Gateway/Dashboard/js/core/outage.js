// Says on every page that the cluster has no majority.

import { startCluster } from '../cluster/actions.js';
import { outage } from './api.js';
import { button } from './controls.js';
import { h, setHidden, setText } from './dom.js';
import { roleOf } from './palette.js';
import { setAccess } from './rights.js';

/**
 * @param {HTMLElement} element
 * @returns {(state: any) => void} takes each state of the cluster
 */
export function outageBar(element) {
  const text = h('span');
  const start = button('Start all nodes', 'plain admin', startCluster);
  element.append(text, start);
  return ({ nodes, limitedToken, margin: { voters, usable } }) => {
    /** @type {string[]} */
    const roles = nodes.map(roleOf);

    // A node has a second to respond for the first time.
    if (!roles.includes('unknown')) {
      outage.isOn = usable * 2 <= voters;
    }

    const cause = voters > 0 ? `${usable} of ${voters} voters ${usable === 1 ? 'is' : 'are'} usable` : 'no node is usable';
    setText(text, `The cluster has no majority (${cause}), so data is read-only and may be stale.`);
    setHidden(start, !roles.includes('down'));
    setHidden(element, !outage.isOn);

    // A leader steps down without a majority. While one responds, it may reach nodes that the gateway does not.
    setAccess({ limitedToken, acceptsChanges: !outage.isOn || roles.includes('leader') });
  };
}
