// What setup learns from hosts that it has installed: their file, their secrets, and what a new file would change.
import { describe, expect, it } from 'vitest';
import type { ClusterSpec } from '../../../src/setup/cluster-file/cluster-spec.ts';
import { decodeClusterText } from '../../../src/setup/cluster-file/read-cluster-file.ts';
import { replacementRecord } from '../../../src/setup/credentials/ca-replacement.ts';
import { completeSecrets } from '../../../src/setup/credentials/complete-secrets.ts';
import type { Secrets } from '../../../src/setup/render/secrets.ts';
import { recoverSecrets } from '../../../src/setup/credentials/from-hosts.ts';
import { appliedBefore, appliedFile } from '../../../src/setup/installed/applied-file.ts';
import type { Observation } from '../../../src/setup/observe/facts.ts';
import { planLines } from '../../../src/setup/plan/plan-text.ts';
import { planSummary } from '../../../src/setup/plan/summary.ts';
import { chooseReplacement } from '../../../src/setup/replace-ca.ts';
import { decode, planFor, running } from './fixtures.ts';

const NOW = new Date();
const PLAIN = 'cluster: shop\nnodes: {n1: 10.0.0.1, n2: 10.0.0.2, n3: 10.0.0.3}\n';
const FEATURES = `${PLAIN}
backup: {repository: {s3: {endpoint: s3.test, bucket: b, key: {secret: k}, key_secret: {secret: s}}}, passphrase: {secret: p}, retention: {full: 9}}
alerts: {channels: [{slack: {url: {secret: slack}}}, {webhook: {url: {secret: hook}}}]}
dashboard: {port: 9000, host_names: [db.test], users: {alice: {role: operator, password: {secret: alice}}}}
firewall: {admins: [10.9.0.0/16]}
allowed_clients: [10.1.0.0/16, 10.2.0.7/32]
watchdog: {mode: 'off'}
log: {level: DEBUG}
postgresql: {port: 5544, workload: analytics, synchronous_mode: quorum, parameters: {work_mem: 9MB, a.b: ''}, pg_hba: ['host all x 10.3.0.0/16 reject']}
proxy: {write_port: 6000, pool_port: 6543, gate: false, max_read_lag: 3, virtual_ip: 10.0.0.100, names: [pg.test], pgbouncer: {default_pool_size: 7}}
`;
const SITES = `cluster: shop
nodes: {n1: {address: 10.0.0.1, site: a, ssh_host: one.test}, n2: {address: 10.0.0.2, site: b, tags: {nofailover: true}}}
etcd: {hosts: {n1: 10.0.0.1, n2: 10.0.0.2, e: {address: 10.0.0.3, site: c}}}
proxy: {hosts: {p: {address: 10.0.0.4, site: b}}, prefer_local_reads: true}
postgresql: {preferred_site: a, data_dir: /data/pg/main}
allowed_clients: []
`;
const OWN_ETCD = `cluster: shop
nodes: {n1: 10.0.0.1}
etcd: {existing: {hosts: ['etcd.test:2379'], username: u, password: {secret: p}, cacert: {secret: k}}}
proxy: {hosts: []}
`;
const ADOPTED = `${PLAIN}
adopt: {system_identifier: '7000000000000000007', rest_tls: false, member: {namespace: /db/, postgresql: {callbacks: {on_start: /bin/true}}}}
postgresql: {pg_hba: ['local all all peer']}
databases: {app: {}}
`;
const NAMED = new Map(['k', 's', 'p', 'slack', 'hook', 'alice'].map((name) => [name, `https://hush.test/${name}\n`]));

function complete(spec: ClusterSpec, stored: Secrets, seen?: Observation): Promise<Secrets> {
  const existingUsers = seen === undefined ? [] : ['app'];
  return completeSecrets({ spec, stored, dir: 'dir', hosts: seen?.hosts ?? spec.hosts, now: NOW, existingUsers });
}

async function installed(text: string): Promise<Observation> {
  const spec = decode(text);
  const seen = running(spec, spec, await complete(spec, NAMED));
  const hosts = seen.hosts.map((host) => {
    const dataDirs = host.facts.dataDirs.map((dir) => ({ ...dir, systemId: '7000000000000000007' }));
    return { ...host, facts: { ...host.facts, dataDirs } };
  });
  return { ...seen, hosts };
}

describe('hosts that keep no cluster file', () => {
  it.each(Object.entries({ PLAIN, FEATURES, SITES, OWN_ETCD, ADOPTED }))(
    'yield a file and secrets that change nothing: %s',
    async (_, original) => {
      const seen = await installed(original);
      const text = appliedFile(seen.hosts, seen.cluster)?.text ?? '';
      const spec = decode(text);
      const secrets = await complete(spec, recoverSecrets(new Map(), spec, seen.hosts), seen);
      expect(planLines({ ...planFor(spec, seen, secrets), notes: [] }, false)).toEqual([]);
      expect(spec.hosts).toEqual(decode(original).hosts);
      expect(spec.proxy.names).toEqual(decode(original).proxy.names);
      expect(text).not.toContain('hush');
      expect([...secrets.keys()].filter((name) => /^(ca\.key|users)/.test(name))).toEqual([]);
    },
  );
});

