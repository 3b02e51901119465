// The layout of `--help`: commands in groups, and examples.
import { type Command, Help, type HelpConfiguration } from 'commander';
import { EXAMPLES, HELP_GROUPS } from './help-topics.ts';

export const HELP: HelpConfiguration = {
  formatHelp(command, helper) {
    if (command.parent === null) return overview(command, helper);
    const examples = examplesOf(command).map((line) => `  ${line}`);
    const text = Help.prototype.formatHelp.call(helper, command, helper);
    return [text, ...helper.formatItemList('Examples:', examples, helper)].join('\n');
  },
};

/** Includes those of its subcommands. */
export function examplesOf(command: Command): readonly string[] {
  const path = pathOf(command);
  const own = [EXAMPLES[path.slice(1).join(' ')] ?? []].flat();
  return [...own.map((args) => [...path, args].join(' ').trim()), ...command.commands.flatMap(examplesOf)];
}

function pathOf(command: Command | null): readonly string[] {
  return command === null ? [] : [...pathOf(command.parent), command.name()];
}

function overview(program: Command, helper: Help): string {
  const names = helper.visibleCommands(program).map((command) => command.name());
  const commandWidth = Math.max(...names.map(({ length }) => length));
  const section = (title: string, items: readonly (readonly [string, string])[], width: number): readonly string[] =>
    helper.formatItemList(
      `${title}:`,
      items.map(([term, text]) => helper.formatItem(term, width, text, helper)),
      helper,
    );
  const options = helper
    .visibleOptions(program)
    .map((it) => [helper.optionTerm(it), helper.optionDescription(it)] as const);
  return [
    `Usage: ${helper.commandUsage(program)}\n\n${program.description()}\n`,
    ...Object.entries(HELP_GROUPS).flatMap(([title, commands]) =>
      section(title, Object.entries(commands), commandWidth),
    ),
    ...section('Options', options, helper.longestOptionTermLength(program, helper)),
    `Run "${program.name()} COMMAND --help" for a command's options and examples.\n`,
  ].join('\n');
}
