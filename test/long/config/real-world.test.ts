// Starts clusters from the real-world configurations that need only PostgreSQL. Only names, addresses and paths are changed.
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { expect, test } from 'vitest';
import { AS_POSTGRES } from '../../../src/local/process/postgres-account.ts';
import {
  type AgentCommand,
  kornakCommand,
  prepareCluster,
  type TestMember,
  until,
} from '../../support/kornak-cluster.ts';
import { REAL_WORLD } from '../../support/real-world.ts';

/** As the packages run it: as postgres. */
const command: AgentCommand = (file = '') => [
  ...AS_POSTGRES,
  'env',
  '-C',
  dirname(file),
  `HOME=${dirname(file)}`,
  `PG_CLUSTER_CONF_ROOT=${dirname(file)}/etc/postgresql`,
  ...kornakCommand(file),
];

function moved(text: string, member: TestMember, etcd: string): string {
  return text
    .replace(/^name: .*/m, `name: ${member.name}`)
    .replaceAll(/\/(tmp|etc\/postgresql|var\/(lib|log|run)\/postgresql)\b/g, `${member.dir}$&`)
    .replace(/data_dir: (.).*/, (_, first) => `data_dir: ${first === '/' ? member.dataDir : 'data'}`)
    .replaceAll(/:(5432|8008)\b/g, (_, port) => `:${port === '5432' ? member.port : member.apiPort}`)
    .replaceAll(/192\.0\.2\.2\d:2379/g, etcd)
    .replaceAll(/192\.0\.2\.\d+|(0\.0\.0\.0|\*)(?=:)/g, '127.0.0.1');
}

test.for(['patroni-sample', 'linode', 'percona', 'autobase', 'ansible-role-patroni', 'debian'])(
  '%s: a primary and a replica',
  async (name, { skip, onTestFinished }) => {
    skip(
      name === 'debian' && (!existsSync('/usr/share/patroni') || AS_POSTGRES.length === 0),
      "needs root, and the scripts of Debian's patroni",
    );
    const cluster = await prepareCluster({ members: ['a', 'b'], command: () => command });
    onTestFinished(() => cluster.stop());
    for (const member of cluster.members) {
      await writeFile(
        member.file,
        moved(REAL_WORLD.get(name) ?? '', member, new URL(cluster.etcd.endpoints[0] ?? '').host),
      );
      const [program, ...args] = [...AS_POSTGRES, 'mkdir', '-p', 'etc/postgresql', 'var/log/postgresql'];
      execFileSync(program, args, { cwd: member.dir });
    }
    cluster.startAll();
    const streams = until(
      'one streams',
      async () => (await cluster.member('a').api('/cluster')).text.includes('"streaming"'),
      60_000,
    );
    expect(await streams.catch(() => cluster.lastWords())).toBe(true);
    for (const member of cluster.members)
      expect((await member.api('/patroni')).text).not.toMatch(/"settings"|pending_restart/);
  },
);
