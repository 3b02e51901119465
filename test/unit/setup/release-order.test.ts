// As text, 0.10.0 sorts before 0.9.0. As a decimal number, 0.10 equals 0.1.
import { expect, test } from 'vitest';
import { ownVersion } from '../../../src/client/own-version.ts';
import { getsKornakFromApt, newerKornak } from '../../../src/setup/observe/versions.ts';
import { needsFileFor } from '../../../src/setup/update/packages.ts';
import { planFor, running, specOf, withFacts } from './fixtures.ts';

const SPEC = specOf([1]);

function withKornak(version) {
  const seen = running(SPEC);
  return withFacts(seen, 'n1', { packages: new Map([...seen.hosts[0].facts.packages, ['kornak', version]]) });
}

test.each(['0.1.0', '0.9.0', '0.9.0-2'])('release %s is older than this one', (version) => {
  const seen = withKornak(version);
  expect(newerKornak(seen.hosts)).toBeUndefined();
  expect(getsKornakFromApt({ apt: { kornak: {} } }, { candidates: new Map([['kornak', version]]) })).toBe(false);
  expect(needsFileFor('0.10.0', { installed: version, available: [version] })).toBe(true);
});

test('release 0.10.0 is not replaced by 0.9.0', () => {
  expect(needsFileFor('0.9.0', { installed: '0.10.0', available: [] })).toBe(false);
});

test('a plan names a host that has the previous release, and leaves its package alone', () => {
  const { notes, stages } = planFor(SPEC, withKornak('0.13.0'));
  expect(notes.join()).toContain(`Kornak on n1 is older than ${ownVersion()}`);
  expect(stages).toEqual([]);
});
