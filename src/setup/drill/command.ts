import type { Command } from 'commander';
import { type ProgramParts, withSession } from '../../ctl/command-definition.ts';
import { addPlanOptions } from '../../ctl/plan-options.ts';
import { durationOption } from '../../ctl/shared-options.ts';
import type { DrillOptions } from './drill.ts';

/** The default outlasts the delay of the alerts. */
const DURATION = { usual: '25s', minMs: 5_000, maxMs: 300_000 };

export function addDrill(setup: Command, program: Command, parts: ProgramParts): void {
  addPlanOptions(setup.command('drill <file>'))
    .description('Rehearse failures on the running cluster, and measure what a client sees')
    .option('--only <faults>', 'a list from switchover,postgres,agent,standby-network,primary-network')
    .addOption(durationOption('--duration <time>', 'how long a machine stays cut off, from 5s to 5min', DURATION.usual))
    .option('--allow-data-loss', 'with asynchronous replication, also cause the faults that can lose commits')
    .option('--json', 'print a JSON object')
    .action(async (file: string, flags: DrillOptions) => {
      if (flags.duration < DURATION.minMs || flags.duration > DURATION.maxMs)
        setup.error('error: --duration must be from 5s to 5min', { exitCode: 2 });
      parts.done(await (await import('./drill.ts')).drill(file, flags, parts.terminal));
    });
  // The drill of release 0.4 runs these two on a node.
  setup.command('watch-drill', { hidden: true }).action(
    withSession(program, parts, async (session) => {
      await (await import('./watcher.ts')).serveWatcher(session, { input: process.stdin, output: process.stdout });
      return 0;
    }),
  );
  setup.command('hold-drill <caller> <detail>', { hidden: true }).action(
    withSession(program, parts, async (session, requestedBy: string, detail: string) => {
      const [{ holdRecord }, { namedCluster }, { recordRequest }] = await Promise.all([
        import('../../client/record/remote-owner.ts'),
        import('../../client/read-cluster.ts'),
        import('../apply/recorded.ts'),
      ]);
      await holdRecord(
        session.dcs.operations(namedCluster(undefined, session)),
        recordRequest({ kind: 'fire drill', detail, requestedBy }),
        { input: process.stdin, output: process.stdout },
      );
      return 0;
    }),
  );
}
