import { nodeButtons } from '../cluster/buttons.js';
import { h, keyed, setClass, setText } from '../core/dom.js';
import { roleOf, roleText } from '../core/palette.js';
import { panel } from '../core/panel.js';
import { eventList } from './events.js';
import { peersPanel } from './peers.js';
import { spaceTimePanel } from './spacetime.js';
import { timelinePanel } from './timeline.js';

/** Who led when and why, who reaches whom, and who said what to whom. */
export function consensusSection(app) {
  const timeline = timelinePanel(app);
  const peers = peersPanel(app);
  const spaceTime = spaceTimePanel(app);
  const faults = h('ul', { class: 'nodes', 'aria-label': 'Nodes' });
  const events = panel({ title: 'Raft events', hint: 'Each node records its timeouts, votes and discarded entries, with their reasons' },
    eventList(app, 'Raft events', all => all));
  events.ready();
  return {
    elements: [faults, spaceTime.element, h('div', { class: 'pair' }, events.element, h('div', { class: 'stack-panels' }, timeline.element, peers.element))],
    feeds: ['peer-messages', 'raft-events'],
    open: ({ query }) => spaceTime.open(query),
    update() {
      if (app.state) {
        keyed(faults, app.state.nodes, node => node.id, faultCard, (card, node) => card.show(node));
        timeline.update();
        peers.update();
        spaceTime.update();
      }
    },
  };
}

function faultCard({ id }) {
  const role = h('span');
  const buttons = nodeButtons(id);
  return {
    element: h('li', { class: 'panel faults' }, h('div', { class: 'node-head' }, h('h2', { text: id }), role), buttons.element),
    show(node) {
      setText(role, `${roleText(roleOf(node))}${node.status?.isolatedFrom?.length > 0 ? ', isolated' : ''}`);
      setClass(role, `role role-${roleOf(node)}`);
      buttons.show(node);
    },
  };
}
