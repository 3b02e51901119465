import { type Command, InvalidArgumentError, Option } from 'commander';
import { type ProgramParts, withSession } from '../../ctl/command-definition.ts';
import { addPlanOptions } from '../../ctl/plan-options.ts';
import type { DrillOptions } from './drill.ts';

/** The default outlasts the delay of the alerts. */
const DURATION_S = { min: 5, usual: 25, max: 300 };
/** Enough for a short backup to finish, and less than the drill waits for the record's holder. */
const QUEUE_MS = 45_000;

function durationMs(text: string): number {
  const seconds = Number(text.replace(/s$/, ''));
  if (seconds >= DURATION_S.min && seconds <= DURATION_S.max) return seconds * 1000;
  throw new InvalidArgumentError(`It must be from ${DURATION_S.min} to ${DURATION_S.max} seconds.`);
}

export function addDrill(setup: Command, program: Command, parts: ProgramParts): void {
  addPlanOptions(setup.command('drill <file>'))
    .description('Rehearse failures on the running cluster, and measure what a client sees')
    .option('--only <faults>', 'a list from switchover,postgres,agent,standby-network,primary-network')
    .addOption(
      new Option('--duration <seconds>', 'how long a machine stays cut off')
        .argParser(durationMs)
        .default(DURATION_S.usual * 1000, String(DURATION_S.usual)),
    )
    .option('--allow-data-loss', 'with asynchronous replication, also cause the faults that can lose commits')
    .option('--json', 'print a JSON object')
    .action(async (file: string, flags: DrillOptions) => {
      parts.done(await (await import('./drill.ts')).drill(file, flags, parts.terminal));
    });
  // The drill runs these two on a node.
  setup.command('watch-drill', { hidden: true }).action(
    withSession(program, parts, async (session) => {
      await (await import('./watcher.ts')).serveWatcher(session, { input: process.stdin, output: process.stdout });
      return 0;
    }),
  );
  setup.command('hold-drill <caller> <detail>', { hidden: true }).action(
    withSession(program, parts, async (session, requestedBy: string, detail: string) => {
      const [{ holdRecord }, { namedCluster }] = await Promise.all([
        import('../../client/record/remote-owner.ts'),
        import('../../client/read-cluster.ts'),
      ]);
      await holdRecord(
        session.dcs.operations(namedCluster(undefined, session)),
        { kind: 'fire drill', detail, requestedBy, waitMs: QUEUE_MS, waitsFor: ({ kind }) => kind !== 'fire drill' },
        { input: process.stdin, output: process.stdout },
      );
      return 0;
    }),
  );
}
