// A message over a section that is not its topic's: #cluster?message=orders/7~0@12.

import { addressWith, parseAddress, visit } from '../core/address.js';
import { OpenedDialog } from '../core/opened.js';
import { openMessage } from './detail.js';
import { isAt, parsePlace, placeOf } from './identity.js';

const opened = new OpenedDialog();
let known = null;

/**
 * Opens a message over the section that is shown.
 * @param {object} message a message or its head
 */
export function showMessage(message) {
  known = message;
  visit(addressWith({ message: `${message.topic}/${placeOf(message)}` }));
}

/** The address has changed. */
export function followMessage() {
  const name = parseAddress(location.hash).query.get('message') ?? '';
  const [topic, place = ''] = name.split('/');
  const position = parsePlace(topic, place);
  opened.follow(
    position ? name : '', closed => openMessage(isAt(known, position) ? known : position, { closed }), () => visit(addressWith({ message: '' })));
}
