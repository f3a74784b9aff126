// Offers a button only where it can work. The gateway decides whether the token has a right, such as Write:Topic:orders.

import { post } from './api.js';
import { setAvailable } from './dom.js';

/** @type {Map<string, boolean>} */
const known = new Map();

/** @type {string[]} */
let unknown = [];

/** @type {{ limitedToken: string | null, acceptsChanges: boolean }} */
let access = { limitedToken: null, acceptsChanges: true };

/**
 * Hides a button from a token without the right.
 * @param {HTMLElement} button
 * @param {string} right without a name after its last colon, the right on any resource suffices
 */
export function permit(button, right) {
  button.dataset.right = right;
  apply(button);
  return button;
}

/**
 * Like `permit`, for a button that changes the cluster, and is therefore unavailable without a majority.
 * @param {HTMLElement} button
 * @param {string} right
 */
export function guard(button, right) {
  button.dataset.changes = '';
  return permit(button, right);
}

/** @param {{ topic: string, owner?: string | null }} schedule */
export const scheduleRight = ({ topic, owner }) => `${owner === access.limitedToken ? 'Write' : 'Delete'}:Topic:${topic}`;

/** @param {typeof access} now */
export function setAccess(now) {
  const isAffected = now.limitedToken !== null || JSON.stringify(now) !== JSON.stringify(access);
  access = now;
  if (isAffected) {
    applyAll();
  }
}

/** The gateway closes the connection of a token whose rights change. */
export const forgetRights = () => known.clear();

/**
 * False until the gateway has responded.
 * @param {string} right
 */
export function may(right) {
  if (access.limitedToken !== null && !known.has(right)) {
    known.set(right, false);
    unknown.push(right);
    queueMicrotask(ask);
  }

  return access.limitedToken === null || known.get(right) === true;
}

async function ask() {
  const rights = unknown;
  unknown = [];
  if (rights.length > 0) {
    try {
      const allowed = await post('/live/rights', rights);
      rights.forEach((right, i) => known.set(right, allowed[i]));
      applyAll();
    } catch {
      // The next state of the cluster asks again.
      rights.forEach(right => known.delete(right));
    }
  }
}

function applyAll() {
  /** @type {NodeListOf<HTMLElement>} */ (document.querySelectorAll('[data-right]')).forEach(apply);
}

/** @param {HTMLElement} button */
function apply(button) {
  button.toggleAttribute('data-denied', !may(button.dataset.right ?? ''));
  setAvailable(button, access.acceptsChanges || !('changes' in button.dataset), 'majority');
}
