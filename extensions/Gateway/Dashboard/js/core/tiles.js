// Totals that link to what they count.

import { h, keyed, setClass, setText } from './dom.js';

/** @typedef {{ label: string, value: string, href: string, tone?: string, isCurrent?: boolean }} Tile */

/** @param {string} label the accessible name */
export function tiles(label) {
  const element = h('div', { class: 'tiles', role: 'group', 'aria-label': label });
  return {
    element,

    /** @param {Tile[]} items */
    show: items => keyed(element, items, (/** @type {Tile} */ tile) => tile.label, makeTile, showTile),
  };
}

/** @param {Tile} tile */
function makeTile({ label }) {
  const value = h('strong');
  return { element: h('a', {}, value, ' ', h('span', { text: label })), value };
}

/**
 * @param {ReturnType<typeof makeTile>} parts
 * @param {Tile} tile
 */
function showTile({ element, value }, tile) {
  setText(value, tile.value);
  setClass(element, `tile ${tile.tone ?? ''}`);
  element.href = tile.href;
  element.ariaCurrent = tile.isCurrent ? 'true' : null;
}
