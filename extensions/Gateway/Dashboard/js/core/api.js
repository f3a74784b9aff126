// Requests to the gateway. A refusal becomes an error whose message is the gateway's sentence.

/** The headers of a read that may be stale, and works without a majority: every node has applied index 0. */
export const localRead = { 'Wiber-Read-Index': '0' };

/** Whether the cluster has no majority. The page says so once, and views that cannot be read show only this text. */
export const outage = { isOn: false, text: 'Waiting for the cluster to have a majority.' };

export class ApiError extends Error {
  constructor(detail, code, status) {
    super(detail);
    this.code = code;
    this.status = status;
    this.isTransient = [0, 503, 504].includes(status);
  }
}

/**
 * Says why a view cannot be refreshed. Waiting does not help a token that lacks the right.
 * @param {Error & { code?: string }} error
 */
export function describeRefresh(error) {
  return `${error.code === 'forbidden' ? 'Not permitted' : 'Not current'}: ${error.message}`;
}

/**
 * @param {string} path
 * @param {AbortSignal} [signal]
 * @param {(text: string) => any} [read] makes the answer of its text, where JSON.parse would lose something
 * @param {Record<string, string>} [headers]
 */
export function get(path, signal, read, headers) {
  return ask('GET', path, undefined, signal, read, headers);
}

/**
 * @param {string} path
 * @param {object | string} [body] what is sent as JSON; a string is JSON already
 * @param {AbortSignal} [signal]
 */
export function post(path, body, signal) {
  return ask('POST', path, body ?? {}, signal);
}

/**
 * Posts a request whose response is a line of JSON for each step.
 * @param {string} path
 * @param {object} body
 * @param {(line: any) => void} take
 */
export async function postLines(path, body, take) {
  const response = await send('POST', path, body);
  if (!response.ok) {
    throw errorOf(response, parse(await response.text(), JSON.parse));
  }

  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  const read = () => reader.read().catch(() => ({ done: true, value: '' }));
  for (let rest = '', chunk = await read(); !chunk.done; chunk = await read()) {
    const lines = (rest + chunk.value).split('\n');
    rest = lines.pop();
    lines.forEach(line => take(JSON.parse(line)));
  }
}

/**
 * Sends a file's bytes unchanged.
 * @param {string} path
 * @param {Blob} file
 * @param {AbortSignal} signal
 */
export function upload(path, file, signal) {
  return ask('POST', path, file, signal);
}

export function patch(path, body) {
  return ask('PATCH', path, body);
}

export function remove(path) {
  return ask('DELETE', path, undefined);
}

/**
 * Resolves a path of the gateway against the page, which a proxy may serve under a prefix.
 * @param {string} pathAndQuery starts with a slash
 * @returns {string}
 */
export function urlOf(pathAndQuery) {
  return location.origin + location.pathname.replace(/\/[^/]*$/, '') + pathAndQuery;
}

/** A random id, with which a request can be repeated without a duplicate. */
export function newId() {
  return Array.from(crypto.getRandomValues(new Uint8Array(6)), byte => byte.toString(16).padStart(2, '0')).join('');
}

/** A path of parts that may hold anything. */
export function path(strings, ...parts) {
  return strings.reduce(
    (whole, text, i) => `${whole}${(whole.endsWith('/groups/') ? groupSegment : encodeURIComponent)(parts[i - 1])}${text}`);
}

/**
 * Encodes a group name as GroupSegment.cs does.
 * @param {string} name
 * @returns {string}
 */
function groupSegment(name) {
  if (!/^\.\.?$|^~|%/.test(name)) {
    return encodeURIComponent(name);
  }

  const base64 = btoa(String.fromCharCode(...new TextEncoder().encode(name)));
  return `~${base64.replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '')}`;
}

/** A query of what is given; what is null or empty is left out. */
export function query(parameters) {
  const given = Object.entries(parameters).filter(([, value]) => value !== null && value !== undefined && value !== '');
  return given.length === 0 ? '' : `?${new URLSearchParams(given)}`;
}

async function send(method, url, body, signal, headers = {}) {
  try {
    return await fetch(urlOf(url), {
      method,
      signal,
      headers: {
        Accept: 'application/json',
        ...body === undefined || body instanceof Blob ? { 'Wiber-Request': '1' } : { 'Content-Type': 'application/json' },
        ...headers,
      },
      body: body === undefined || typeof body === 'string' || body instanceof Blob ? body : JSON.stringify(body),
    });
  } catch (error) {
    if (error.name === 'AbortError') {
      throw error;
    }

    const outcome = method === 'GET' ? '' : ', so the outcome is unknown';
    throw new ApiError(`the gateway is not responding${outcome}; check that it is running`, 'unreachable', 0);
  }
}

function errorOf({ status }, problem) {
  const fallback = status === 414 ? 'the request is too long; shorten the text' : `status ${status}`;
  return new ApiError(problem?.detail ?? fallback, problem?.code, status);
}

async function ask(method, url, body, signal, read = JSON.parse, headers = {}) {
  const response = await send(method, url, body, signal, headers);
  const text = await response.text();
  const answer = text === '' ? null : parse(text, read);
  if (!response.ok) {
    throw errorOf(response, answer);
  }

  return answer;
}

function parse(text, read) {
  try {
    return read(text);
  } catch {
    return null;
  }
}
