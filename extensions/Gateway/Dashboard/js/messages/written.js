// Messages as they were written. JSON.parse would change what payloads hold: 1.10 to 1.1, and 12345678901234567890 to another number.

/**
 * The response to a read, with each message as the line of JSON that the node wrote.
 * @param {string} text
 */
export function parseLines(text) {
  const messages = membersOf(text).find(member => member.name === '"messages"')?.value ?? '[]';
  return { ...JSON.parse(text), messages: membersOf(messages).map(member => member.value) };
}

/**
 * What stands in an object or array, each value as it was written.
 * @param {string} json
 * @returns {{ name: string | null, value: string }[]} names with their quotes; null in an array
 */
export function membersOf(json) {
  const members = [];
  let depth = 0;
  let begin = 0;
  let name = null;
  const add = end => {
    const value = json.slice(begin, end).trim();
    if (value !== '') {
      members.push({ name, value });
    }

    name = null;
  };
  for (const { mark, start, end } of marks(json)) {
    if (mark === '{' || mark === '[') {
      depth++;
      begin = depth === 1 ? end : begin;
    } else if (mark === '}' || mark === ']') {
      depth--;
      if (depth === 0) {
        add(start);
      }
    } else if (depth === 1 && mark === ',') {
      add(start);
      begin = end;
    } else if (depth === 1 && mark === ':') {
      name = json.slice(begin, start).trim();
      begin = end;
    }
  }

  return members;
}

/** Whether a text is an object or array of JSON: programs of Kafka, and shells, send them and do not say so. */
export function looksLikeJson(text) {
  if (!/^\s*[{[]/.test(text)) {
    return false;
  }

  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** The texts and signs of JSON; numbers, true, false and null stand between them. */
function* marks(json) {
  const signs = /["{}[\],:]/g;
  for (let sign = signs.exec(json); sign; sign = signs.exec(json)) {
    const start = sign.index;
    const end = sign[0] === '"' ? endOfText(json, start) : start + 1;
    signs.lastIndex = end;
    yield { mark: sign[0], start, end };
  }
}

function endOfText(json, start) {
  let end = start;
  let escapes;
  do {
    end = json.indexOf('"', end + 1);
    if (end < 0) {
      return json.length;
    }

    escapes = 0;
    while (json[end - 1 - escapes] === '\\') {
      escapes++;
    }
  } while (escapes % 2 === 1);
  return end + 1;
}
