// One section at a time, named by the address. Only what is shown is kept up to date. A section that has `open` gets the whole
// address, also when it changes later; its link leads to where it was left, or to its list if it has one.

import { parseAddress, visit } from './address.js';
import { h, setClass, setHidden, setText } from './dom.js';
import { health, sectionOf, toneOf } from './problems.js';

export class Router {
  #shown = null;
  #more = h('button', { type: 'button', class: 'quiet', text: 'More', 'aria-label': 'More sections', 'aria-expanded': 'false' });

  constructor(nav, main, live, sections) {
    this.main = main;
    this.live = live;
    this.sections = sections.map(section => ({
      ...section,
      link: h('a', { href: `#${section.id}`, text: section.title }, h('span', { 'aria-hidden': 'true' })),
      made: null,
    }));
    const links = isFolded => this.sections.filter(section => Boolean(section.isFolded) === isFolded).map(section => section.link);
    nav.append(...links(false), this.#more, ...links(true));
    this.#more.addEventListener('click', () => this.#more.setAttribute('aria-expanded', String(this.#more.ariaExpanded === 'false')));
  }

  start() {
    addEventListener('hashchange', () => this.#show());
    this.#show();
  }

  /** Goes to a section by its name, where it was left. */
  open(id) {
    visit(this.sections.find(section => section.id === id).link.hash);
  }

  /** The topic of the queue or topic that is open, if any. */
  get topic() {
    return this.#shown?.made.topic?.();
  }

  /** Draws what is shown. */
  update() {
    for (const { id, link } of this.sections) {
      const problems = (health.problems ?? []).filter(problem => sectionOf(problem) === id);
      setText(link.lastChild, problems.length || '');
      setClass(link.lastChild, `badge ${toneOf(problems)}`);
    }

    this.#shown?.made.update?.();
  }

  #show() {
    const address = parseAddress(location.hash);
    const next = this.sections.find(section => section.id === address.section) ?? this.sections[0];
    if (next !== this.#shown) {
      this.#change(next);
    }

    if (next.id === address.section && !next.made.hasList) {
      next.link.hash = location.hash;
    }

    next.made.open?.(address);
    next.made.update?.();
  }

  #change(next) {
    this.#shown?.made.hide?.();
    if (!next.made) {
      next.made = next.make();
      next.element = h('div', { class: 'section', id: `section-${next.id}` },
        h('h1', { class: 'visually-hidden', text: next.title }), ...next.made.elements);
      this.main.append(next.element);
    }

    for (const section of this.sections) {
      const isNext = section === next;
      if (section.element) {
        setHidden(section.element, !isNext);
      }

      if (isNext) {
        section.link.setAttribute('aria-current', 'page');
      } else {
        section.link.removeAttribute('aria-current');
      }
    }

    document.title = `${next.title} – Wiber`;
    this.#shown = next;
    this.live.watch(['state', 'problems', ...(next.made.feeds ?? [])]);
    next.made.show?.();
  }
}
