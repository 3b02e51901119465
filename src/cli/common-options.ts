// The options that work the same way on every command to which they apply, so that no command has to declare them.
import { type Command, InvalidArgumentError, Option } from 'commander';
import type { Declaration, ProgramParts } from '../ctl/command-definition.ts';

/** Options that stand for the arguments with these names. */
const FOR_ARGUMENTS = [
  { flags: '--cluster <name>', names: ['cluster', 'clusters'], help: 'instead of the cluster argument' },
  { flags: '-m, --member <name>', names: ['member', 'members'], help: 'instead of a member argument' },
];

export function addCommonOptions(program: Command, command: Command, declared: Declaration, parts: ProgramParts): void {
  command.addOption(new Option('--group <number>').hideHelp().argParser(refuseGroup));
  addArgumentOptions(command);
  if (declared.hasForeignOutput === true) return;
  addOutputOptions(command, () => {
    program.setOptionValue('strictExit', true);
    parts.onReport?.();
  });
}

function optionOf(command: Command, flag: string): Option | undefined {
  return command.options.find(({ long, short }) => long === flag || short === flag);
}

function refuseGroup(): never {
  throw new InvalidArgumentError('Kornak does not support Citus clusters.');
}

/** Adds an option that the command's action does not see among its flags. */
function addAlias(command: Command, option: Option, onValue: (value: string) => void): void {
  command.addOption(option).on(`option:${option.name()}`, (value: string) => {
    Reflect.deleteProperty(command.opts(), option.attributeName());
    onValue(value);
  });
}

/** A command without a JSON document of its own prints a report of its outcome. */
function addOutputOptions(command: Command, report: () => void): void {
  const hasDocument = optionOf(command, '--json') !== undefined;
  if (!hasDocument) command.option('--json', 'print the outcome as a JSON object').on('option:json', report);
  if (optionOf(command, '--format')) return;
  // Beside --force, -f would be taken for that.
  const short = optionOf(command, '-f') || optionOf(command, '--force') ? '' : '-f, ';
  addAlias(command, new Option(`${short}--format <format>`, 'output format').choices(['pretty', 'json']), (format) => {
    if (format !== 'json') return;
    command.setOptionValueWithSource('json', true, 'cli');
    if (!hasDocument) report();
  });
}

function addArgumentOptions(command: Command): void {
  const declared = command.registeredArguments;
  const required = declared.filter((argument) => argument.required).map((argument) => argument.name());
  const named = new Map<string, readonly string[]>();
  for (const { flags, names, help } of FOR_ARGUMENTS) {
    const option = new Option(flags, help);
    const name = names.find((it) => declared.some((each) => each.name() === it));
    if (name === undefined || optionOf(command, `--${option.name()}`)) continue;
    addAlias(command, option, (value) => {
      named.set(name, [...(named.get(name) ?? []), value]);
      // Commander checks them by position, before the hook below runs.
      for (const argument of declared) argument.argOptional();
    });
  }
  command.hook('preAction', () => {
    if (named.size > 0) command.processedArgs = argumentsWith(command, named, required);
  });
}

/** The words on the command line fill the arguments that no option has named. */
function argumentsWith(
  command: Command,
  named: ReadonlyMap<string, readonly string[]>,
  required: readonly string[],
): unknown[] {
  const words = [...command.args];
  const values = command.registeredArguments.map((argument) => {
    const name = argument.name();
    const given = named.get(name);
    const all = argument.variadic ? [...(given ?? []), ...words.splice(0)] : (given ?? words.splice(0, 1));
    if (all.length === 0 && required.includes(name)) command.error(`error: missing required argument '${name}'`);
    if (all.length > 1 && !argument.variadic) command.error(`error: this command takes only one ${name}`);
    return argument.variadic ? all : all[0];
  });
  if (words.length > 0)
    command.error(`error: the ${[...named.keys()].join(' or ')} is given both as an option and as an argument`);
  return values;
}
