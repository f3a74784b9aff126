// What the page does as commands: with curl, on the console and in PowerShell.

import { urlOf } from './api.js';
import { h } from './dom.js';
import { openDialog, toast } from './dialog.js';
import { sh } from './shell.js';

/** @typedef {{ curl: string, console?: string, powerShell?: string }} Commands the console and the module have none for some */

const shells = [['curl', 'curl'], ['console', 'CLI'], ['powerShell', 'PowerShell']];

/**
 * A button that shows commands, each to be copied.
 * @param {() => Record<string, Commands> | Promise<Record<string, Commands>>} commands by what they do; asked for when it is pressed
 */
export function commandButton(commands) {
  return h('button', { type: 'button', class: 'plain', text: 'As command', on: {
    click: async () => {
      try {
        showCommands(await commands());
      } catch (error) {
        toast(error.message, 'failed');
      }
    },
  } });
}

function showCommands(actions) {
  const dialog = openDialog('As command', Object.entries(actions).map(([title, commands]) => h('section', { class: 'commands' },
    h('h3', { text: title }),
    ...shells.filter(([name]) => commands[name]).map(([name, label]) => h('div', { class: 'command' },
      h('span', { class: 'muted', text: label }),
      h('pre', { tabindex: '0', role: 'region', 'aria-label': `${title}: ${label}`, text: commands[name] }),
      h('button', { type: 'button', class: 'plain', text: 'Copy', 'aria-label': `Copy ${title}: ${label}`, on: {
        click: () => copyText(commands[name]),
      } }))))), [h('button', { type: 'button', class: 'plain', text: 'Close', on: { click: () => dialog.close() } })]);
  dialog.classList.add('wide-dialog');
}

/** @param {string} text */
export function copyText(text) {
  navigator.clipboard.writeText(text).then(() => toast('copied'), () => toast('the browser denied access to the clipboard', 'failed'));
}

/**
 * A request to this gateway.
 * @param {string} method
 * @param {string} path with its query
 * @param {string | object} [body] a string is JSON already
 */
export function curl(method, path, body) {
  const url = sh(urlOf(path));
  const verb = method === (body === undefined ? 'GET' : 'POST') ? '' : `-X ${method} `;
  return body !== undefined ? `curl ${verb}-H 'Content-Type: application/json' ${url} -d ${sh(typeof body === 'string' ? body : JSON.stringify(body))}`
    : method === 'GET' ? `curl ${url}`
    : `curl ${verb}-H 'Wiber-Request: 1' ${url}`;
}

/**
 * A command with the options that are given, their values quoted.
 * @param {string} command
 * @param {(value: any) => string} quote
 * @param {[string, any][]} pairs an option with null or an empty text is left out
 */
export function withOptions(command, quote, pairs) {
  return [command, ...pairs.filter(([, value]) => value !== undefined && value !== null && value !== '' && value !== false)
    .map(([name, value]) => `${name} ${quote(value)}`)].join(' ');
}
