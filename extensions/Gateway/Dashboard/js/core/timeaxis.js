// Time range a chart goes: the choice, and the marks below it.

import { note } from './address.js';
import { s } from './dom.js';
import { spans } from './history.js';
import { select } from './panel.js';
import { timeText } from './quantity.js';

const stepsMs = [1, 2, 10, 20, 60, 120].map(minutes => minutes * 60_000);
const markWidth = 62;

/**
 * A choice of how far back everything goes that shows the past; the same wherever it stands.
 * @param {{ history: import('./history.js').History }} app
 */
export function spanChoice(app) {
  const choice = select(spans.map(([value, text]) => [String(value), text]), { 'aria-label': 'Time range' });
  choice.addEventListener('change', () => {
    app.history.spanMs = Number(choice.value);
    note({ span: choice.value === String(spans[0][0]) ? '' : timeText(app.history.spanMs) });
  });
  return {
    element: choice,
    update() {
      choice.value = String(app.history.spanMs);
    },
  };
}

/**
 * Goes as far back as an address says, `span=6h`; without it as far as before.
 * @param {{ history: import('./history.js').History }} app
 * @param {URLSearchParams} query
 */
export function followSpan(app, query) {
  const [found] = spans.find(([each]) => timeText(each) === query.get('span')) ?? [];
  app.history.spanMs = found ?? app.history.spanMs;
}

/**
 * The marks of a time axis, as many as fit.
 * @param {{ x: (at: number) => number, y: number, now: number, spanMs: number, width: number }} axis
 */
export function timeMarks({ x, y, now, spanMs, width }) {
  const stepMs = stepsMs.find(each => spanMs / each * markWidth <= width) ?? stepsMs.at(-1);
  const count = Math.floor(spanMs / stepMs);
  return Array.from({ length: count + 1 }, (_, i) => s('text', {
    class: 'tick', x: x(now - i * stepMs), y, 'text-anchor': i === 0 ? 'end' : i === count && i * stepMs === spanMs ? 'start' : 'middle',
    text: i === 0 ? 'now' : `−${ageText(i * stepMs)}`,
  }));
}

function ageText(age) {
  return age >= 3_600_000 && age % 3_600_000 === 0 ? `${age / 3_600_000} h` : `${age / 60_000} min`;
}
