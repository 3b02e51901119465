import { expect, test } from 'vitest';
import { yamlLines } from '../../../src/config/yaml/yaml-text.ts';
import { mergePatch } from '../../../src/core/settings/merge-patch.ts';
import type { ClusterSpec } from '../../../src/setup/cluster-file/cluster-spec.ts';
import { unprotectedLines } from '../../../src/setup/plan/unprotected.ts';
import { closingLines } from '../../../src/setup/reconcile/connection-lines.ts';
import { bareHosts, blueprintOf, planFor, running, specOf } from './fixtures.ts';

const COMPLETE = {
  proxy: { load_balancer: 'lb.example.com' },
  backup: { repository: { path: '/mnt/backups' } },
  alerts: { channels: [{ command: '/bin/page' }], heartbeat_url: { secret: 'heartbeat-url' } },
  firewall: true,
};
const PAGERDUTY = { pagerduty: { routing_key: { secret: 'key' } } };
const ASYNC = { postgresql: { synchronous_mode: 'off' } };

const changed = (sections: object, nodes = [1, 2, 3]) => specOf(nodes, yamlLines({ ...COMPLETE, ...sections }));
const saying = (...texts: string[]) => texts.map((text) => expect.stringContaining(text));

function risks(spec: ClusterSpec, seen = running(spec), hasTestedRestore = true): readonly string[] {
  const observation = { ...seen, cluster: seen.cluster && { ...seen.cluster, hasTestedRestore } };
  const lines = unprotectedLines(planFor(spec, observation), { base: blueprintOf(spec), observation }, 'kornakctl');
  return lines.filter((line) => line.startsWith('  - '));
}

test('a complete cluster has no risks, except that a new one is untested', () => {
  const spec = changed({});
  expect(risks(spec)).toEqual([]);
  expect(risks(spec, bareHosts(spec))).toEqual(saying('No restore', 'No alert channel'));
});

test('a restore counts as untested until a drill has passed', () => {
  expect(risks(changed({}), undefined, false)).toEqual(saying('No restore'));
});

test.each([
  [{ backup: undefined }, 'no backups'],
  [{ alerts: undefined }, 'notifies nobody'],
  [{ alerts: { ...COMPLETE.alerts, enabled: false } }, 'notifies nobody'],
  [{ alerts: { channels: COMPLETE.alerts.channels } }, 'all machines fail'],
  [{ proxy: { hosts: ['n1'] } }, 'only proxy host'],
  [{ etcd: { hosts: ['n1'] } }, 'only etcd host'],
  [{ firewall: false }, 'firewall'],
  [ASYNC, 'lose the latest commits'],
])('%o has one risk: %s', (sections, text) => {
  expect(risks(changed(sections))).toEqual(saying(text));
});

test('warnings that no channel takes are a risk, and a note of the plan', () => {
  const withChannels = (...channels: object[]) => changed({ alerts: { ...COMPLETE.alerts, channels } });
  const spec = withChannels(PAGERDUTY);
  expect(risks(spec)).toEqual(saying('No alert channel takes warnings'));
  expect(planFor(spec, running(spec)).notes).toContainEqual(expect.stringContaining('min_severity: warning'));
  expect(risks(withChannels({ ...PAGERDUTY, min_severity: 'warning' }))).toEqual([]);
  expect(risks(withChannels(PAGERDUTY, ...COMPLETE.alerts.channels))).toEqual([]);
});

test.each([
  [{ passphrase: { secret: 'passphrase' } }, saying('dumps in /mnt/dumps are not encrypted')],
  [{ encrypt: false }, []],
])('dumps beside backups with %j', (encryption, expected) => {
  const spec = changed({ backup: { ...COMPLETE.backup, ...encryption } });
  const { cluster, ...rest } = running(spec);
  const config = mergePatch(cluster?.config ?? {}, { kornak: { dump: { path: '/mnt/dumps' } } }).value;
  expect(risks(spec, { ...rest, cluster: cluster && { ...cluster, config } })).toEqual(expected);
});

test('a single node has no failover', () => {
  expect(risks(changed({ proxy: undefined }, [1]))).toEqual(saying('no other can take over'));
});

test('the settings count as they are after the plan', () => {
  expect(risks(changed({}), running(changed(ASYNC), changed({})))).toEqual([]);
});

test('what was changed with edit-config counts', () => {
  const spec = changed({ backup: undefined });
  const { cluster, ...rest } = running(spec);
  const config = { ...cluster?.config, synchronous_mode: false, kornak: { backup: COMPLETE.backup } };
  expect(risks(spec, { ...rest, cluster: cluster && { ...cluster, config } })).toEqual(saying('lose the latest'));
});

test('a local proxy, which setup cannot see, is advice and no risk', () => {
  const spec = changed({ proxy: undefined });
  expect(risks(spec)).toEqual([]);
  expect(advice(spec, spec, false)).toContain('connect --local-proxy');
});

function advice(previous, spec, isBrief = true) {
  const observation = running(previous ?? spec, spec);
  const applied = {
    plan: planFor(spec, observation),
    base: blueprintOf(spec),
    observation,
    secretsDir: '/s',
    previous,
  };
  return closingLines(applied, 'kornakctl', isBrief).join('\n');
}

test('a terminal repeats only the advice that has changed', () => {
  const three = changed({ proxy: undefined });
  const four = changed({ proxy: undefined }, [1, 2, 3, 4]);
  expect(advice(undefined, three)).toBe(advice(three, three, false));
  expect(advice(three, three)).toMatch(/^\nStill unprotected: the same as before\.\n.*--verbose\.$/);
  expect(advice(three, four)).toMatch(/^\nConnect to .*10\.0\.0\.4/s);
  expect(advice(three, four)).not.toContain('To rebuild');
  expect(advice(changed({}), changed(ASYNC))).toMatch(/^\nStill unprotected:\n.*lose the latest commits/s);
});
