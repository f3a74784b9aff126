import { h, keyed } from '../core/dom.js';
import { Terminal } from './terminal.js';

/** The nodes' logs, side by side. */
export function logsSection(app) {
  const element = h('div', { class: 'terminals' });
  let isShown = false;
  let terminals = [];
  let filters = new URLSearchParams();
  return {
    elements: [element],
    /** What is looked for in each log stands behind the node's id. */
    open({ query }) {
      filters = query;
      terminals.forEach(terminal => terminal.filter(query));
    },
    show() {
      isShown = true;
      terminals.forEach(terminal => terminal.start());
    },
    hide() {
      isShown = false;
      terminals.forEach(terminal => terminal.stop());
    },
    update() {
      const nodes = (app.state?.nodes ?? []).filter(node => node.configured);
      keyed(element, nodes, node => node.id, node => {
        const terminal = new Terminal(app.live, node.id);
        terminals = [...terminals, terminal];
        terminal.filter(filters);
        if (isShown) {
          terminal.start();
        }

        return terminal;
      }, (terminal, node) => terminal.showNode(node));
    },
  };
}
