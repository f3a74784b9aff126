// Messages as the API takes them. Pure: values in, texts out.

import { holdsJson } from './written.js';

/**
 * The body of a publish. A JSON payload goes as it was typed: numbers would come out of JSON.parse as others.
 * @param {object} message the fields of the API, the payload as text; what is empty is left out
 * @returns {string}
 */
export function bodyOf(message) {
  const given = Object.fromEntries(Object.entries(message).filter(([name, value]) => name === 'payload' || !isEmpty(value)));
  if (isWrittenAsJson(given)) {
    requireJson(given.payload);
  }

  return messageJson(given);
}

/**
 * A message as one line of JSON, its payload as it is stored.
 * @param {object} message
 */
export function messageJson({ payload, ...fields }) {
  const written = isWrittenAsJson({ payload, ...fields }) ? payload : JSON.stringify(payload);
  return `{${[...Object.entries(fields).map(([name, value]) => `${JSON.stringify(name)}:${JSON.stringify(value)}`), `"payload":${written}`].join()}}`;
}

/**
 * Headers as a field has them, one a line; null if lines cannot say them.
 * @param {{ name: string, value?: string | null }[]} headers
 */
export function headerLines(headers) {
  const lines = headers.map(({ name, value }) => `${name}: ${value}`).join('\n');
  const isSame = headers.every(({ name, value }) =>
    typeof value === 'string' && !/[:\r\n]/.test(name) && name.trim() === name && !/[\r\n]/.test(value) && value.trim() === value)
    && new Set(headers.map(({ name }) => name)).size === headers.length;
  return isSame ? lines : null;
}

/**
 * What a field has, as the API takes it.
 * @param {string} lines
 * @returns {Record<string, string>}
 */
export function parseHeaderLines(lines) {
  const headers = new Map();
  for (const line of lines.split('\n').map(each => each.trim()).filter(Boolean)) {
    const colon = line.indexOf(':');
    const name = line.slice(0, colon).trim();
    if (colon < 1 || headers.has(name)) {
      throw new Error(colon < 1 ? `invalid header "${line}": use name: value` : `duplicate header ${name}`);
    }

    headers.set(name, line.slice(colon + 1).trim());
  }

  return Object.fromEntries(headers);
}

function isEmpty(value) {
  return value === undefined || value === null || value === '' || value === false
    || (typeof value === 'object' && Object.keys(value).length === 0);
}

function isWrittenAsJson(message) {
  return !message.payloadIsNull && !message.encoding && holdsJson(message);
}

function requireJson(payload) {
  try {
    JSON.parse(payload);
  } catch (error) {
    throw new Error(`the payload is not valid JSON: ${error.message}`);
  }
}
