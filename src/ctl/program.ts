// The command line: what commands there are, what they take, and nothing of what they do. Each command is loaded only when it
// runs, because libraries that the others need cost more time than most commands do.
import tab from '@bomb.sh/tab/commander';
import { Command, Option } from 'commander';
import type { PauseAction } from './commands/pause.ts';
import type { Action } from './commands/manual-failover.ts';
import { addCommonOptions } from './common-options.ts';
import { addEditConfig, addShowConfig } from './config-program.ts';
import type { Format } from './output/format.ts';
import { addReading, formatOption } from './reading-program.ts';
import { addStandbyCluster } from './standby-program.ts';
import { collected, on, type ProgramParts } from './program-parts.ts';
import { addReloadAndFlush, addRestart } from './work-program.ts';

export function ctlProgram(parts: ProgramParts, name = 'kornakctl'): Command {
  const program = new Command(name)
    .description('Shows and changes PostgreSQL clusters that Kornak or Patroni keep available.')
    .option('-c, --config-file <file>', 'configuration file; that of a member will do')
    .addOption(new Option('-d, --dcs-url <url>', 'where etcd is: etcd3://HOST:PORT/NAMESPACE').env('DCS_URL'))
    .addOption(new Option('--dcs <url>').hideHelp())
    .option('-k, --insecure', 'take any certificate of the REST API')
    .option('--strict-exit', 'exit code 1 also where the REST API refused, not only where nothing could be asked')
    .exitOverride()
    .configureOutput({
      writeOut: (text) => {
        parts.terminal.out(text.trimEnd());
      },
      writeErr: (text) => {
        parts.terminal.talk(text.trimEnd());
      },
    });
  addReading(program, parts);
  addShowConfig(program, parts);
  addEditConfig(program, parts);
  addManualFailover(program, parts, 'switchover');
  addManualFailover(program, parts, 'failover');
  addReinit(program, parts);
  addDivergence(program, parts);
  addRecover(program, parts);
  addRestart(program, parts);
  addReloadAndFlush(program, parts);
  addPause(program, parts, 'pause');
  addPause(program, parts, 'resume');
  addStandbyCluster(program, parts);
  addRemove(program, parts);
  addOwn(program, parts);
  addCommonOptions(program, parts);
  tab(program, { completionCommandName: 'completion' });
  return program;
}

interface FailoverFlags {
  readonly leader?: string;
  readonly candidate?: string;
  readonly scheduled?: string;
  readonly force?: boolean;
}

function addManualFailover(program: Command, parts: ProgramParts, action: Action): void {
  const command = program
    .command(`${action} [cluster]`)
    .description(
      action === 'switchover'
        ? 'Hand leadership to another member'
        : 'Make a member the leader, also where nobody leads',
    )
    .option('--candidate <member>', 'who is to lead')
    .option('--force', 'ask nothing');
  if (action === 'switchover') {
    command
      .option('--leader <member>', 'who leads now')
      .addOption(new Option('--primary <member>').hideHelp())
      .option('--scheduled <time>', 'when, as ISO 8601 or now');
  }
  command.action(
    on(
      program,
      parts,
      async (session, cluster: string | undefined, flags: FailoverFlags & { readonly primary?: string }) => {
        const { manualFailover } = await import('./commands/manual-failover.ts');
        const { candidate, scheduled } = flags;
        const leader = flags.leader ?? flags.primary;
        return manualFailover(
          action,
          { cluster, leader, candidate, scheduled, isForced: flags.force === true },
          session,
        );
      },
    ),
  );
}

interface ReinitFlags {
  readonly force?: boolean;
  readonly fromLeader?: boolean;
  readonly wait?: boolean;
}

function addReinit(program: Command, parts: ProgramParts): void {
  program
    .command('reinit <cluster> [members...]')
    .description('Have replicas cloned anew; their data are moved aside')
    .option('--force', 'ask nothing, and cancel what is under way there')
    .option('--from-leader', 'copy from the leader, whoever else offers itself')
    .option('--wait', 'until the copies are there')
    .action(
      on(program, parts, async (session, cluster: string, members: string[], flags: ReinitFlags) => {
        const { reinit } = await import('./commands/reinit.ts');
        const [isForced, fromLeader, waits] = [flags.force, flags.fromLeader, flags.wait].map((flag) => flag === true);
        return reinit(
          { cluster, members, isForced: isForced === true, fromLeader: fromLeader === true, waits: waits === true },
          session,
        );
      }),
    );
}

