// Mutates real-world configurations, and checks how an agent handles them.
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { logLine } from '../../src/agent/log/log-line.ts';
import { layersOf, LiveConfig } from '../../src/agent/settings/live-config.ts';
import { effectiveValues } from '../../src/config/effective-values.ts';
import { VARIABLES } from '../../src/config/sources/environment-variables.ts';
import { formatFinding } from '../../src/config/finding.ts';
import { type KeyTree, KNOWN_KEYS } from '../../src/config/settings/known-keys.ts';
import { decodeFiles, type Loaded } from '../../src/config/load.ts';
import { readYaml } from '../../src/config/yaml/yaml-file.ts';
import type { SettingMap } from '../../src/core/settings/read-settings.ts';
import { REAL_WORLD } from './real-world.ts';

const PIECES = [
  '\n',
  '  ',
  '- ',
  ': ',
  '\t',
  '\0',
  '---\n',
  ...String.raw`[ ] { } &a *a <<: !!binary % @ " ' > | # null on 0644 1:30 . ~ __proto__ constructor toString -1 1e999 [::1]:1 http://[ %(x)s`.split(
    ' ',
  ),
];
const piece = fc.oneof(fc.constantFrom(...PIECES), fc.string());
const value = fc.oneof(piece, fc.jsonValue({ maxDepth: 2 }), fc.array(piece), fc.dictionary(piece, piece));
const some = <T>(one: fc.Arbitrary<T>) => fc.array(one, { minLength: 1, maxLength: 3 });

function pathsOf(tree: KeyTree): readonly (readonly string[])[] {
  return Object.entries(tree).flatMap(([key, { inner = {} }]) => [
    [key],
    ...pathsOf(inner).map((path) => [key, ...path]),
  ]);
}

const BASES = [...REAL_WORLD.values()].map((text) => {
  const file = readYaml(text, 'f.yml');
  return { text, file, document: decodeFiles([file], {}).document };
});

const mutation = fc.oneof(
  { weight: 1, arbitrary: fc.record({ edits: some(fc.tuple(fc.nat(4_000), fc.nat(12), piece)) }) },
  { weight: 3, arbitrary: fc.record({ values: some(fc.tuple(fc.constantFrom(...pathsOf(KNOWN_KEYS)), value)) }) },
  { weight: 1, arbitrary: fc.record({ variables: some(fc.tuple(fc.constantFrom(...Object.keys(VARIABLES)), piece)) }) },
);

/** Throws with the smallest failing case. Returns the number of refused configurations. */
export function fuzzConfigurations(runs: number, seed: number): number {
  let refused = 0;
  const property = fc.property(fc.nat(BASES.length - 1), mutation, (index, change) => {
    const base = BASES[index] ?? assert.fail();
    const edits = 'edits' in change ? change.edits : [];
    const text = edits.reduce(
      (all, [at, drop, put]) => all.slice(0, at % all.length) + put + all.slice((at % all.length) + drop),
      base.text,
    );
    const over = ('values' in change ? change.values : []).map(([path, put]) => ({
      map: path.reduceRight<unknown>((inner, key) => ({ [key]: inner }), put) as SettingMap,
      places: new Map(),
      findings: [],
    }));
    const env = Object.fromEntries(
      ('variables' in change ? change.variables : []).map(([name, put]) => [`PATRONI_${name}`, put]),
    );
    const loaded = decodeFiles([text === base.text ? base.file : readYaml(text, 'f.yml'), ...over], env);
    assertReported(loaded);
    if (loaded.config === undefined) refused += 1;
    else assertApplied(new LiveConfig(base.document, {}, false), loaded);
  });
  fc.assert(property, { numRuns: runs, seed });
  return refused;
}

/** Every error names a key or a position, and every finding is one line. */
function assertReported({ config, findings }: Loaded): void {
  const errors = findings.filter(({ severity }) => severity === 'error');
  assert.equal(config === undefined, errors.length > 0);
  for (const found of errors) assert.ok(found.path !== '' || found.location !== undefined, formatFinding(found));
  for (const found of findings) assert.doesNotMatch(formatFinding(found), /\n/);
}

/** A running agent applies the configuration completely or not at all, and later readers do not throw. */
function assertApplied(live: LiveConfig, { document, config }: Loaded): void {
  const before = live.outcome;
  const sources = { document, shared: config?.bootstrap?.dcs ?? {} };
  try {
    live.take({ ...sources, layers: layersOf(sources) });
    assert.deepEqual([live.now.tags, live.now.log], [config?.tags, config?.log]);
  } catch (error) {
    assert.match(String(error), /only a restart of the agent/);
    assert.equal(live.outcome, before);
  }
  JSON.stringify(effectiveValues(live.outcome, 'primary', 15));
  logLine({ at: new Date(0), level: 'INFO', name: 'patroni', text: '', fields: {} }, live.now.log);
}
