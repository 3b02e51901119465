// A restore that a release began is finished and undone by this version. Only the previous release keeps running beside it.
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { PACKAGE_ROOT } from '../../../src/local/paths.ts';
import { until } from '../../support/kornak-cluster.ts';
import { ctl, now, orderCount, restore, scratchDirectory, withBaseBackup } from '../../support/restores.ts';
import { BUILD_TIMEOUT_MS, buildRelease, historyHasRelease, PREVIOUS_RELEASE } from './released-checkout.ts';

/** 0.7.0 and 0.8.0 stored a restore as 0.9.0 did, and 0.10.0 and 0.11.0 as 0.12.0 did. */
const RELEASES = ['0.2.0', '0.4.0', '0.5.0', '0.6.0', '0.9.0', '0.12.0', '0.13.0'] as const;

test.skipIf(!historyHasRelease('0.2.0')).each(RELEASES)(
  'a restore that %s left with a stopped cluster can be completed and undone',
  { timeout: BUILD_TIMEOUT_MS + 300_000 },
  async (version) => {
    const release = await buildRelease(version);
    const gate = scratchDirectory();
    const hold = `[ "$1" = --archive ] && [ -e ${gate}/closed ] && : > ${gate}/reached && while [ -e ${gate}/closed ]; do sleep 0.1; done && exit 1`;
    writeFileSync(`${gate}/cp`, `#!/bin/sh\n${hold}\nexec /bin/cp "$@"\n`, { mode: 0o755 });
    const upgraded = new Set<string>();
    const { cluster, leader, source } = await withBaseBackup({
      command:
        (name) =>
        (...args) => [
          'env',
          `PATH=${gate}:${process.env['PATH']}`,
          process.execPath,
          join(upgraded.has(name) ? PACKAGE_ROOT : release, 'bin/kornak'),
          ...args,
        ],
    });
    const counts = () => Promise.all(cluster.members.map((member) => orderCount(member)));
    const target = await now(leader);
    await leader.sql('delete from orders where id > 10');
    writeFileSync(`${gate}/closed`, '');
    const first = leader.ctl('restore', '--force', '--to-time', target, ...source);
    await until('the copy is promoted', () => existsSync(`${gate}/reached`), 60_000);

    const replaced = version === PREVIOUS_RELEASE ? [leader] : cluster.members;
    for (const member of replaced) await member.killAgent();
    for (const member of replaced) {
      upgraded.add(member.name);
      member.start();
    }
    await until('the new agent answers', async () => (await leader.api('/kornak/restore/status')).status === 200);
    rmSync(`${gate}/closed`, { force: true });

    expect((await first).code).toBe(1);
    await restore(leader, '--resume');
    await cluster.healthy();
    expect(await counts()).toEqual([1000, 1000]);
    await restore(leader, '--undo');
    expect(await counts()).toEqual([10, 10]);
    expect(await ctl(leader, 'operations')).toMatch(/undo.*succeeded/);
  },
);
