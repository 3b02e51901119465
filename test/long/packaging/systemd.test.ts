import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { buildPackage, hasPrograms } from './build-package.ts';
import { runGuest } from './guest.ts';

const canRun = process.getuid?.() === 0 && hasPrograms('qemu-system-x86_64', 'debootstrap', 'micromamba');
const GUEST_MS = 3_000_000;

test.skipIf(!canRun)(
  'under systemd, PostgreSQL survives a killed agent and a package upgrade',
  { timeout: 2 * GUEST_MS, retry: 0 },
  async () => {
    const dir = await mkdtemp(join(tmpdir(), 'kornak-systemd-'));
    onTestFinished(() => rm(dir, { recursive: true, force: true }));
    const packages = [await buildPackage(dir, '0.1.0'), await buildPackage(dir, '0.1.1')];
    const output = await runGuest(dir, [...packages, join(import.meta.dirname, 'scenario.sh')], GUEST_MS);
    const facts = Object.fromEntries(
      [...output.matchAll(/^fact (\w+)=(.*)$/gm)].map(([, name, value]) => [name, value]),
    );
    expect(facts, `the guest printed:\n${output}`).toEqual({
      host_has_node: 'no',
      status: 'primary in guest, running, timeline 1, holds the leader lock',
      alias: 'kornak.service',
      agent_oom: '-900',
      postgres_oom: '0',
      patronictl_lists: 'yes',
      journal_has_warnings: 'yes',
      journal_shows_info_as_warning: 'no',
      journal_follows_alias: 'no',
      same_postmaster_after_kill: 'yes',
      same_postmaster_after_upgrade: 'yes',
      agent_runs_deleted_files: 'no',
      row: '42',
      postgres_runs_after_purge: 'no',
      data_and_configuration_kept: 'yes',
      links_left: 'no',
    });
  },
);
