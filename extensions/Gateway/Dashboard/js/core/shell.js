// Words as shells take them, so that a command can be pasted as it is.

/** Characters that no shell reads anything into, as long as they do not begin with a dash. */
const plain = /^[\w./:@%+][\w./:@%+-]*$/;

/** What a terminal would do something with when it is pasted; line breaks stay within quotes. */
const control = /([\0-\x09\x0b-\x1f\x7f-\x9f])/;

/** What means something within $'…'. */
const special = '\'\\!';

/**
 * A word for sh, bash and zsh.
 * @param {string} word
 */
export function sh(word) {
  if (plain.test(word)) {
    return word;
  }

  return control.test(word)
    ? `$'${[...word].map(each => control.test(each) || special.includes(each) ? escaped(each) : each).join('')}'`
    : `'${word.replaceAll('\'', '\'\\\'\'')}'`;
}

/**
 * An argument for PowerShell.
 * @param {string} word
 */
export function powerShell(word) {
  return /^[A-Za-z][\w.-]*$/.test(word) ? word : powerShellText(word);
}

/**
 * A text within an expression of PowerShell, which takes typographic quotes for quotes.
 * @param {string} text
 */
export function powerShellText(text) {
  const quoted = piece => `'${piece.replace(/['\u2018-\u201b]/g, '$&$&')}'`;
  const pieces = text.split(control);
  return pieces.length === 1 ? quoted(text)
    : `(${pieces.map((piece, i) => i % 2 === 1 ? `[char]${piece.charCodeAt(0)}` : quoted(piece)).join(' + ')})`;
}

/** As bytes in UTF-8, which sh knows everywhere. */
function escaped(character) {
  return Array.from(new TextEncoder().encode(character), byte => `\\x${byte.toString(16).padStart(2, '0')}`).join('');
}
