// Runs release-reserve on each node over SSH. An agent that has started without etcd has no REST API yet, as after a reboot with full disks.
import type { Terminal } from '../../ctl/terminal/terminal.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import { formatProblem } from '../../errors/problem.ts';
import { AFTER_RELEASE, confirmRelease } from '../../features/disk/cli/release.ts';
import { hostsWith } from '../../setup/cluster-file/cluster-spec.ts';
import { readClusterFile } from '../../setup/cluster-file/read-cluster-file.ts';
import { hasOption } from './invocation.ts';
import type { Request } from './job.ts';
import { runOnNode } from './run-on-node.ts';

/** A node that fails does not stop the others, but an interruption does. */
export async function releaseOnNodes(request: Request, terminal: Terminal): Promise<number> {
  const { hosts } = await readClusterFile(request.file);
  const flags = { force: hasOption(request, '--force'), dryRun: hasOption(request, '--dry-run') };
  await confirmRelease(flags, terminal);
  const options = [...request.options, { flag: '--local' }, { flag: '--force' }];
  const codes: number[] = [];
  for (const { name } of hostsWith('database', hosts)) {
    const globals = { ...request.globals, on: name };
    const code = await runOnNode({ ...request, options, globals }, terminal).catch((error: unknown) => {
      if (!(error instanceof KornakError)) throw error;
      terminal.talk(formatProblem(error.problem));
      return 1;
    });
    if (code > 128) return code;
    codes.push(code);
  }
  if (!flags.dryRun && codes.includes(0)) terminal.talk(AFTER_RELEASE);
  return Math.max(...codes);
}