it("a new secrets directory never replaces the hosts' backup passphrase", async () => {
  const { hosts } = await installed(FEATURES);
  const recover = (name: string, value: string) => recoverSecrets(new Map([[name, value]]), decode(FEATURES), hosts);
  expect(() => recover('p', 'generated again\n')).toThrow('differs from the backup passphrase');
  expect(recover('p', 'https://hush.test/p\r\n').has('ca.crt')).toBe(true);
  expect(recover('k', 'a new key').get('p')).toBe(NAMED.get('p'));
});

describe('the backup passphrase in a complete secrets directory', () => {
  const spec = decode(FEATURES);
  const renamed = FEATURES.replace('{secret: p}', '{secret: hook}');
  const directory = () => new Map([...NAMED, ['ca.crt', 'the CA']]);

  it.each([FEATURES, renamed, PLAIN])('is refused if edited, and recovered if missing (%#)', async (next) => {
    const { hosts } = await installed(FEATURES);
    const stored = directory().set('p', 'edited\n');
    expect(() => recoverSecrets(stored, spec, hosts, decode(next))).toThrow('differs from the backup passphrase');
    stored.delete('p');
    expect(recoverSecrets(stored, spec, hosts, decode(next))).toEqual(directory());
  });

  it.each([0, 1, 3])('can be replaced by one with a new name, which %i hosts already have', async (count) => {
    const before = await installed(FEATURES);
    const after = await installed(renamed);
    const hosts = [...after.hosts.slice(0, count), ...before.hosts.slice(count)];
    expect(recoverSecrets(directory(), spec, hosts, decode(renamed))).toEqual(directory());
  });
});

describe("without the CA's key", () => {
  it('refuses only what needs a certificate', async () => {
    const seen = await installed(PLAIN);
    const spec = decode(`${PLAIN}proxy: {names: [new.test]}`);
    await expect(complete(spec, recoverSecrets(new Map(), spec, seen.hosts), seen)).rejects.toMatchObject({
      problem: { code: 'KN2701' },
    });
  });

  it('replaces the CA, also if the secrets were lost during an earlier replacement', async () => {
    const before = await installed(PLAIN);
    const spec = decode(PLAIN);
    const begin = async (seen: Observation) => {
      const stored = recoverSecrets(new Map(), spec, seen.hosts);
      const replacement = await chooseReplacement({ file: '' }, { cluster: 'shop', dir: 'dir', stored }, NOW);
      return {
        replacement,
        secrets: await complete(spec, new Map([...stored, ...replacementRecord(replacement, 'trust')]), seen),
      };
    };
    const half = running(spec, spec, (await begin(before)).secrets).hosts.slice(0, 1);
    const begun = await begin({ ...before, hosts: [...half, ...before.hosts.slice(1)] });
    let { secrets } = begun;
    expect(secrets.get('ca.crt')?.match(/BEGIN/g)).toHaveLength(3);
    for (const phase of ['issue', 'retire'] as const)
      secrets = await complete(
        spec,
        new Map([...secrets, ...replacementRecord(begun.replacement, phase)]),
        running(spec, spec, secrets),
      );
    expect({ certificate: secrets.get('ca.crt'), key: secrets.get('ca.key') }).toEqual(begun.replacement.next);
  });
});

describe("a plan's summary", () => {
  const kept = (text: string): ClusterSpec => decodeClusterText(text, 'cluster.yml');
  function summary(before: ClusterSpec, text: string): string {
    const spec = kept(text);
    const observation = running(before, spec, NAMED);
    return planSummary(planFor(spec, observation, NAMED), {
      spec,
      observation,
      applied: appliedBefore(observation, text),
    }).join('\n');
  }

  it.each([
    ['that keep the file', kept],
    ['of an earlier release', decode],
  ])('names what is removed from hosts %s', (_, read) => {
    const removed = /^Removes: .*/m.exec(summary(read(FEATURES), PLAIN))?.[0];
    for (const name of [
      'BACKUPS',
      'alerts',
      'dashboard',
      'firewall',
      '10.0.0.100',
      '10.2.0.7',
      'reject',
      'port 6000',
      'default_pool_size',
      'a.b',
    ])
      expect(removed).toContain(name);
    expect(removed).not.toContain('hush');
  });

  it('names a part of a feature that stays', () => {
    const text = FEATURES.replace(', retention: {full: 9}', '').replace('{slack: {url: {secret: slack}}}, ', '');
    expect(summary(kept(FEATURES), text)).toBe('Removes: backup.retention.full, alert channel slack.');
  });
});
