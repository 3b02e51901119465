// Where the exit codes of kornakctl and patronictl differ.
import { expect, test } from 'vitest';
import type { ApiCall, ApiReply } from '../../../src/api/client.ts';
import { BATMAN, type Scenario } from './a-session.ts';
import { runCtl } from './run-ctl.ts';

const answer = (status: number, body: string): ApiReply => ({ kind: 'answered', status, body });
const accepts = (): ApiReply => answer(200, '{}');

/** Declines a conditional restart, and then reports this status. */
function declining(status: object): (call: ApiCall) => ApiReply {
  return ({ method }) =>
    method === 'POST' ? answer(503, 'restart conditions are not satisfied') : answer(200, JSON.stringify(status));
}

async function codes(line: string, scenario: Scenario): Promise<readonly number[]> {
  const runs = [true, false].map((isStrict) => runCtl(line.split(' '), { ...scenario, isStrict }));
  return (await Promise.all(runs)).map(({ code }) => code);
}

test.each<[string, Scenario]>([
  ['list typo', {}],
  ['list batman typo', {}],
  ['history typo', {}],
  ['show-config typo', {}],
  ['events typo', {}],
  ['explain typo', {}],
  ['explain typo --candidates', {}],
  ['divergence list typo', {}],
  ['version typo', {}],
  ['version batman', {}],
  ['version batman typo', { api: accepts }],
  ['flush typo switchover', {}],
  ['flush batman postgresql1 typo restart --force', {}],
  ['reload batman postgresql1 typo --force', { api: accepts }],
  ['restart batman postgresql1 typo --force', { api: accepts }],
  ['reinit batman postgresql1 typo --force', { api: accepts }],
  ['reinit batman postgresql1 postgresql0 --force', { api: accepts }],
  ['reinit batman --force', {}],
  ['edit-config -s ttl=40', { answers: ['n'] }],
  ['restart batman postgresql1 --pg-version 17.1 --force', { api: declining({ state: 'stopped', role: 'replica' }) }],
])('%s exits with 1 in kornakctl, and with 0 in patronictl', async (line, scenario) => {
  expect(await codes(line, scenario)).toEqual([1, 0]);
});

test.each<[string, Scenario]>([
  ['list batman', {}],
  ['flush batman switchover', {}],
  ['flush batman restart --force', {}],
  ['restart batman --pending --force', {}],
  ['reload batman postgresql0 postgresql1 --role replica --force', { api: accepts }],
  ['edit-config -s ttl=30', {}],
  ['edit-config -s ttl=40 --dry-run', {}],
  [
    'restart batman postgresql1 --pg-version 17.1 --force',
    { api: declining({ state: 'running', role: 'replica', server_version: 170_001 }) },
  ],
])('%s has nothing more to do, and exits with 0 in both', async (line, scenario) => {
  expect(await codes(line, scenario)).toEqual([0, 0]);
});

test('an unknown name does not keep the other members from being reloaded', async () => {
  const argv = ['reload', 'batman', 'typo', 'postgresql1', '--force'];
  const { session } = await runCtl(argv, { api: accepts, isStrict: true });
  expect(session.calls.map(({ url }) => url)).toEqual(['http://127.0.0.1:38009/reload']);
  expect(session.terminal.talkLines.join('\n')).toContain('KN2115');
});

const withConfig = (config: object, more = {}): Scenario => ({
  clusters: { batman: { ...BATMAN, config: JSON.stringify(config), ...more } },
});
const STANDBY = { standby_cluster: { host: 'far', port: 5433 } };
const FOLLOWING = withConfig(STANDBY, { 'members/postgresql0': '{"role":"standby_leader","state":"running"}' });

test.each<[string, Scenario]>([
  ['pause', withConfig({ pause: true })],
  ['resume', {}],
  ['resume --wait', {}],
  ['promote-cluster', {}],
  ['demote-cluster --host far --port 5433', FOLLOWING],
])('%s finds that state, and exits with 0 in kornakctl, and with 1 in patronictl', async (line, scenario) => {
  expect(await codes(line, scenario)).toEqual([0, 1]);
  const run = (isPatronictl: boolean) => runCtl(line.split(' '), { ...scenario, isStrict: true, isPatronictl });
  expect((await run(true)).code).toBe(1);
  expect((await run(false)).session.calls).toEqual([]);
});

test.each<[string, Scenario, string]>([
  ['pause --wait', withConfig({ pause: true }), "didn't recognized"],
  ['resume', { clusters: { batman: { initialize: '1' } } }, 'KN2209'],
  ['demote-cluster --host far', withConfig(STANDBY), 'has not been demoted'],
  ['demote-cluster --host other', FOLLOWING, 'KN2248'],
  ['promote-cluster --take-over-archive', {}, 'KN2248'],
])('%s fails if only a part of that state is known to be reached', async (line, scenario, text) => {
  const { code, session } = await runCtl(line.split(' '), { ...scenario, isStrict: true });
  const { outLines, talkLines } = session.terminal;
  expect([code, [...outLines, ...talkLines].join('\n')]).toEqual([1, expect.stringContaining(text)]);
});
