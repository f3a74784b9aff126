// Elements are made here and nowhere else. Text goes in as text: nothing that comes from outside is ever read as markup.

const svgNamespace = 'http://www.w3.org/2000/svg';

/** Makes an HTML element. `props`: `on` for listeners, `text`, `data`, properties that must be set as such, and attributes. */
export function h(tag, props, ...children) {
  return fill(document.createElement(tag), props, children);
}

/** Makes an SVG element. */
export function s(tag, props, ...children) {
  return fill(document.createElementNS(svgNamespace, tag), props, children);
}

/**
 * Escapes the characters that reorder text, with which an error or an ID could read as something else.
 * @param {unknown} text
 */
function withoutOverrides(text) {
  return String(text).replace(/[\u202a-\u202e\u2066-\u2069]/g, each => `\\u${each.charCodeAt(0).toString(16)}`);
}

function fill(element, props, children) {
  for (const [name, value] of Object.entries(props ?? {})) {
    if (value === null || value === undefined || value === false) {
      continue;
    }

    if (name === 'on') {
      for (const [event, listener] of Object.entries(value)) {
        element.addEventListener(event, listener);
      }
    } else if (name === 'text') {
      element.textContent = withoutOverrides(value);
    } else if (name === 'data') {
      Object.assign(element.dataset, value);
    } else if (name === 'value' || name === 'checked' || name === 'disabled') {
      element[name] = value;
    } else {
      element.setAttribute(name, value === true ? '' : value);
    }
  }

  element.append(...children.flat().filter(child => child !== null && child !== undefined && child !== false));
  return element;
}

/** Sets text only where it differs, so that selections and screen readers are left in peace. */
export function setText(element, text) {
  const next = withoutOverrides(text ?? '');
  if (element.textContent !== next) {
    element.textContent = next;
  }
}

export function setClass(element, name) {
  if (element.getAttribute('class') !== name) {
    element.setAttribute('class', name);
  }
}

export function setHidden(element, isHidden) {
  if (element.hidden !== isHidden) {
    element.hidden = isHidden;
  }
}

/**
 * Sets the value of a field that the user may have just entered. The new text is then selected, so that typing replaces it.
 * @param {HTMLInputElement | HTMLSelectElement} field
 * @param {string} value
 */
export function setValue(field, value) {
  if (field.value !== value) {
    field.value = value;
    if (field === document.activeElement && field instanceof HTMLInputElement) {
      field.select();
    }
  }
}

/**
 * Marks a button as applicable or not. Unlike a hidden or disabled button, it keeps its position and the keyboard focus.
 * @param {HTMLElement} button
 * @param {boolean} isApplicable
 * @param {string} [condition] names one of several conditions that must all hold
 */
export function setAvailable(button, isApplicable, condition = 'state') {
  const unmet = button.unmetConditions ??= new Set();
  unmet[isApplicable ? 'delete' : 'add'](condition);
  if ((button.ariaDisabled === 'true') !== (unmet.size > 0)) {
    button.ariaDisabled = String(unmet.size > 0);
  }
}

// An unavailable button ignores clicks, including the one by which Enter submits its form.
addEventListener('click', event => {
  if (event.target.closest?.('button[aria-disabled="true"]')) {
    event.preventDefault();
    event.stopPropagation();
  }
}, { capture: true });

/** Gives a list of elements the children that belong to these items, made once for each key and kept. */
export function keyed(parent, items, keyOf, make, update) {
  const known = parent.keyedChildren ??= new Map();
  const keys = new Set(items.map(keyOf));
  for (const [key, child] of known) {
    if (!keys.has(key)) {
      child.element.remove();
      known.delete(key);
    }
  }

  items.forEach((item, index) => {
    const key = keyOf(item);
    let child = known.get(key);
    if (!child) {
      child = make(item);
      known.set(key, child);
    }

    if (parent.children[index] !== child.element) {
      parent.insertBefore(child.element, parent.children[index] ?? null);
    }

    update(child, item);
  });
}
