// Runs every command with common mistakes. Each must print a message, set an exit code and change nothing.
import { expect, test } from 'vitest';
import { type Scenario, BATMAN } from './a-session.ts';
import { runCtl } from './run-ctl.ts';
import { CTL_ERRORS } from '../../../src/errors/ctl.ts';

/** `other` exists, but has no members and no configuration. */
const CLUSTERS = { batman: BATMAN, other: { initialize: '1' } };

async function outcome(line: string, scenario?: Scenario) {
  const { code, session } = await runCtl(line.split(' '), { clusters: CLUSTERS, ...scenario });
  const { terminal, calls, written, configs, removed } = session;
  const done = [...calls.filter(({ method }) => method !== 'GET'), ...written, ...configs, ...removed];
  return { code, said: [...terminal.outLines, ...terminal.talkLines].join('\n'), done };
}

const refused = (said: string, code = 1) => ({ code, said: expect.stringContaining(said) as string, done: [] });

const ASKING = [
  'switchover',
  'failover',
  'restart batman',
  'restart batman --rolling',
  'reload batman',
  'reinit batman',
  'remove batman',
  'edit-config -s ttl=40',
  'demote-cluster --host x',
];
const ALL = [
  ...ASKING,
  ...'list topology history events dsn show-config pause resume promote-cluster explain'.split(' '),
  'query --command x',
  'version batman',
  'flush batman restart',
  'flush batman switchover',
  'divergence list',
  'recover --plan',
  'bootstrap batman --member postgresql0',
];

test.each(ALL)('%s without etcd', async (line) => {
  expect(await outcome(line, { etcdDownFrom: 1 })).toEqual(refused('could not read from etcd'));
});

test.each(ALL)('%s rejects --group', async (line) => {
  expect(await outcome(`${line} --group 1`)).toEqual(refused('does not support Citus', 2));
});

test.each(ASKING)('%s aborts if its prompt is not answered', async (line) =>
  expect(await outcome(line)).toEqual(refused('Aborted!')),
);

test.each([
  ['restart other --force', "other cluster doesn't have any members"],
  ['restart other --rolling --force', "other cluster doesn't have any members"],
  ['reload other --force', "other cluster doesn't have any members"],
  ['reinit other x --force', "other cluster doesn't have any members"],
  ['flush other restart --force', "other cluster doesn't have any members"],
  ['switchover other --force', 'This cluster has no leader'],
  ['failover other --candidate x --force', 'No candidates found to failover to'],
  ['edit-config other -s ttl=40 --force', 'The config key does not exist in the cluster other'],
  ['pause other', 'Can not find accessible cluster member'],
  ['resume other', 'Cluster is not paused'],
  ['demote-cluster other --host x --force', 'Cluster has no leader'],
  ['promote-cluster --force', 'already in the required state'],
  ['dsn other', 'Can not find a suitable member'],
  ['dsn -m x', 'Can not find a suitable member'],
  ['dsn -m x -r any', '--role and --member are mutually exclusive options'],
  ['query', 'either --command or --file'],
  ['query --command x -f y', 'mutually exclusive'],
  ['restart batman x --force', 'No any among provided members'],
  ['reload batman postgresql0 -r replica --force', 'No replica among provided members'],
  ['reinit batman postgresql0 --force', 'No replica among provided members'],
  ['switchover --candidate x --force', 'Member x does not exist in cluster batman'],
  ['switchover --leader postgresql1 --force', 'Member postgresql1 is not the leader of cluster batman'],
  ['show-config --member x', CTL_ERRORS.noSuchMember.code],
  ['restart batman --rolling --force --timeout soon', CTL_ERRORS.invalidTimeout.code],
  ['restart batman --rolling --force --timeout 5', 'after 5 seconds: postgresql0 is not answering'],
  ['remove /', CTL_ERRORS.noClusterName.code],
])('%s', async (line, said) => expect(await outcome(line)).toEqual(refused(said)));

test.each([
  ['restart batman -r boss', 'Allowed choices'],
  ['restart batman --rolling --any', 'cannot be used with'],
  ['restart batman postgresql1 --rolling', 'no member names'],
  ['events -n many', 'non-negative integer'],
])('%s is wrong usage', async (line, said) => expect(await outcome(line)).toEqual(refused(said, 2)));

test.each([
  [['robin'], 'Cluster names specified do not match'],
  [['batman', 'yes'], 'You did not exactly type "Yes I am aware"'],
  [['batman', 'Yes I am aware', 'postgresql1'], 'You did not specify the current leader of the cluster'],
])('remove answered with %j', async (answers, said) => {
  expect(await outcome('remove batman', { answers })).toEqual(refused(said));
});

test.each([
  ['restart batman postgresql1 --force', 'Failed: restart for member postgresql1, refused'],
  ['reload batman postgresql1 --force', 'Failed: reload for member postgresql1, refused'],
  ['reinit batman postgresql1 --force', 'Failed: reinitialize for member postgresql1, refused'],
  ['pause', 'Can not find accessible cluster member'],
  ['demote-cluster --host x --force', 'refused'],
])('%s fails if no REST API is reachable', async (line, text) => {
  const { code, said } = await outcome(line, { isStrict: true });
  expect([code, said]).toEqual([1, expect.stringContaining(text)]);
});
