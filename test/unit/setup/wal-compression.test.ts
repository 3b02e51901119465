import { expect, test } from 'vitest';
import type { ClusterSpec } from '../../../src/setup/cluster-file/cluster-spec.ts';
import type { HostProbe, Observation } from '../../../src/setup/observe/facts.ts';
import { parseLz4Use } from '../../../src/setup/observe/host-facts.ts';
import { makePlan } from '../../../src/setup/plan/make-plan.ts';
import { compressesWal, lz4Problems } from '../../../src/setup/plan/wal-compression.ts';
import { fixedSettings } from '../../../src/setup/render/blueprint.ts';
import { configPatch, initialConfig, parametersIn } from '../../../src/setup/render/dynamic-config.ts';
import { bareHosts, blueprintOf, running, specOf, titlesOf, withFacts } from './fixtures.ts';

const SPEC = specOf([1, 2, 3]);
const stating = (parameter: string) => specOf([1, 2, 3], `postgresql: {parameters: {${parameter}}}`);
const compressing = (spec: ClusterSpec) => ({ ...blueprintOf(spec), compressesWal: true });

/** `offered` says for each host whether apt's package has lz4. */
function preflightOf(spec: ClusterSpec, observation: Observation, offered: (boolean | undefined)[], version = 15) {
  const probes = spec.hosts.map(({ address }, at): [string, HostProbe] => {
    const usesLz4 = new Map(offered[at] === undefined ? [] : [[`postgresql-${version}`, offered[at]]]);
    return [address, { clockOffsetMs: [0, 0], blocked: [], candidates: new Map(), usesLz4 }];
  });
  return { spec, observation, fixed: fixedSettings(spec, version), probes: new Map(probes) };
}

test.each([
  [15, [true, true, true], true],
  [14, [true, true, true], false],
  [17, [true, false, true], false],
  [17, [true, true, undefined], false],
])('a new cluster of version %i whose packages have lz4 %j compresses: %s', (version, offered, expected) => {
  expect(compressesWal(preflightOf(SPEC, bareHosts(SPEC), offered, version))).toBe(expected);
});

test('an installed package counts too', () => {
  const usesLz4 = parseLz4Use('postgresql-13 \npostgresql-15 libc6, liblz4-1 (>= 0.0~r130)\npostgresql-16 libc6');
  expect(Object.fromEntries(usesLz4)).toEqual({ 'postgresql-15': true, 'postgresql-16': false });
  expect(compressesWal(preflightOf(SPEC, withFacts(bareHosts(SPEC), 'n3', { usesLz4 }), [true, true]))).toBe(true);
});

test('with --local, the other nodes are unknown', () => {
  const observation = { ...bareHosts(SPEC), hosts: bareHosts(SPEC).hosts.slice(0, 1) };
  expect(compressesWal(preflightOf(SPEC, observation, [true, true, true]))).toBe(false);
});

test.each([
  ['', { wal_compression: 'lz4' }],
  ['WAL_Compression: zstd', { WAL_Compression: 'zstd' }],
])('a new cluster with {%s} gets %j', (stated, expected) => {
  const parameters = Object.entries(parametersIn(initialConfig(compressing(stating(stated)))));
  expect(Object.fromEntries(parameters.filter(([name]) => /compression/i.test(name)))).toEqual(expected);
});

test.each([true, false])('a second plan changes nothing in a cluster whose compression is %s', (isOn) => {
  const observation = running(SPEC, SPEC, undefined, { ...blueprintOf(SPEC), compressesWal: isOn });
  const base = {
    ...blueprintOf(SPEC),
    compressesWal: compressesWal(preflightOf(SPEC, observation, [true, true, true])),
  };
  expect(base.compressesWal).toBe(isOn);
  expect(titlesOf(makePlan({ observation, base, packageFile: undefined }))).toEqual([]);
});

test('a change with edit-config stays', () => {
  const current = {
    postgresql: { parameters: { ...parametersIn(initialConfig(blueprintOf(SPEC))), wal_compression: 'off' } },
  };
  expect(configPatch(current, compressing(SPEC))).toEqual({});
});

test("a cluster file's lz4 does not become the default", () => {
  const observation = running(stating('wal_compression: lz4'), SPEC);
  expect(compressesWal(preflightOf(SPEC, observation, [true, true, true]))).toBe(false);
});

test('a node without lz4 cannot join a cluster that uses it', () => {
  const more = specOf([1, 2, 3, 4]);
  const codesFor = (blueprint: Parameters<typeof initialConfig>[0], offered: (boolean | undefined)[]) =>
    lz4Problems(preflightOf(more, running(SPEC, more), offered), initialConfig(blueprint)).map(({ code }) => code);
  expect(codesFor(compressing(SPEC), [true, true, true, false])).toEqual(['KN0877']);
  expect(codesFor(blueprintOf(SPEC), [true, true, true, false])).toEqual([]);
  // Neither a node that runs already nor an unknown package blocks a change, which may be a repair.
  expect(codesFor(compressing(SPEC), [false, true, true, undefined])).toEqual([]);
});
