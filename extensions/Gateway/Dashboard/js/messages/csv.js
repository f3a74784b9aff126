// Messages as a table for spreadsheets. Pure: values in, text out.

import { headersOf, headerText, keyText } from './fields.js';

const columns = ['topic', 'partition', 'offset', 'timestamp', 'id', 'key', 'sender', 'recipient', 'contentType', 'headers', 'payload'];

/** Spreadsheets take a file for UTF-8 by its first bytes. */
export const csvHead = `\ufeff${line(columns)}`;

/**
 * @param {object} message
 * @returns {string} a line with its end
 */
export function csvLine(message) {
  const values = {
    ...message,
    key: keyText(message),
    headers: headersOf(message).map(header => `${header.name}: ${headerText(header)}`).join('\n'),
  };
  return line(columns.map(name => String(values[name] ?? '')));
}

function line(texts) {
  return `${texts.map(text => `"${harmless(text).replaceAll('"', '""')}"`).join()}\r\n`;
}

/**
 * Spreadsheets run what begins with one of these signs, and some split a cell at a semicolon, a tab or a line break first. An
 * apostrophe keeps it text. Plain numbers stay as they are.
 */
function harmless(text) {
  return /^[-+]?[\d.]+$/.test(text) ? text : text.replace(/(^|[;\t\r\n])([\s"']*)(?=[=+\-@\uff1d\uff0b\uff0d\uff20])/g, '$1$2\'');
}
