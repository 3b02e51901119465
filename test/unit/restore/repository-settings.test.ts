import { expect, test } from 'vitest';
import { locationOf } from '../../../src/config/features/backup-repository.ts';
import { settingsFor } from '../../../src/features/repository/settings.ts';

const documentWith = (repository: object, more = {}) => ({ kornak: { backup: { repository, ...more } } });
const S3 = { bucket: 'theirs', endpoint: 's3.example.com' };

test.each([
  [{ path: '/ours' }, { path: '/theirs' }, '/theirs'],
  [{ path: '/ours', s3: null }, { s3: S3 }, 's3://theirs'],
  [{ s3: { ...S3, bucket: 'ours', prefix: 'new' } }, { s3: S3 }, 's3://theirs'],
  [{ s3: { ...S3, bucket: 'ours' } }, { path: '/theirs' }, '/theirs'],
  [{ path: '/ours' }, {}, '/ours'],
])('a member with the repository %j reads that of a cluster with %j in %s', (ours, theirs, expected) => {
  expect(locationOf(settingsFor({ local: documentWith(ours), shared: {} }, documentWith(theirs)))).toBe(expected);
});

test("another cluster's repository is read with this member's secrets, and that cluster's stanza", () => {
  const local = documentWith({ s3: { bucket: 'ours', key: 'id' } }, { passphrase: 'words', stanza: 'ours' });
  const { repository, passphrase, stanza } = settingsFor({ local, shared: {} }, documentWith({ s3: S3 }));
  expect([repository.s3.key?.reveal(), passphrase?.reveal(), stanza]).toEqual(['id', 'words', undefined]);
});
