import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { load } from '../../../src/config/load.ts';
import { valueAt } from '../../../src/config/sources/config-document.ts';
import { postgresIfItControls } from '../../../src/system/named-programs.ts';
import { packageRoot } from '../../../src/system/package-root.ts';

async function ownAddress(): Promise<string> {
  const server = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

describe.skipIf(process.getuid?.() !== 0)('root, with a file that postgres can change', { timeout: 60_000 }, () => {
  let dir: string;
  const shell = (text: string) => execFileSync('bash', ['-ec', text], { cwd: dir });
  const run = (program: string, ...args: string[]) =>
    spawnSync(process.execPath, [join(packageRoot(), 'bin', program), ...args], { cwd: dir, encoding: 'utf8' });

  beforeEach(() => {
    dir = mkdtempSync('/tmp/kornak-named-');
    shell(`umask 022; chmod 755 .; mkdir etc bin data; echo 15 >data/PG_VERSION; touch etc/member.yml; install -m 666 /dev/null users
      printf '#!/bin/sh\\nid -un >>${dir}/users\\n' >bin/postgres; chmod +x bin/postgres
      for name in initdb pg_controldata pg_basebackup; do cp bin/postgres bin/$name; done`);
  });
  afterEach(() => rmSync(dir, { recursive: true }));

  it.each([
    ['chgrp postgres etc/member.yml', 'etc/member.yml', undefined],
    ['chmod g+w etc', 'etc/member.yml', undefined],
    ['chmod 1777 etc', 'etc/member.yml', undefined],
    ['ln -s /dev/null empty', 'empty', undefined],
    ['chmod 1777 etc', 'etc', 'postgres'],
    ['chown postgres etc/member.yml', 'etc', 'postgres'],
    ['chown postgres .', 'etc/member.yml', 'postgres'],
    ['chgrp postgres etc; chmod g+w etc', 'etc/member.yml', 'postgres'],
    ['chown postgres data; ln -s ../etc data/link; ln -s data/link/member.yml link', 'link', 'postgres'],
  ])('after "%s", runs what %s names as %s', (change, path, user) => {
    shell(change);
    expect(postgresIfItControls(join(dir, path))?.user).toBe(user);
  });

  describe.each(['postgres', 'root'])("a member's file of %s", (owner) => {
    it.each(['kornakctl -c etc/member.yml backup list --repository data', 'kornak --validate-config etc/member.yml'])(
      'lets %s run its programs only with those rights',
      async (command) => {
        const [etcd, api, postgres] = await Promise.all([ownAddress(), ownAddress(), ownAddress()]);
        writeFileSync(
          join(dir, 'etc/member.yml'),
          `{scope: shop, name: a, etcd3: {host: "${etcd}"}, restapi: {listen: "${api}"}, kornak: {backup: {program: ${dir}/bin/postgres}},
          postgresql: {listen: "${postgres}", data_dir: ${dir}/data, bin_dir: ${dir}/bin, authentication: {replication: {username: r}}}}`,
        );
        shell(`chown ${owner} etc/member.yml`);
        const [program = '', ...args] = command.split(' ');
        const { stdout, stderr } = run(program, ...args);
        expect(readFileSync(join(dir, 'users'), 'utf8'), stdout + stderr).toMatch(new RegExp(`^(${owner}\n)+$`));
      },
    );
  });

  it.each([
    ['postgres', 'chmod 600 secret', undefined],
    ['postgres', 'chmod 600 secret; mv secret real; ln -s real secret', undefined],
    ['postgres', 'chgrp postgres secret; chmod 640 secret', 'hunter2'],
    ['root', 'chmod 600 secret', 'hunter2'],
  ])('reads a secret for a file of %s after "%s" as %s', async (owner, change, expected) => {
    shell(`echo hunter2 >secret; ${change}
      echo '{etcd3: {username: kornak, password_file: ${dir}/secret}}' >etc/member.yml; chown ${owner} etc/member.yml`);
    const { document, findings } = await load([join(dir, 'etc/member.yml')], {});
    expect(valueAt(document, ['etcd3', 'password'])).toBe(expected);
    expect(JSON.stringify(findings).includes('readable by postgres')).toBe(expected === undefined);
  });

  it('does not give it to ssh', () => {
    shell(`echo 'ProxyCommand ${dir}/bin/postgres' >ssh; chown postgres ssh
      echo '{cluster: shop, nodes: {a: 192.0.2.1}, ssh: {config_file: ssh}}' >cluster.yml`);
    expect(run('kornakctl', 'setup', 'plan', 'cluster.yml').stderr).toContain('KN2754');
    expect(readFileSync(join(dir, 'users'), 'utf8')).toBe('');
  });
});
