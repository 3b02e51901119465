// The committed record of each job's last pass. It carries the turns and the durations to other clones.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isInHistory, LAST_PASSES, perCommit } from './checkout.mjs';
import { readLedger } from './ledger.mjs';
import { root } from './step.mjs';

const HEADER = '# Version 1, written by "npm run test:long": job, start of its last pass, commit, seconds.';
const LINE = /^(\S+) (\d{4}-\d\d-\d\dT[\d:.]+Z) ([\da-f]+) (\d+)$/;
const file = join(root, LAST_PASSES);

const readText = () => (existsSync(file) ? readFileSync(file, 'utf8') : `${HEADER}\n`);

export const byStart = (a, b) => Date.parse(a.started) - Date.parse(b.started);

/** Returns entries like the ledger's, oldest first. After a merge, a job can have several. */
export function readLastPasses() {
  const [header, ...lines] = readText().trim().split('\n');
  if (!header.startsWith('# Version 1,'))
    throw new Error(`${LAST_PASSES} does not begin with "# Version 1,"; restore it with "git checkout"`);
  const entries = lines.flatMap((line) => {
    const [, job, started, commit, seconds] = LINE.exec(line) ?? [];
    if (job !== undefined) return [{ job, started, commit, outcome: 'passed', seconds: Number(seconds) }];
    console.error(`warning: ignoring the damaged line "${line}" of ${LAST_PASSES}`);
    return [];
  });
  return entries.toSorted(byStart);
}

/** The record and this clone's ledger together, oldest first. */
export const readHistory = () => [...readLastPasses(), ...readLedger()].toSorted(byStart);

/** Adds the ledger's passes of committed code, and keeps only the jobs in `names`. Returns true if that changed the file. */
export function updateLastPasses(names) {
  const isKnown = perCommit(isInHistory);
  const passes = readLedger().filter(({ outcome, dirty, commit }) => outcome === 'passed' && !dirty && isKnown(commit));
  const newest = new Map([...readLastPasses(), ...passes].toSorted(byStart).map((entry) => [entry.job, entry]));
  const lines = [...newest.values()]
    .filter(({ job }) => names.includes(job))
    .map(({ job, started, commit, seconds }) => `${job} ${started} ${commit.slice(0, 12)} ${seconds}`);
  const text = `${[HEADER, ...lines.toSorted()].join('\n')}\n`;
  if (text === readText()) return false;
  writeFileSync(file, text);
  return true;
}
