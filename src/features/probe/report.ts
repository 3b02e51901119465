// The result of a run, as `kornakctl probe`, setup and restore print it.
import { oneLine } from '../../core/basics/one-line.ts';
import { failuresOf, failureText, type ProbeRun } from './status.ts';

export function runLines(run: ProbeRun): readonly string[] {
  const { repairs, endpoints, commit } = run;
  const repaired = repairs.length === 0 ? [] : [oneLine(`Repaired: ${repairs.join('; ')}.`)];
  if (endpoints.length === 0) return repaired;
  const working = endpoints.filter(({ state }) => state === 'ok').length;
  const committed = commit?.failure === undefined ? `a commit took ${commit?.latency_ms} ms` : 'a commit failed';
  return [
    ...repaired,
    `Client probe: ${working} of ${endpoints.length} endpoints work, and ${commit === undefined ? 'no commit was tried' : committed}.`,
    ...failuresOf(run).flatMap((each) => [
      `error ${each.failure.code}: ${oneLine(failureText(each))}`,
      `  hint: ${oneLine(each.failure.hint)}`,
    ]),
  ];
}
