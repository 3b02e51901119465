import { readFile, writeFile } from 'node:fs/promises';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { LONG_LEASE } from '../../support/cluster-fixtures.ts';
import { PASSWORDS, prepareCluster, TestMember, type TestCluster, until } from '../../support/kornak-cluster.ts';
import { freePorts } from '../../../src/local/network/ports.ts';
import { mkdir, chown, stat } from 'node:fs/promises';
import { join } from 'node:path';

describe('joining a cluster', () => {
  let cluster: TestCluster;
  beforeAll(async () => {
    cluster = await prepareCluster({ members: ['a', 'b'], seed: false, dcs: { kornak: LONG_LEASE } });
    cluster.startAll();
    await cluster.streaming();
  });
  afterAll(() => cluster.stop());

  /** Creates the configuration file and directory of an additional member. */
  async function stranger(name: string, change: (file: Record<string, unknown>) => void): Promise<TestMember> {
    const [port = 0, apiPort = 0] = await freePorts(2);
    const member = new TestMember({ name, dir: join(cluster.dir, name), port, apiPort });
    await mkdir(member.dir, { recursive: true });
    const owner = await stat(cluster.member('a').dir);
    await chown(member.dir, owner.uid, owner.gid);
    const text = await readFile(cluster.member('b').file, 'utf8');
    const moved = text
      .replaceAll(`127.0.0.1:${cluster.member('b').port}`, `127.0.0.1:${port}`)
      .replaceAll(`127.0.0.1:${cluster.member('b').apiPort}`, `127.0.0.1:${apiPort}`)
      .replaceAll(cluster.member('b').dir, member.dir);
    const file = JSON.parse(moved) as Record<string, unknown>;
    file['name'] = name;
    change(file);
    await writeFile(member.file, JSON.stringify(file));
    return member;
  }

  test('a data directory of another cluster is refused', async () => {
    const foreigner = await stranger('foreigner', (file) => {
      file['scope'] = 'elsewhere';
    });
    foreigner.start();
    await until('it serves a cluster of its own', async () => (await foreigner.api('/primary')).status === 200);
    foreigner.signal('SIGTERM');
    expect(await foreigner.exited()).toBe(0);
    const file = JSON.parse(await readFile(foreigner.file, 'utf8')) as Record<string, unknown>;
    await writeFile(foreigner.file, JSON.stringify({ ...file, scope: cluster.scope }));
    foreigner.start();
    expect(await foreigner.exited()).toBe(1);
    expect(await foreigner.log()).toMatch(/system identifier/);
    await cluster.streaming();
  });

  test('a wrong superuser password is refused with a hint, and PostgreSQL stays stopped', async () => {
    const member = cluster.member('b');
    member.signal('SIGTERM');
    expect(await member.exited()).toBe(0);
    const right = await readFile(member.file, 'utf8');
    await writeFile(member.file, right.replace(PASSWORDS.superuser, 'not-the-one'));
    member.start();
    expect(await member.exited()).toBe(1);
    expect(await member.log()).toMatch(
      /password authentication failed.*\s+hint.*postgresql\.authentication\.superuser/,
    );
    expect(await member.postgresPids()).toEqual([]);
    await writeFile(member.file, right);
    member.start();
    await cluster.streaming();
  });
});
