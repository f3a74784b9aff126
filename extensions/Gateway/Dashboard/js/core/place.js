// A section that lists things, and shows one of them at #section/name. From there a link leads back to the list as it was left.

import { h, setHidden } from './dom.js';

/**
 * @param {object} options
 * @param {{ elements: Element[], open?: (query: URLSearchParams) => void, close?: () => void, update?: () => void }} options.list
 * @param {{ elements: Element[], open: (name: string, query: URLSearchParams) => void, close: () => void, update?: () => void,
 *   topic?: () => string | undefined }} options.detail
 * @param {string[]} options.feeds
 */
export function listAndDetail({ list, detail, feeds }) {
  const listed = h('div', { class: 'stack-panels' }, ...list.elements);
  const opened = h('div', { class: 'stack-panels' }, ...detail.elements);
  const show = isDetail => {
    setHidden(listed, isDetail);
    setHidden(opened, !isDetail);
  };
  show(false);
  return {
    elements: [listed, opened],
    hasList: true,
    feeds,
    topic: () => opened.hidden ? undefined : detail.topic?.(),
    /** @param {import('./address.js').Address} address */
    open({ parts: [name], query }) {
      show(name !== undefined);
      if (name === undefined) {
        detail.close();
        opened.querySelector('.back').setAttribute('href', location.hash);
        list.open?.(query);
      } else {
        list.close?.();
        detail.open(name, query);
      }
    },
    hide() {
      list.close?.();
      detail.close();
    },
    update() {
      (opened.hidden ? list : detail).update?.();
    },
  };
}
