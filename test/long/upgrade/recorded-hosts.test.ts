// The planner gets the files that each release's setup rendered for three hosts, and its secrets. No machine runs.
// installed-0.4.0.test.ts and installed-previous.test.ts update real hosts.
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { ownVersion } from '../../../src/client/own-version.ts';
import { mapAt } from '../../../src/setup/cluster-file/setting-paths.ts';
import { completeSecrets } from '../../../src/setup/credentials/complete-secrets.ts';
import { recoverSecrets } from '../../../src/setup/credentials/from-hosts.ts';
import { reconcileSecrets } from '../../../src/setup/credentials/history.ts';
import { newClusterSecrets, withImpliedProtection } from '../../../src/setup/credentials/implied-protection.ts';
import { loadSecrets, storeSecrets } from '../../../src/setup/credentials/store.ts';
import { appliedBefore } from '../../../src/setup/installed/applied-file.ts';
import {
  type ExistingFile,
  memberConfig,
  type Observation,
  type ObservedHost,
  ownFile,
} from '../../../src/setup/observe/facts.ts';
import { sha256 } from '../../../src/setup/observe/host-facts.ts';
import { defaultsToQuorum } from '../../../src/setup/plan/default-mode.ts';
import { makePlan } from '../../../src/setup/plan/make-plan.ts';
import { type Step, stepsOf } from '../../../src/setup/plan/step.ts';
import { configAfter } from '../../../src/setup/plan/unprotected.ts';
import { fixedSettings } from '../../../src/setup/render/blueprint.ts';
import { checkConfigs } from '../../../src/setup/render/check-configs.ts';
import { finalBlueprint } from '../../../src/setup/render/host-setup.ts';
import { PATHS } from '../../../src/setup/render/layout.ts';
import { MANIFEST_FILE } from '../../../src/setup/render/manifest.ts';
import { HISTORY_FILE } from '../../../src/setup/render/secrets.ts';
import { released } from '../../unit/compat/released.ts';
import { directoryWith } from '../../unit/compat/stored.ts';
import { runCtl } from '../../unit/ctl/run-ctl.ts';
import { decode, running } from '../../unit/setup/fixtures.ts';

/** Release 0.1.0 had no setup. */
const RELEASES = Array.from({ length: 12 }, (_, index) => `0.${index + 2}.0`);

/** PostgreSQL 15's contexts of the parameters that later releases added to /config. The planner restarts for an unknown one. */
const CONTEXTS = new Map([
  ['log_line_prefix', 'sighup'],
  ['client_connection_check_interval', 'user'],
  ...['idle', 'interval', 'count'].map((name) => [`tcp_keepalives_${name}`, 'user'] as const),
]);
/** None of these stops PostgreSQL, or changes the members of etcd. */
const HARMLESS = new Set([
  'files',
  'reload',
  'restart',
  'start',
  'waitEtcd',
  'waitMember',
  'editConfig',
  'poolerAccess',
]);

type Files = Readonly<Record<string, { readonly owner: string; readonly mode: string; readonly content: string }>>;

interface Recording {
  readonly recordedAt: string;
  readonly ageKey?: string;
  /** The cluster file, and the secrets directory or its encrypted file. */
  readonly operator: Readonly<Record<string, string>> & { readonly 'cluster.yml': string };
  readonly packages: readonly string[];
  readonly services: readonly string[];
  /** The files that are the same on all hosts. */
  readonly common: Files;
  readonly hosts: Readonly<Record<string, Files>>;
}

function withFiles(host: ObservedHost, files: ReadonlyMap<string, ExistingFile>): ObservedHost {
  return {
    ...host,
    facts: { ...host.facts, files, manifest: MANIFEST_FILE.parse(files.get(PATHS.manifest)?.content) },
  };
}

/** A healthy cluster with the release's files, services and /config, after the update of its packages. */
function observe({ operator, packages, services, common, hosts: own }: Recording): Observation {
  const healthy = running(decode(operator['cluster.yml']));
  const hosts = healthy.hosts.map((host) => {
    const files = Object.entries({ ...common, ...own[host.name] }).map(
      ([path, file]) => [path, { ...file, mode: Number.parseInt(file.mode, 8), sha256: sha256(file.content) }] as const,
    );
    const facts = {
      ...host.facts,
      parameters: CONTEXTS,
      packages: new Map(packages.map((name) => [name, name === 'kornak' ? ownVersion() : '9'])),
      services: new Map(services.map((unit) => [unit, { isRunning: true, isEnabled: true }])),
    };
    return withFiles({ ...host, facts }, new Map(files));
  });
  const config = mapAt(memberConfig(hosts[0]?.facts) ?? {}, ['bootstrap', 'dcs']);
  return { ...healthy, hosts, cluster: healthy.cluster && { ...healthy.cluster, config } };
}

