// Checks that a restructuring changes no behavior: for the same seeds, two builds must make the same decisions, each with its plan,
// events and memory. Exits with 1 at the first difference.
import { appendFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';
import { differences, digester } from './decision-digest.mjs';
import { atRest, build } from './sim-pool.mjs';

const root = resolve(import.meta.dirname, '..');
const VERSION = 1;
const DEFAULT_SEEDS = 2_000;
const PROGRESS_SEEDS = 100;

const USAGE = `usage: npm run sim:compare -- [OPTION...]

Without --record, compares this checkout with the baseline.

  --record DIR        record the baseline from the built checkout in DIR, which must stay there to show a difference
  --seeds N           record N seeds, by default ${DEFAULT_SEEDS}, or compare only the first N
  --renamed OLD=NEW   treat a field as renamed since the baseline; can be repeated
  --baseline FILE     by default build/decisions.jsonl
  --help              print this text`;

const OPTIONS = {
  record: { type: 'string' },
  seeds: { type: 'string' },
  renamed: { type: 'string', multiple: true, default: [] },
  baseline: { type: 'string', default: resolve(root, 'build/decisions.jsonl') },
  help: { type: 'boolean' },
};

/** The families take turns in this order, so that the first seeds of a baseline are a fair sample. */
const TURNS = ['random', 'incident', 'scenario', 'badMachine', 'incident', 'sites', 'badMachine', 'incident'];
/** Ten minutes of random faults cost as much as many seeds of the other families, so they are cut short. */
const FAULTY_MS_MAX = 60_000;

/** A scenario uses a mutant's options without its mutation. */
function requestOf(family, number, scenarios) {
  if (family === 'incident') return { seed: 3_000_000 + number };
  if (family === 'badMachine') return { seed: 2_000_000 + number };
  if (family === 'sites') return { seed: 1_000_000 + number, faultyMsMax: FAULTY_MS_MAX };
  if (family === 'random') return { seed: 1 + number, faultyMsMax: FAULTY_MS_MAX };
  const seed = 1 + Math.floor(number / scenarios.length);
  return { seed, scenario: scenarios[number % scenarios.length], faultyMsMax: FAULTY_MS_MAX };
}

function requestsOf(count, scenarios) {
  const counts = new Map();
  return Array.from({ length: count }, (_, at) => {
    const family = TURNS[at % TURNS.length];
    const number = counts.get(family) ?? 0;
    counts.set(family, number + 1);
    return requestOf(family, number, scenarios);
  });
}

/** Loads the simulation of a checkout. The listener is attached from outside, so that this works with older builds too. */
async function open(checkout) {
  const load = (file) => import(pathToFileURL(resolve(checkout, 'dist', file)).href);
  const { simulate } = await load('sim/run.js');
  const { MUTANTS } = await load('sim/mutant/mutants.js');
  const { prototype } = (await load('sim/cluster/agent.js')).Agent;
  const { watched } = prototype;
  let listener;
  prototype.watched = function (decide) {
    const watchedDecide = watched.call(this, decide);
    return (observation, memory) => {
      const decision = watchedDecide(observation, memory);
      listener(decision, observation, memory);
      return decision;
    };
  };
  return {
    load,
    scenarios: MUTANTS.map(({ name }) => name),
    /** Returns what `each` makes of every decision of the run. */
    async run({ scenario, ...request }, each) {
      const results = [];
      listener = (...decided) => results.push(each(...decided));
      await simulate({ ...request, atRest, isControl: true, mutant: MUTANTS.find(({ name }) => name === scenario) });
      if (results.length === 0) throw new Error(`seed ${request.seed} made no decision in ${checkout}`);
      return results;
    },
  };
}

function progress(done, all) {
  if (done % PROGRESS_SEEDS === 0) console.error(`${done} of ${all} seeds`);
}

async function record(file, checkout, count) {
  const simulation = await open(checkout);
  const digestOf = digester(new Map());
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, `${JSON.stringify({ version: VERSION, checkout })}\n`);
  for (const [at, request] of requestsOf(count, simulation.scenarios).entries()) {
    const digests = await simulation.run(request, (decision) => digestOf(decision));
    appendFileSync(file, `${JSON.stringify({ request, digests })}\n`);
    progress(at + 1, count);
  }
  console.log(`recorded ${count} seeds in ${file}`);
}

