// A table that its heads sort, for hundreds of rows: each is made once, and only what changed is written.

import { h, keyed, setClass, setText } from './dom.js';

/**
 * @template T
 * @typedef {object} Column
 * @property {string} title
 * @property {string} [id] the name in URLs, if it differs from the title
 * @property {(item: T) => string | number | null} value by which it is sorted
 * @property {(item: T) => string} [text] what is shown, where that is not the value itself
 * @property {(item: T) => string} [href] where it leads
 * @property {(item: T) => string} [tone] `good`, `fair` or `bad`, which colors the value
 * @property {(item: T) => string | null | undefined} [note] a second line
 * @property {(item: T) => { element: Element, show?: (item: T) => void }} [make] creates the cell's content, such as buttons
 * @property {string} [className] `number`, and `extra` for what a phone has no room for
 */

/**
 * @param {object} options
 * @param {string} options.label
 * @param {Column<any>[]} options.columns
 * @param {(item: any) => string} options.keyOf
 * @param {number} [options.sortBy] the column by which it is sorted at first
 * @param {boolean} [options.isDescending]
 * @param {(order: string) => void} [options.sorted] the user wants another order: the title of a column, with a minus in front if it falls
 */
export function sortedTable({ label, columns, keyOf, sortBy = 0, isDescending = false, sorted: tell = () => {} }) {
  const usual = [sortBy, isDescending];
  const body = h('tbody');
  const heads = columns.map((column, index) => h('th', { scope: 'col', class: column.className },
    h('button', { type: 'button', class: 'sort', text: column.title, on: { click: () => sort(index) } })));
  let items = [];
  let order = [];

  function sort(index) {
    // Of numbers people look for the largest first.
    isDescending = index === sortBy ? !isDescending : (columns[index].className ?? '').includes('number');
    sortBy = index;
    order = [];
    draw();
    tell(sortBy === usual[0] && isDescending === usual[1] ? '' : `${isDescending ? '-' : ''}${nameOf(columns[sortBy])}`);
  }

  function draw() {
    const keys = new Map(items.map(item => [keyOf(item), item]));

    // Rows must not run away from who points at one, or has gone to it with keys.
    const isHeld = order.length === keys.size && order.every(key => keys.has(key)) && body.matches(':hover, :focus-within');
    const sorted = isHeld ? order.map(key => keys.get(key)) : items.toSorted(compare);
    order = sorted.map(keyOf);
    heads.forEach((head, i) => head.setAttribute('aria-sort', i !== sortBy ? 'none' : isDescending ? 'descending' : 'ascending'));
    keyed(body, sorted, keyOf, item => makeRow(columns, item), (row, item) => row.show(item));
  }

  function compare(a, b) {
    const { value } = columns[sortBy];
    const direction = isDescending ? -1 : 1;
    return direction * compareValues(value(a), value(b)) || compareValues(keyOf(a), keyOf(b));
  }

  return {
    element: h('div', { class: 'scroll', role: 'region', 'aria-label': `Table: ${label}`, tabindex: '0' },
      h('table', { class: 'sorted' }, h('thead', {}, h('tr', {}, ...heads)), body)),
    /** @param {string} wanted as `sorted` tells it; empty for the usual one */
    sort(wanted) {
      const index = columns.findIndex(column => nameOf(column) === wanted.replace(/^-/, ''));
      const [column, falls] = index < 0 ? usual : [index, wanted.startsWith('-')];
      if (column !== sortBy || falls !== isDescending) {
        [sortBy, isDescending, order] = [column, falls, []];
        draw();
      }
    },

    /** @param {any[]} next */
    update(next) {
      items = next;
      draw();
    },
  };
}

function nameOf({ id, title }) {
  return id ?? title.toLowerCase().replaceAll(' ', '-');
}

function makeRow(columns, first) {
  const cells = columns.map(column => makeCell(column, first));
  return { element: h('tr', {}, ...cells.map(cell => cell.element)), show: item => cells.forEach(cell => cell.show?.(item)) };
}

/**
 * @param {Column<any>} column
 * @param {any} first the item when its row is created
 */
function makeCell({ title, className, value, text = value, href, tone, note, make }, first) {
  const custom = make?.(first);
  const content = custom?.element ?? h(href ? 'a' : 'span');
  const small = note && h('small');
  return {
    element: h('td', { class: className, data: { title } }, content, small),
    show: custom ? custom.show : item => {
      setClass(content, tone?.(item) ?? '');
      setText(content, text(item));
      if (note) {
        setText(small, note(item));
      }

      if (href && content.getAttribute('href') !== href(item)) {
        content.setAttribute('href', href(item));
      }
    },
  };
}

function compareValues(a, b) {
  return typeof a === 'string' && typeof b === 'string' ? a.localeCompare(b, 'en', { numeric: true })
    : (a ?? -Infinity) < (b ?? -Infinity) ? -1 : (a ?? -Infinity) > (b ?? -Infinity) ? 1 : 0;
}
