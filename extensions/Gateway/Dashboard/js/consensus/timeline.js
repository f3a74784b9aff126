// Who was what over time: a lane for each node, and every change of leadership in words.

import { h, s } from '../core/dom.js';
import { clockMs } from '../core/format.js';
import { nodeClass, roleText } from '../core/palette.js';
import { panel } from '../core/panel.js';
import { spanChoice, timeMarks } from '../core/timeaxis.js';
import { eventList } from './events.js';
import { segments } from './roles.js';

const laneHeight = 26;
const left = 40;
const bottom = 18;
const changesMax = 8;

export function timelinePanel(app) {
  const plot = s('svg', { class: 'timeline', role: 'img', 'aria-label': 'Roles of the nodes over time' });
  const box = h('div', { class: 'plot-box' }, plot);
  const changes = eventList(app, 'Elections', elections);
  const legend = h('ul', { class: 'legend' }, ...['leader', 'candidate', 'follower', 'suspended', 'silent', 'down'].map(role =>
    h('li', {}, h('i', { class: `swatch block seg-${role}`, 'aria-hidden': 'true' }), h('span', { text: roleText(role) }))));
  const span = spanChoice(app);
  const frame = panel({ title: 'Elections', tools: [span.element] }, legend, box, changes);
  let width = 0;
  new ResizeObserver(entries => {
    width = Math.floor(entries[0].contentRect.width);
    draw();
  }).observe(box);

  function draw() {
    if (!app.state || width < 80) {
      return;
    }

    const now = app.state.point.at;
    const { nodes } = app.state;
    const { points, spanMs } = app.history;
    const height = nodes.length * laneHeight + bottom;
    const x = at => left + (width - left) * Math.max(0, 1 - (now - at) / spanMs);
    plot.setAttribute('width', width);
    plot.setAttribute('height', height);
    plot.setAttribute('viewBox', `0 0 ${width} ${height}`);
    plot.replaceChildren(
      ...nodes.flatMap((node, index) => lane(node, index, points, x, now)),
      ...timeMarks({ x, y: height - 4, now, spanMs, width: width - left }));
  }

  return {
    element: frame.element,
    update() {
      frame.ready();
      span.update();
      draw();
    },
  };
}

/** One event for each term with a leader: its own, or if it has restarted since, that of its first follower. */
function elections(events) {
  const terms = Map.groupBy(events.filter(each => each.leader && ['leader', 'follower'].includes(each.kind)), each => each.term);
  return [...terms.values()].map(some => some.find(each => each.kind === 'leader') ?? some.at(-1)).sort((a, b) => b.term - a.term).slice(0, changesMax);
}

function lane(node, index, points, x, now) {
  const y = index * laneHeight;
  return [
    s('text', { class: 'lane-name', x: 0, y: y + 16, text: node.id }),
    ...segments(points, node.id).flatMap(each => {
      const from = x(each.from);
      const to = x(Math.min(each.to, now));
      return [
        s('rect', {
          class: `seg seg-${each.role} ${nodeClass(index)}`, x: from, y: y + 4, width: Math.max(to - from, 1.5), height: laneHeight - 9,
          rx: 2,
        }, s('title', { text: `${node.id}: ${roleText(each.role)}, term ${each.term ?? '–'}, from ${clockMs(each.from)}` })),
        each.role === 'leader' && to - from > 46
          ? s('text', { class: 'seg-term', x: from + 6, y: y + 16, text: `term ${each.term}` })
          : null,
      ];
    }),
  ];
}