async function showDifference({ request, at, simulations, oldNames }) {
  const found = [];
  for (const simulation of simulations)
    found.push((await simulation.run(request, (decision, { self }) => ({ decision, member: self.name })))[at]);
  const [before, after] = found;
  console.log(`${JSON.stringify(request)} differs in decision ${at + 1}, on ${(before ?? after)?.member}`);
  console.log(`before: ${before?.decision.rule} ${before?.decision.why}`);
  console.log(`after:  ${after?.decision.rule} ${after?.decision.why}`);
  for (const line of differences(before?.decision, after?.decision, oldNames)) console.log(`  ${line}`);
}

/** Collects the rules that have not decided yet. */
async function unreachedRules({ load }) {
  const { RULES, firstMatch } = await load('core/decide/rules/priority.js');
  const { updateMemory } = await load('core/decide/memory/update.js');
  const rules = new Set(RULES);
  const pendingIds = new Set(RULES.map(({ id }) => id));
  const note = ({ rule: id }, observation, memory) => {
    if (!pendingIds.has(id)) return;
    // A decision names only the id, which several rules may share.
    rules.delete(firstMatch(updateMemory(observation, memory).ctx).rule);
    if (![...rules].some((rule) => rule.id === id)) pendingIds.delete(id);
  };
  return { rules, note };
}

async function compare(file, count, oldNames) {
  const [head, ...lines] = readFileSync(file, 'utf8').trimEnd().split('\n');
  const { version, checkout } = JSON.parse(head);
  if (version !== VERSION) throw new Error(`${file} has another format; record it again`);
  const seeds = lines.slice(0, count);
  if (seeds.length < (count ?? 1)) throw new Error(`${file} has only ${seeds.length} seeds`);
  await build();
  const simulation = await open(root);
  const unreached = await unreachedRules(simulation);
  const digestOf = digester(oldNames);
  let decisions = 0;
  for (const [done, line] of seeds.entries()) {
    const { request, digests: before } = JSON.parse(line);
    const after = await simulation.run(request, (decision, observation, memory) => {
      unreached.note(decision, observation, memory);
      return digestOf(decision);
    });
    const at = (before.length > after.length ? before : after).findIndex((_, each) => before[each] !== after[each]);
    if (at >= 0) {
      await showDifference({ request, at, simulations: [await open(checkout), simulation], oldNames });
      return false;
    }
    decisions += after.length;
    progress(done + 1, seeds.length);
  }
  for (const { id, title } of unreached.rules) console.log(`not reached: ${id} ${title}`);
  console.log(`${seeds.length} seeds, ${decisions} identical decisions, ${unreached.rules.size} rules not reached`);
  return true;
}

async function main() {
  const { values } = parseArgs({ options: OPTIONS });
  if (!/^[1-9]\d*$/.test(values.seeds ?? '1')) throw new Error('--seeds needs a positive integer');
  if (!values.renamed.every((pair) => /^\w+=\w+$/.test(pair))) throw new Error('--renamed needs OLD=NEW');
  const count = values.seeds === undefined ? undefined : Number(values.seeds);
  const oldNames = new Map(values.renamed.map((pair) => pair.split('=').toReversed()));
  if (values.help) console.log(USAGE);
  else if (values.record === undefined) return compare(values.baseline, count, oldNames);
  else if (resolve(values.record) === root) throw new Error('--record needs another checkout, such as a git worktree');
  else await record(values.baseline, resolve(values.record), count ?? DEFAULT_SEEDS);
  return true;
}

try {
  process.exitCode = (await main()) ? 0 : 1;
} catch (error) {
  console.error(error.message);
  process.exitCode = 2;
}
