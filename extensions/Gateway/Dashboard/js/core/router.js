// One section at a time, named by the address. Only what is shown is kept up to date. A section that has `open` gets the whole
// address, also when it changes later; its link leads to where it was left, or to its list if it has one.

import { parseAddress, visit } from './address.js';
import { h, setHidden } from './dom.js';

export class Router {
  #shown = null;

  constructor(nav, main, live, sections) {
    this.main = main;
    this.live = live;
    this.sections = sections.map(section => ({
      ...section,
      link: h('a', { href: `#${section.id}`, text: section.title }),
      made: null,
    }));
    nav.append(...this.sections.map(section => section.link));
  }

  start() {
    addEventListener('hashchange', () => this.#show());
    this.#show();
  }

  /** Goes to a section by its place. */
  go(index) {
    if (index < this.sections.length) {
      this.open(this.sections[index].id);
    }
  }

  /** Goes to a section by its name, where it was left. */
  open(id) {
    visit(this.sections.find(section => section.id === id).link.hash);
  }

  /** Draws what is shown. */
  update() {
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
    this.live.watch(['state', ...(next.made.feeds ?? [])]);
    next.made.show?.();
  }
}
