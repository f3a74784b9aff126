// What can be done to nodes, each with its question where it breaks something, and its report.

import { path, post } from '../core/api.js';
import { commandButton, curl } from '../core/commands.js';
import { confirm, perform } from '../core/dialog.js';
import { clusterStarted, clusterStopped, nodeChanged } from '../core/results.js';
import { powerShell, sh } from '../core/shell.js';

/** What each does, its cmdlet, whether the console has a verb of its name, and what takes it back. */
const nodeActions = {
  start: { label: 'Start', cmdlet: 'Start-WiberNode', isVerb: true },
  resume: { label: 'Resume', cmdlet: 'Resume-WiberNode' },
  heal: { label: 'Heal', cmdlet: 'Connect-WiberNode', isVerb: true },
  lead: { label: 'Make leader', cmdlet: 'Move-WiberLeader' },
  slow: { label: 'Slow' },
  suspend: {
    label: 'Suspend',
    cmdlet: 'Suspend-WiberNode',
    back: 'resume',
    ask: id => [`Suspend ${id}?`, 'The process is frozen (SIGSTOP) until you resume it.'],
  },
  cut: {
    label: 'Isolate',
    cmdlet: 'Disconnect-WiberNode',
    isVerb: true,
    back: 'heal',
    ask: id => [`Isolate ${id}?`, 'The node cannot communicate with its peers until you heal it. Clients can still connect to it.'],
  },
  restart: {
    label: 'Restart',
    cmdlet: 'Restart-WiberNode',
    isVerb: true,
    ask: id => [`Restart ${id}?`, 'The node stops gracefully and starts again.'],
  },
  stop: {
    label: 'Stop',
    cmdlet: 'Stop-WiberNode',
    isVerb: true,
    back: 'start',
    ask: id => [`Stop ${id}?`, 'The node stops gracefully. A leader transfers leadership first.'],
  },
  kill: {
    label: 'Kill',
    cmdlet: 'Stop-WiberNode -Force',
    isVerb: true,
    back: 'start',
    ask: id => [`Kill ${id}?`, 'The process ends immediately, as in a crash (SIGKILL). Its data stays on disk.'],
  },
};

/** The actions that make sense for a node as it is, by name. */
export function actionsFor(node, role) {
  if (!node.configured) {
    return [];
  }

  if (role === 'down') {
    return ['start'];
  }

  if (role === 'suspended') {
    return ['resume', 'restart', 'kill'];
  }

  const isCut = (node.status?.isolatedFrom ?? []).length > 0;
  const links = isCut ? ['heal'] : node.status?.slowdown || node.status?.clockSkewMs ? ['heal', 'cut'] : ['cut'];
  return [role === 'leader' ? null : 'lead', ...links, 'slow', 'suspend', 'restart', 'stop', 'kill'].filter(Boolean);
}

export function actionLabel(name) {
  return nodeActions[name].label;
}

/**
 * An action as commands, with what takes it back.
 * @param {string} id of the node
 * @param {string} name
 * @returns {Record<string, import('../core/commands.js').Commands>}
 */
function nodeCommands(id, name) {
  const { label, cmdlet, isVerb, back } = nodeActions[name];
  return {
    [`${label} ${id}`]: {
      curl: curl('POST', path`/cluster/node/${id}/${name}`),
      console: isVerb ? `wiber ${name} ${sh(id)}` : undefined,
      powerShell: `${cmdlet} ${powerShell(id)}`,
    },
    ...back ? nodeCommands(id, back) : {},
  };
}

/** Asks where it must, does it, and says what came of it. */
export async function act(button, id, name, effect) {
  const { label, ask } = nodeActions[name];
  if (ask) {
    const [title, text] = ask(id);
    if (!await confirm({ title, text, content: [effect], action: label, tools: [commandButton(() => nodeCommands(id, name))] })) {
      return;
    }
  }

  await perform(button, () => post(path`/cluster/node/${id}/${name}`), nodeChanged);
}

/** Starts every node that does not run. */
export function startCluster(button) {
  return perform(button, () => post('/cluster/start'), clusterStarted);
}

/** Stops all nodes, after asking. */
export async function stopCluster(button) {
  const isSure = await confirm({
    title: 'Stop the cluster?',
    text: 'All nodes stop gracefully, the leader last. Messages stay on disk, but clients cannot publish or read until you start the cluster again.',
    action: 'Stop all nodes',
    tools: [commandButton(() => ({ 'Stop the cluster': { curl: curl('POST', '/cluster/stop'), console: 'wiber down', powerShell: 'Stop-WiberCluster' } }))],
  });
  if (isSure) {
    await perform(button, () => post('/cluster/stop'), clusterStopped);
  }
}