function afterWrites(host: ObservedHost, steps: readonly Step[]): ObservedHost {
  const files = new Map(host.facts.files);
  const changes = steps.flatMap((step) => (step.kind === 'files' && step.host.name === host.name ? step.changes : []));
  for (const { path, after } of changes)
    if (after === undefined) files.delete(path);
    else files.set(path, { ...after, sha256: sha256(after.content) });
  return withFiles(host, files);
}

/** Returns the path of the secrets directory. */
async function restoreOperator({ operator, ageKey }: Recording): Promise<string> {
  const dir = await directoryWith({});
  for (const [name, text] of Object.entries(operator)) {
    await mkdir(dirname(join(dir, name)), { recursive: true });
    await writeFile(join(dir, name), text);
  }
  vi.stubEnv('KORNAK_AGE_KEY', ageKey);
  onTestFinished(() => void vi.unstubAllEnvs());
  return join(dir, 'shop.secrets');
}

/** The part of `setup apply` that needs no host. It plans at the time of the recording, when the certificates were valid. */
async function apply({ operator, recordedAt }: Recording, observation: Observation, dir: string) {
  const { hosts, cluster } = observation;
  const written = decode(operator['cluster.yml']);
  const loaded = await loadSecrets(dir, written);
  const all = new Map([...loaded, ...newClusterSecrets(written, hosts, loaded)]);
  const spec = withImpliedProtection(written, hosts, all);
  const stored = recoverSecrets(all, spec, hosts);
  const directory = { spec, dir, stored, hosts };
  const completed = await completeSecrets({ ...directory, now: new Date(recordedAt) });
  const { secrets, warnings } = reconcileSecrets(completed, { ...directory, previous: spec, catalog: undefined });
  const base = {
    spec,
    secrets,
    fixed: fixedSettings(spec, 15),
    hardware: undefined,
    installedPool: ownFile(hosts[0]?.facts, PATHS.pgbouncer),
    defaultsToQuorum: defaultsToQuorum(spec, observation),
  };
  checkConfigs(finalBlueprint(base));
  const input = { observation, base, packageFile: undefined };
  const plan = makePlan(input);
  const steps = stepsOf(plan.stages);
  await storeSecrets(dir, spec, secrets);
  const after = {
    ...observation,
    hosts: hosts.map((host) => afterWrites(host, steps)),
    cluster: cluster && { ...cluster, config: configAfter(plan, input) },
  };
  return { plan, steps, warnings, loaded, secrets, after };
}

function settingsOf({ hosts, cluster }: Observation) {
  const backups = hosts.map(({ facts }) => mapAt(memberConfig(facts) ?? {}, ['kornak', 'backup']));
  return { mode: cluster?.config?.['synchronous_mode'], backups };
}

describe.each(RELEASES)('the hosts of release %s', (version) => {
  const recording = released('installed', version) as Recording;
  const before = observe(recording);

  test('tell which cluster file they have', () => {
    const { name, hosts, proxy, firewall } = decode(recording.operator['cluster.yml']);
    expect(appliedBefore(before, undefined)).toMatchObject({
      spec: { name, hosts, firewall, proxy: { virtualIp: proxy.virtualIp } },
    });
  });

  test('get a plan that keeps their servers running, and their secrets, mode and backup settings', async () => {
    const { plan, steps, warnings, loaded, secrets, after } = await apply(
      recording,
      before,
      await restoreOperator(recording),
    );
    expect([plan.isComplete, warnings]).toEqual([true, []]);
    expect(steps.map(({ kind }) => kind).filter((kind) => !HARMLESS.has(kind))).toEqual([]);
    // The hosts' certificates from before 0.6.0 are renewed. Only an apply, and not "setup render", writes the history.
    const changed = [...secrets.keys()].filter((name) => secrets.get(name) !== loaded.get(name));
    expect(changed.filter((name) => !name.startsWith('hosts/'))).toEqual([HISTORY_FILE]);
    expect(settingsOf(after)).toEqual(settingsOf(before));
  });

  test('need no second change of their files or settings', async () => {
    const dir = await restoreOperator(recording);
    const { after } = await apply(recording, before, dir);
    const { steps } = await apply(recording, after, dir);
    expect(steps.filter(({ kind }) => kind === 'files' || kind === 'editConfig')).toEqual([]);
  });

  if (recording.ageKey !== undefined)
    test('have encrypted secrets that a fresh clone opens, with nothing to commit', async () => {
      const dir = await restoreOperator(recording);
      expect((await runCtl(['setup', 'sync-secrets', join(dirname(dir), 'cluster.yml')])).code).toBe(0);
      expect(await readFile(join(dir, 'ca.crt'), 'utf8')).toBe(recording.common[PATHS.authority]?.content);
      expect(await readFile(`${dir}.age`, 'utf8')).toBe(recording.operator['shop.secrets.age']);
    });
});
