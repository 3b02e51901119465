// Checks a command line against the commands and options that kornakctl has.
import type { Command } from 'commander';
import { COMMANDS } from '../../src/cli/commands.ts';
import { ctlProgram } from '../../src/cli/program.ts';
import { FakeTerminal } from '../unit/ctl/a-session.ts';

/** Stands for words that are known only at run time. */
export const ANY_WORDS = '…';

const program = ctlProgram({
  terminal: new FakeTerminal(),
  ownVersion: () => '',
  open: () => Promise.reject(new Error('not to be run')),
  done: () => {},
});

/** Optional parts in brackets are checked too. */
function wordsOf(line: string): readonly string[] {
  return line
    .replaceAll(/[[\],]|\.\.\./g, ' ')
    .split(/[\s|]+/)
    .filter((word) => word !== '' && word !== '--help')
    .flatMap((word) =>
      /^-[A-Za-z]{2,}$/.test(word)
        ? word
            .slice(1)
            .split('')
            .map((letter) => `-${letter}`)
        : word,
    );
}

/** The subcommand that runs if none is named. Any word could be a cluster's name there, so only the tests' cluster counts as one. */
function defaultOf(group: Command, word: string): Command | undefined {
  const { subcommands = [] } = COMMANDS.find(({ usage }) => usage === group.name()) ?? {};
  const name = subcommands.find(({ declaration }) => declaration.isDefault === true)?.usage.split(' ')[0];
  return word === 'shop' || word.startsWith('-') ? group.commands.find((each) => each.name() === name) : undefined;
}

/** The words that are no command or option. `line` is what follows `kornakctl`. */
export function unknownIn(line: string): readonly string[] {
  let command: Command = program;
  const unknown: string[] = [];
  const words = [...wordsOf(line)];
  for (let word = words.shift(); word !== undefined && word !== '--'; word = words.shift()) {
    const name = word.replace(/=.*/s, '');
    const option = [...command.options, ...program.options].find(({ long, short }) => long === name || short === name);
    const below: Command | undefined = command.commands.find((each) => each.name() === name);
    const fallback = defaultOf(command, name);
    if (option !== undefined) {
      if (option.required && !word.includes('=')) words.shift();
    } else if (below !== undefined) command = below;
    else if (word === ANY_WORDS && command.commands.length > 0) break;
    else if (fallback !== undefined) {
      command = fallback;
      words.unshift(word);
    } else if (word.startsWith('-') || command.commands.length > 0) unknown.push(word);
  }
  return unknown;
}
