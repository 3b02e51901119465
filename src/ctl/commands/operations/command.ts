import type { Command } from 'commander';
import { oneLine } from '../../../core/basics/one-line.ts';
import { nearestName } from '../../../core/settings/nearest-name.ts';
import { commandGroup, subcommand, type FlagsOf, type InputOf } from '../../command-definition.ts';
import { CLUSTER, FORMAT, JSON_OBJECT, PLAN_OPTIONS } from '../../shared-options.ts';

const list = subcommand('list [cluster]', {
  summary: 'Show the running and the recent operations',
  examples: [''],
  placement: 'reads',
  isDefault: true,
  options: { ...FORMAT, '--json': 'print a JSON array' },
}).run(async (input, session, { command }) =>
  (await import('./operations.ts')).list(input, session, mistypedSubcommand(command.parent ?? command)),
);

const show = subcommand('show [id]', {
  summary: 'Show one operation; the default is the one in progress, or else the latest',
  examples: ['4f9c1e'],
  placement: 'reads',
  options: { ...CLUSTER, ...JSON_OBJECT },
}).run(async ({ id, ...flags }, session) => (await import('./operations.ts')).show(id, flags, session));

const follow = subcommand('follow [id]', {
  summary: 'Show the progress of an operation until it ends, and exit with 1 unless it succeeded',
  examples: [''],
  placement: 'reads',
  options: { ...CLUSTER, '--json': 'print the final record as a JSON object' },
}).run(async ({ id, ...flags }, session) => (await import('./operations.ts')).follow(id, flags, session));

const cancel = subcommand('cancel <id>', {
  summary: 'Stop an operation, and wait until it has stopped',
  examples: ['4f9c1e'],
  placement: 'changes',
  options: {
    ...CLUSTER,
    '--abandon': 'let other operations run although this one has stopped halfway; nothing is undone',
    ...PLAN_OPTIONS,
  },
}).run(async ({ id, ...flags }, session) => (await import('./operations.ts')).cancel(id, flags, session));

const resume = subcommand('resume [id] [arguments...]', {
  summary: 'Continue a long operation that was interrupted',
  description: 'Continue an operation that stopped halfway; the default is the latest one',
  examples: ['', '4f9c1e -- cluster.yml'],
  similar: ['resume', 'setup window'],
  placement: 'changes',
  arguments: { arguments: { help: "after --: passed on to the operation's own command" } },
  options: { ...PLAN_OPTIONS, ...CLUSTER },
}).run(async ({ id, arguments: extra, ...flags }, session, { program }) => {
  // Commander drops the "--", so a file or an option after it arrives as the id.
  const words = id !== undefined && /^-|[./]/.test(id) ? { id: undefined, extra: [id, ...extra] } : { id, extra };
  return (await import('./run-step.ts')).runStep({ ...flags, ...words, step: 'resume' }, program, session);
});

const undo = subcommand('undo <id> [arguments...]', {
  summary: 'Undo a restore or a major upgrade, or an unfinished rotation, migration or cluster switchover',
  caution: {
    loss: 'Undoing a completed restore or major upgrade discards every commit since then.',
    wayBack: 'The replaced data is moved aside. Take a backup first if you may need those commits.',
  },
  examples: ['4f9c1e'],
  placement: 'changes',
  arguments: { arguments: { help: "after --: passed on to the operation's own command" } },
  options: { ...PLAN_OPTIONS, ...CLUSTER },
}).run(async ({ arguments: extra, ...input }, session, { program }) =>
  (await import('./run-step.ts')).runStep({ ...input, extra, step: 'undo' }, program, session),
);

export const operationsCommand = commandGroup('operations', {
  group: 'Everyday commands',
  summary: 'Follow, cancel, resume or undo a long operation',
  page: 'docs/operate/operations.md',
  subcommands: [list, show, follow, cancel, resume, undo],
  // `list` takes one argument, so a word that has a second one after it is no cluster's name.
  configure: (operations) =>
    operations.hook('preSubcommand', ({ args: [word = '', next] }) => {
      const meant = mistypedSubcommand(operations);
      if (meant !== undefined && next?.startsWith('-') === false)
        operations.error(`error: unknown command '${oneLine(word)}'; did you mean "kornakctl operations ${meant}"?`);
    }),
});

export type OperationFlags = Partial<InputOf<typeof list> & Omit<FlagsOf<typeof cancel>, 'cluster'>>;

/** The subcommand that the first argument resembles. Commander passes such a word to `list`, as the name of a cluster. */
function mistypedSubcommand({ args: [word = ''], commands }: Command): string | undefined {
  const names = commands.map((command) => command.name());
  return names.includes(word) ? undefined : nearestName(word, names);
}
