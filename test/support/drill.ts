// Runs `kornakctl setup drill` in the lab.
import type { OperationRecord } from '../../src/core/operations/record.ts';
import type { RunResult } from '../../src/local/process/run.ts';
import type { SetupLab } from './setup-lab.ts';

export const DRILL = 'kornakctl setup drill cluster.yml';

export async function drill(lab: SetupLab, flags: string, input = ''): Promise<RunResult> {
  const show = (text: string): void => {
    if (process.env['KORNAK_TEST_VERBOSE'] !== undefined)
      process.stderr.write(`${new Date().toISOString().slice(11, 19)} ${text}`);
  };
  const result = await lab.operator.try(`${DRILL} ${flags}`, input, show);
  show(result.stdout);
  return result;
}

export async function lastDrill(lab: SetupLab): Promise<OperationRecord | undefined> {
  const records = JSON.parse(await lab.node(1).run('kornakctl operations --json')) as readonly OperationRecord[];
  return records.find(({ kind }) => kind === 'fire drill');
}

/** The drill's firewall tables and processes on all machines. */
export async function leftovers(lab: SetupLab): Promise<string> {
  const script = `nft list tables | grep kornak_drill; pgrep -af '(watch|hold)-drill|bash [-]s|kornak_probe[@]'`;
  const results = await Promise.all(lab.room.machines.map((machine) => machine.try(script)));
  return results.map(({ stdout }) => stdout).join('');
}
