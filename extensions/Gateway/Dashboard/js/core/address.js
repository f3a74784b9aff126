// Where the page is: #section/part/part?name=value. What a section shows stands there, so that reload, back and a link show it again.

import { query } from './api.js';

/** @typedef {{ section: string, parts: string[], query: URLSearchParams }} Address */

/**
 * @param {string} hash as `location.hash` has it
 * @returns {Address}
 */
export function parseAddress(hash) {
  const [place, ...rest] = hash.replace(/^#/, '').split('?');
  const [section, ...parts] = place.split('/').map(decode);
  return { section, parts: parts.filter(part => part !== ''), query: new URLSearchParams(rest.join('?')) };
}

/**
 * An address, for links and for `visit`.
 * @param {string} section
 * @param {string[]} [parts] what is shown of it, such as a topic
 * @param {Record<string, any>} [parameters] what is null or empty is left out
 */
export function addressOf(section, parts = [], parameters = {}) {
  return `#${[section, ...parts].map(encodeURIComponent).join('/')}${query(parameters)}`;
}

/**
 * Goes to an address; back leads to where the page is now.
 * @param {string} address
 */
export function visit(address) {
  if (address !== location.hash) {
    history.pushState(null, '', address);
  }

  tell();
}

/**
 * Goes to an address that takes the place of the one now.
 * @param {string} address
 */
export function replaceAddress(address) {
  history.replaceState(null, '', address);
  tell();
}

/**
 * Notes in the address how what it names is looked at, such as a filter; what is empty is left out.
 * @param {Record<string, any>} parameters
 */
export function note(parameters) {
  replaceAddress(addressWith(parameters));
}

/**
 * The current address with these parameters changed.
 * @param {Record<string, any>} parameters
 */
export function addressWith(parameters) {
  const { section, parts, query: known } = parseAddress(location.hash);
  return addressOf(section, parts, { ...Object.fromEntries(known), ...parameters });
}

/** Browsers tell of the changes that they make themselves only. */
function tell() {
  dispatchEvent(new HashChangeEvent('hashchange'));
}

function decode(part) {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}
