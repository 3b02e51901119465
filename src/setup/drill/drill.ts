// `kornakctl setup drill`.
import { failureJson } from '../../ctl/output/json-failure.ts';
import type { Terminal } from '../../ctl/terminal/terminal.ts';
import { DRILL_ERRORS } from '../../errors/features/drill.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import { readClusterFile } from '../cluster-file/read-cluster-file.ts';
import { withConnections } from '../remote/connections.ts';
import { readHosts } from '../update/update.ts';
import { FAULTS, selectFaults } from './faults.ts';
import { planDrill, planLines } from './plan.ts';
import { type DrillResult, resultDocument, resultLines } from './report.ts';
import { runDrill } from './run.ts';
import { switchoverWarnings } from '../observe/switchover-warnings.ts';
import type { DrillOptions } from './command.ts';
import { confirmPlan } from '../../ctl/confirm-plan.ts';

export async function drill(file: string, options: DrillOptions, terminal: Terminal): Promise<number> {
  const isJson = options.json === true;
  if (isJson) terminal.divert((line) => terminal.talk(line));
  const result = await planAndRun(file, options, terminal).catch((error: unknown) => {
    if (error instanceof KornakError) return error;
    throw error;
  });
  terminal.progress(undefined);
  terminal.divert(undefined);
  if (result instanceof KornakError) {
    if (isJson) terminal.out(JSON.stringify(failureJson(result.problem)));
    throw result;
  }
  for (const line of isJson ? [JSON.stringify(resultDocument(result))] : resultLines(result)) terminal.out(line);
  if (result.problem !== undefined) throw new KornakError(result.problem);
  const primary = result.rows.at(-1)?.primaryAfter;
  if (!isJson && primary !== undefined) terminal.out(`\nThe drill passed. The primary is ${primary}.`);
  return 0;
}

async function planAndRun(file: string, options: DrillOptions, terminal: Terminal): Promise<DrillResult> {
  const faults = selectFaults(options.only);
  const request = { file, faults, allowsLoss: options.allowDataLoss === true, durationMs: options.duration };
  const spec = await readClusterFile(file);
  const cluster = spec.name;
  return withConnections(spec.ssh, false, async (shellFor) => {
    terminal.progress('checking the cluster');
    const context = { spec, shellFor, fixed: (await readHosts({ spec, shellFor })).fixed };
    const plan = await planDrill(request, context);
    const mayMovePrimary = faults.some((fault) => FAULTS[fault].canMovePrimary);
    const warnings = mayMovePrimary ? await switchoverWarnings(plan.survey.primary, context) : [];
    terminal.progress(undefined);
    const lines = [...planLines(plan), ...warnings.map((text) => `Warning: ${text}`)];
    const question = "Type the cluster's name to start";
    const declined = DRILL_ERRORS.declined({ cluster });
    if (!(await confirmPlan({ lines, question, answer: cluster, declined }, options, terminal)))
      return { cluster, operation: undefined, rows: [], alerts: [], problem: undefined };
    return runDrill(plan, context, terminal);
  });
}
