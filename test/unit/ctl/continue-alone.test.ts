import { expect, test } from 'vitest';
import { continueAlone } from '../../../src/ctl/commands/continue-alone/continue-alone.ts';
import { ALONE_ERRORS } from '../../../src/errors/alone.ts';
import { aSession, BATMAN, failure, type FakeSession, member } from './a-session.ts';

const FORCED = { cluster: 'batman', force: true };
const REQUIRED = { synchronous_mode: true, kornak: { require_standby: true } };
const config = (raw: object) => ({ config: JSON.stringify(raw) });

/** `leaderKeeps`: the leader leaves the permission in etcd. `explanation` is what it reports afterwards. */
function cluster(keys: Readonly<Record<string, string>>, explanation: object, leaderKeeps = true) {
  const leader = member(35430, 'primary', ',"kornak":{"protocol":1,"can":["require-standby"]}');
  const batman: Record<string, string> = { ...BATMAN, ...config(REQUIRED), 'members/postgresql0': leader, ...keys };
  const body = JSON.stringify(explanation);
  const session: FakeSession = aSession({ clusters: { batman }, api: () => ({ kind: 'answered', status: 200, body }) });
  session.terminal.sleepsLeft = Infinity;
  const permitted: string[] = [];
  session.dcs.permitAlone = (_, { name }) => {
    permitted.push(name);
    if (leaderKeeps) batman['kornak/alone'] = JSON.stringify({ version: 1, member: name, reason: 'operator' });
    return Promise.resolve();
  };
  return { session, permitted };
}

test('it succeeds once the primary reports that commits no longer wait', async () => {
  const { session, permitted } = cluster({}, { commits_wait: false });
  expect(await continueAlone(FORCED, session)).toBe(0);
  expect(permitted).toEqual(['postgresql0']);
  expect(session.terminal.text).toContain('Commits have one copy until a standby streams.');
});

test.each([{ commits_wait: true }, {}])('it fails if the primary keeps reporting %j', async (explanation) => {
  await expect(continueAlone(FORCED, cluster({}, explanation).session)).rejects.toMatchObject(
    failure(ALONE_ERRORS.unconfirmed),
  );
});

test('it fails if the leader has a standby, and deletes the permission', async () => {
  await expect(continueAlone(FORCED, cluster({}, { commits_wait: true }, false).session)).rejects.toMatchObject(
    failure(ALONE_ERRORS.hasStandby),
  );
});

test('a dry run writes nothing', async () => {
  const { session, permitted } = cluster({}, { commits_wait: true });
  expect(await continueAlone({ cluster: 'batman', dryRun: true }, session)).toBe(0);
  expect(permitted).toEqual([]);
});

test.each([
  ['in strict mode', config({ ...REQUIRED, synchronous_mode_strict: true }), ALONE_ERRORS.strictMode],
  ['without the setting', config({ synchronous_mode: true }), ALONE_ERRORS.notRequired],
  ['in asynchronous mode', config({ ...REQUIRED, synchronous_mode: false }), ALONE_ERRORS.notRequired],
  [
    'for a leader that ignores the setting',
    { 'members/postgresql0': member(35430, 'primary') },
    ALONE_ERRORS.notRequired,
  ],
  ['in a standby cluster', config({ ...REQUIRED, standby_cluster: { host: 'far' } }), ALONE_ERRORS.noPrimary],
])('it writes nothing %s', async (_, keys, error) => {
  const { session, permitted } = cluster(keys, {});
  await expect(continueAlone(FORCED, session)).rejects.toMatchObject(failure(error));
  expect(permitted).toEqual([]);
});

test('it names a dead leader as the cause while its lock remains', async () => {
  const { 'members/postgresql0': _, ...keys } = BATMAN;
  const session = aSession({ clusters: { batman: { ...keys, ...config(REQUIRED) } } });
  await expect(continueAlone(FORCED, session)).rejects.toMatchObject(failure(ALONE_ERRORS.leaderGone));
});
