// Messages as the API takes them. Pure: values in, texts out.

/**
 * The body of a publish. A JSON payload goes as it was typed: numbers would come out of JSON.parse as others.
 * @param {object} message the fields of the API, the payload as text
 * @param {boolean} isJson
 * @returns {string}
 */
export function bodyOf({ payload, ...fields }, isJson) {
  if (isJson) {
    requireJson(payload);
  }

  // The placeholder is the last member, and is replaced.
  return `${JSON.stringify({ contentType: isJson ? 'application/json' : undefined, ...fields, payload: 0 }).slice(0, -'0}'.length)}${isJson ? payload : JSON.stringify(payload)}}`;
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

function requireJson(payload) {
  try {
    JSON.parse(payload);
  } catch (error) {
    throw new Error(`the payload is not valid JSON: ${error.message}`);
  }
}
