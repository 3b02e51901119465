// The phases of a crash, from the merged logs of all machines.
import { type LogLine, phasesIn, type Trace } from '../trace.ts';

/** What a server logs for each client that tries too early. */
const REFUSALS =
  /the database system is (starting up|in recovery mode|not yet accepting)|Consistent recovery state has not/;
/** etcd's start and its peer connections, and the sessions of the probe. */
const CHATTER = / \| (pkg\/flags|etcdmain|embed|rafthttp):|kornak_probe/;

export function crashPhases(lines: readonly LogLine[]): Trace {
  const phases = phasesIn(lines);
  const writable = lines.find(({ text }) => text.includes('database system is ready to accept connections'));
  const before = lines.filter(({ node, ms }) => node === writable?.node && ms <= writable.ms);
  return {
    Noticed: lines.find(({ text }) =>
      /event=(postgres\.crashed|leader\.(suspected|released))|Postgresql is not running|terminated by signal 9/.test(
        text,
      ),
    )?.ms,
    'Lock taken': phases['Lock taken'],
    'Redo starts': before.find(({ text }) => text.includes('redo starts at'))?.ms,
    'Redo done': before.findLast(({ text }) => text.includes('redo done at'))?.ms,
    Writable: writable?.ms,
    Routed: phases['Routed'],
    'Standby set': phases['Standby set'],
  };
}

export function traceText(lines: readonly LogLine[]): string {
  const kept = lines.filter(({ text }) => !REFUSALS.test(text) && !CHATTER.test(text));
  return kept.map(({ ms, node, text }) => `${ms.toFixed(0).padStart(6)} ${node} ${text}\n`).join('');
}
