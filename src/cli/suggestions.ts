// Answers an unknown command with those that the user may have meant. Commander's own suggestions go by spelling alone, which leads
// from "update" to the major upgrade, and from "init" to "reinit".
import type { Command } from 'commander';
import { oneLine } from '../core/basics/one-line.ts';
import { nearestName } from '../core/settings/nearest-name.ts';
import { declarationOf, nameOf } from './add-command.ts';
import { commandsBelow } from './help.ts';

/** Other words for a task, with its commands. None of them may lose data, unless it has the same name. */
export const OTHER_WORDS: ReadonlyMap<string, readonly string[]> = new Map(
  Object.entries({
    status: ['list', 'doctor'],
    ls: ['list'],
    members: ['list'],
    health: ['doctor', 'check'],
    config: ['show-config', 'edit-config'],
    init: ['setup init'],
    install: ['setup'],
    reboot: ['setup update', 'restart'],
    promote: ['switchover'],
    switch: ['switchover'],
    unpause: ['resume'],
    maintenance: ['pause', 'setup window'],
    // This does not mean "migrate start".
    start: [],
    'backup ls': ['backup list'],
    'backup restore': ['restore'],
    'user add': ['user create'],
    'database add': ['database create'],
    'setup upgrade': ['setup update', 'upgrade'],
    'setup reboot': ['setup update'],
  }),
);

export function isDestructive(command: Command): boolean {
  const declared = declarationOf(command);
  return declared.caution !== undefined || declared.isDestructive === true;
}

export function addSuggestions(program: Command): void {
  const all = commandsBelow(program);
  const refuse = (word: string, group: Command): never => {
    const lines = meantBy(word, group, all).map(
      (command) => `\n    ${program.name()} ${nameOf(command)}: ${command.summary().replace(/\. .*/s, '')}`,
    );
    const suggestion = lines.length === 0 ? '' : `\n  Did you mean:${lines.join('')}`;
    return group.error(`error: unknown command '${oneLine(word)}'${suggestion}`, { code: 'commander.unknownCommand' });
  };
  for (const group of [program, ...all].filter(({ commands }) => commands.length > 0)) {
    group.on('command:*', ([word = '']: readonly string[]) => refuse(word, group));
    // Commander answers "WORD --help" and "help WORD" with the group's help, even if it has no such command.
    group.on('beforeHelp', () => {
      const word = group.args.find((arg) => arg !== 'help');
      if (word?.startsWith('-') === false && meantBy(word, group, all).length > 0) refuse(word, group);
    });
  }
}

/** The commands for another word for the task, or else those that have this name in a group, or else the one that was mistyped. */
function meantBy(typed: string, group: Command, all: readonly Command[]): readonly Command[] {
  const word = typed.toLowerCase().replaceAll('_', '-');
  const topics = OTHER_WORDS.get(`${nameOf(group)} ${word}`.trim());
  if (topics !== undefined) return topics.flatMap((topic) => all.filter((command) => nameOf(command) === topic));
  const siblings = all.filter(({ parent }) => parent === group);
  // A group looks only at its own commands, because "user remove" does not mean "remove", which deletes the cluster's keys.
  const namesakes = group.parent === null ? all.filter((command) => command.name() === word) : [];
  const nearName = nearestName(
    word,
    siblings.map((command) => command.name()),
  );
  const near = siblings.filter((command) => command.name() === nearName);
  if (namesakes.length > 0 && nearName !== word) return namesakes;
  return near.filter((command) => !isDestructive(command) || isSlip(word, command.name()));
}

/** Whether `word` is `name` with one letter left out or doubled, or two swapped. Other edits give other words, as "remote" for "remove". */
function isSlip(word: string, name: string): boolean {
  return Array.from(name, (letter, index) => {
    const before = name.slice(0, index);
    const next = name.charAt(index + 1);
    const after = name.slice(index + 2);
    return [next, letter + next, letter + letter + next, next + letter].map((middle) => before + middle + after);
  }).some((variants) => variants.includes(word));
}
