// JSON folded and in colours, every value as it was written. What is folded is made when somebody opens it, so that a large
// payload shows at once.

import { h } from '../core/dom.js';
import { count, plural } from '../core/format.js';
import { membersOf } from './written.js';

/** Values of one object or array that are shown together. */
const membersMax = 100;

/** Characters of a text in it that are shown at first. */
const charsMax = 2_000;

/** Deeper ones, and those with more members than this, come folded. */
const openDepth = 2;
const openMembersMax = 30;

/**
 * @param {string} json valid JSON
 * @returns {HTMLElement}
 */
export function jsonTree(json) {
  return h('div', { class: 'json' }, node({ name: null, value: json.trim() }, 0, true));
}

function node({ name, value }, depth, isLast) {
  const begin = name === null ? [] : [h('span', { class: 'json-name', text: name }), ': '];
  const end = isLast ? '' : ',';
  if (value[0] !== '{' && value[0] !== '[') {
    return h('div', { class: 'json-line' }, ...begin, ...scalar(value), end);
  }

  const members = membersOf(value);
  const close = value[0] === '{' ? '}' : ']';
  if (members.length === 0) {
    return h('div', { class: 'json-line' }, ...begin, value[0], close, end);
  }

  const children = h('div', { class: 'json-members' });
  const folded = h('span', { class: 'json-folded', text: ` ${plural(members.length, close === '}' ? 'member' : 'value')} ${close}${end}` });
  const fold = h('details', { class: 'json-fold', open: depth < openDepth && members.length <= openMembersMax },
    h('summary', {}, ...begin, value[0], folded), children, h('div', { class: 'json-line', text: `${close}${end}` }));
  const fill = () => {
    if (fold.open && children.childElementCount === 0) {
      addMembers(children, members, depth + 1);
    }
  };
  fold.addEventListener('toggle', fill);
  fill();
  return fold;
}

function addMembers(parent, members, depth) {
  const from = parent.childElementCount;
  const to = Math.min(from + membersMax, members.length);
  parent.append(...members.slice(from, to).map((member, i) => node(member, depth, from + i === members.length - 1)));
  if (to < members.length) {
    const more = h('button', { type: 'button', class: 'quiet', text: `Show more (${count(members.length - to)} left)`, on: {
      click: () => {
        more.remove();
        addMembers(parent, members, depth);
      },
    } });
    parent.append(more);
  }
}

function scalar(value) {
  const kind = value[0] === '"' ? 'text' : /^[-\d]/.test(value) ? 'number' : 'word';
  const element = h('span', { class: `json-${kind}`, text: value.slice(0, charsMax) });
  if (value.length <= charsMax) {
    return [element];
  }

  const all = h('button', { type: 'button', class: 'quiet', text: `… all ${count(value.length)} characters`, on: {
    click: () => {
      element.textContent = value;
      all.remove();
    },
  } });
  return [element, all];
}
