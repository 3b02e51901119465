import { expect, test } from 'vitest';
import { ownVersion } from '../../../src/client/own-version.ts';
import { missingFileNotes } from '../../../src/setup/update/update.ts';
import { running, specOf } from './fixtures.ts';

const FILE = { path: '/ops/kornak.deb', version: ownVersion(), architecture: 'amd64' };

test.each([
  ['0.1.0', [], [], 1],
  ['0.1.0', [], [{ ...FILE, architecture: 'arm64' }], 1],
  ['0.1.0', [], [FILE], 0],
  ['0.1.0', [ownVersion()], [], 0],
  [ownVersion(), [], [], 0],
])('an update from %s, with %j in apt and the files %j, has %i notes', (installed, available, files, count) => {
  const packages = new Map([['kornak', { installed, available, isConfigured: true, isHeld: false }]]);
  const software = { packages, outdated: [], inactive: [], isRebootDue: false, hasFreshLists: true };
  const hosts = running(specOf([1, 2, 3])).hosts.map((host) => ({ ...host, software }));
  const notes = missingFileNotes(hosts, files);
  expect(notes).toHaveLength(count);
  for (const note of notes) expect(note).toMatch(/on n1, n2, n3, because kornak_\S+_amd64\.deb .*--package/);
});