interface DivergenceFlags {
  readonly json?: boolean;
  readonly force?: boolean;
}

const DIVERGENCE = [
  ['list', 'List what members have given up when they were rewound or cloned anew'],
  ['show', 'Show one of those records'],
  ['discard', 'Delete what is kept of one; what was held may then be given up'],
] as const;

function addDivergence(program: Command, parts: ProgramParts): void {
  const group = program.command('divergence').description('WAL and data that members gave up');
  for (const [action, description] of DIVERGENCE) {
    const command = group.command(`${action} [cluster] [member] [id]`).description(description);
    if (action === 'discard') command.option('--force', 'ask nothing');
    else command.option('--json', 'as one JSON object');
    command.action(async (...given: [string | undefined, string | undefined, string | undefined, DivergenceFlags]) => {
      const [cluster, member, id, flags] = given;
      const [isJson, isForced] = [flags.json === true, flags.force === true];
      await on(program, parts, async (session) => {
        const { divergence } = await import('./commands/divergence.ts');
        return divergence(action, { cluster, member, id, isJson, isForced }, session);
      })();
    });
  }
}

interface ExplainFlags {
  readonly format: string;
  readonly json?: boolean;
  readonly candidates?: boolean;
}

interface RecoverFlags {
  readonly plan?: boolean;
  readonly json?: boolean;
  readonly url: readonly string[];
}

function addRecover(program: Command, parts: ProgramParts): void {
  program
    .command('recover [cluster]')
    .description('Tell who can lead when nobody does, why nothing happens by itself, and what to run')
    .option('--plan', 'only plan; nothing is changed')
    .option('--url <url>', 'REST address of a member whose key is gone; may be repeated', collected, [])
    .option('--json', 'as one JSON object')
    .action(
      on(program, parts, async (session, cluster: string | undefined, flags: RecoverFlags) => {
        const { recover } = await import('./commands/recover.ts');
        const [isPlan, isJson] = [flags.plan === true, flags.json === true];
        return recover({ cluster, isPlan, isJson, urls: flags.url }, session);
      }),
    );
}

function addPause(program: Command, parts: ProgramParts, action: PauseAction): void {
  program
    .command(`${action} [cluster]`)
    .description(
      action === 'pause' ? 'Let nothing happen by itself: maintenance mode' : 'End the maintenance mode of a cluster',
    )
    .option('--wait', 'return once every member has seen it')
    .action(
      on(program, parts, async (session, cluster: string | undefined, { wait }: { readonly wait?: boolean }) => {
        const { pause } = await import('./commands/pause.ts');
        return pause(action, { cluster, isPatient: wait === true }, session);
      }),
    );
}

function addRemove(program: Command, parts: ProgramParts): void {
  program
    .command('remove <cluster>')
    .description('Delete all keys of a cluster from the store; always asks')
    .addOption(formatOption())
    .action(
      on(program, parts, async (session, cluster: string, { format }: { readonly format: Format }) => {
        const { remove } = await import('./commands/remove.ts');
        return remove(cluster, format, session);
      }),
    );
}

function addOwn(program: Command, parts: ProgramParts): void {
  program
    .command('bootstrap <cluster>')
    .description('Initialise a cluster, on the member whose file is given by -c or on --member')
    .option('--member <name>', 'the member to do it on; it must be running')
    .action(
      on(program, parts, async (session, cluster: string, { member }: { readonly member?: string }) => {
        const { bootstrap } = await import('./commands/bootstrap.ts');
        return bootstrap({ cluster, member }, session);
      }),
    );
  program
    .command('explain [topic] [cluster]')
    .description('Tell why the last role change happened; topic last-failover: the time of each of its links')
    .addOption(new Option('-f, --format <format>', 'how to print').choices(['pretty', 'json']).default('pretty'))
    .option('--candidates', 'tell instead who would lead, in which order, and why (not)')
    .option('--json', 'as one JSON object: --format json')
    .action(
      on(
        program,
        parts,
        async (session, topic: string | undefined, cluster: string | undefined, flags: ExplainFlags) => {
          const isJson = flags.json === true || flags.format === 'json';
          if (flags.candidates === true) {
            const { explainCandidates } = await import('./commands/explain-candidates.ts');
            return explainCandidates({ cluster: cluster ?? topic, isJson }, session);
          }
          const { explain } = await import('./commands/explain.ts');
          const isChain = topic === 'last-failover';
          return explain({ cluster: isChain ? cluster : (cluster ?? topic), isJson, isChain }, session);
        },
      ),
    );
}
