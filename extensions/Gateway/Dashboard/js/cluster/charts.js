// Four figures over time.

import { h } from '../core/dom.js';
import { chart } from '../core/chart.js';
import { count, ms, rate, shortCount, us } from '../core/format.js';
import { nodeClass } from '../core/palette.js';
import { panel } from '../core/panel.js';
import { spanChoice } from '../core/timeaxis.js';

/** @param {any} app */
export function publishRateChart(app) {
  const rates = chart({ title: 'Publish rate', format: rate, mark: value => `${shortCount(value)}/s`, minSpan: 10 });
  return {
    element: rates.element,
    update() {
      const values = app.history.points.map(each => ({ at: each.at, value: each.rate }));
      rates.update([{ id: 'rate', label: 'all topics', className: 'accent', values }], app.state.point.at, app.history.spanMs);
    },
  };
}

export function chartsPanel(app) {
  const rates = publishRateChart(app);
  const latency = chart({ title: 'Commit latency', format: ms, minSpan: 1 });
  const lag = chart({ title: 'Replication lag', format: count, mark: shortCount, minSpan: 10 });
  const offsets = chart({ title: 'Clock offset, with bound', format: us, isSigned: true, minSpan: 100 });
  const span = spanChoice(app);
  const frame = panel({ title: 'Metrics', className: 'wide', tools: [span.element] },
    h('div', { class: 'charts' }, rates.element, latency.element, lag.element, offsets.element));
  return {
    element: frame.element,
    update() {
      frame.ready();
      span.update();
      const { points, spanMs } = app.history;
      const now = app.state.point.at;
      const perNode = valueOf => app.state.nodes.map((node, index) => ({
        id: node.id,
        label: node.id,
        className: nodeClass(index),
        values: points.map(({ at, point }) => ({ at, ...valueOf(point.nodes.find(each => each.id === node.id)) })),
      }));
      rates.update();
      latency.update([
        { id: 'p50', label: 'p50', className: 'accent', values: points.map(each => ({ at: each.at, value: each.point.commitP50Ms ?? null })) },
        { id: 'p99', label: 'p99', className: 'second', values: points.map(each => ({ at: each.at, value: each.point.commitP99Ms ?? null })) },
      ], now, spanMs);
      lag.update(perNode(node => ({ value: node?.lag ?? null })), now, spanMs);
      offsets.update(perNode(node => ({
        value: node?.offsetUs ?? null,
        low: isBounded(node) ? node.offsetUs - node.boundUs : null,
        high: isBounded(node) ? node.offsetUs + node.boundUs : null,
      })), now, spanMs);
    },
  };
}

function isBounded(node) {
  return node && node.offsetUs !== null && node.boundUs !== null;
}
