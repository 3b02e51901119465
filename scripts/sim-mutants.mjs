// Finds a seed for each mutant that fails with the mutation and passes without it.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pool } from './sim-pool.mjs';

const SEEDS = Array.from({ length: 500 }, (_, at) => at + 1);
const PROGRESS_SEEDS = 25;
/** A control run has faults for this much longer than the mutant needed to fail, and must then become healthy. */
const CONTROL_EXTRA_MS = 30_000;
/** The seed that last caught each mutant. If it no longer does, the others are tried. */
const CAUGHT_BY = join(import.meta.dirname, 'mutant-seeds.json');

const caughtBy = () => JSON.parse(readFileSync(CAUGHT_BY, 'utf8'));
const print = ({ name, tried, seconds }, text) =>
  console.error(`${name.padEnd(34)} ${String(tried).padStart(3)} tried ${seconds.toFixed(1).padStart(5)} s  ${text}`);

function remember({ name, caught }) {
  writeFileSync(CAUGHT_BY, `${JSON.stringify({ ...caughtBy(), [name]: caught.seed }, null, 2)}\n`);
}

/** Returns a control run if one is due. Otherwise the mutants take turns, so that a long search delays no other. */
function nextJob(rows, seeds) {
  const due = rows.find(({ caught, control }) => caught !== undefined && control === undefined);
  if (due !== undefined) {
    due.control = 'running';
    const { seed, atMs } = due.caught;
    return { seed, mutant: due.name, isControl: true, faultyMsMax: atMs + CONTROL_EXTRA_MS };
  }
  const left = (row) => seeds.get(row).length;
  const [row] = rows.filter((it) => it.caught === undefined && left(it) > 0).toSorted((a, b) => left(b) - left(a));
  return row && { seed: seeds.get(row).shift(), mutant: row.name };
}

function noteAttempt(row, { seed, violation }) {
  if (row.caught !== undefined) return;
  row.tried += 1;
  if (violation !== undefined) {
    const { invariant, text, atMs } = violation;
    // This violation is intended, so it loses the mark that blocks a release.
    row.caught = { seed, invariant, atMs, text: text.slice(text.indexOf(`${invariant}: `)) };
  } else if (row.tried === SEEDS.length) print(row, 'ESCAPED');
  else if (row.tried % PROGRESS_SEEDS === 0) print(row, 'still searching');
}

function noteControl(row, { seed, violation }) {
  row.control = violation?.text ?? 'clean';
  const text = violation ? `FAILS WITHOUT THE MUTATION: ${violation.text}` : row.caught.text.slice(0, 110);
  print(row, `seed ${String(seed).padEnd(4)} ${text}`);
}

/** Prints each result at once, and saves it if `remembers`, so that a stopped search is not lost. */
export async function catchMutants(mutants, { remembers }) {
  const first = caughtBy();
  const rows = mutants.map(({ name, without }) => ({ name, without, tried: 0, seconds: 0 }));
  const seeds = new Map(rows.map((row) => [row, [...new Set([first[row.name] ?? 1, ...SEEDS])]]));
  await pool(
    () => nextJob(rows, seeds),
    ({ mutant, isControl }, result, seconds) => {
      const row = rows.find(({ name }) => name === mutant);
      row.seconds += seconds;
      if (isControl) noteControl(row, result);
      else noteAttempt(row, result);
      if (remembers && row.control === 'clean') remember(row);
    },
  );
  return rows;
}
