import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { buildPackage, hasPrograms } from './build-package.ts';
import { factsIn, runGuest } from './guest.ts';

const canRun = process.getuid?.() === 0 && hasPrograms('qemu-system-x86_64', 'debootstrap', 'micromamba');
const GUEST_MS = Number(process.env['KORNAK_TEST_GUEST_SECONDS'] ?? 3_000) * 1_000;

describe.skipIf(!canRun)('under systemd', { timeout: 2 * GUEST_MS, retry: 0 }, () => {
  let dir: string;
  let installed: string;

  beforeAll(async () => {
    dir = await mkdtemp(join(tmpdir(), 'kornak-systemd-'));
    installed = await buildPackage(dir, '0.1.0');
  }, GUEST_MS);
  afterAll(() => rm(dir, { recursive: true, force: true }));

  async function outputOf(script: string, files: readonly string[]): Promise<string> {
    const scripts = [script, 'guest-helpers.sh'].map((name) => join(import.meta.dirname, name));
    const output = await runGuest(await mkdtemp(join(dir, 'guest-')), [...scripts, ...files], GUEST_MS);
    if (process.env['KORNAK_TEST_VERBOSE'] !== undefined) console.log(output);
    return output;
  }

  test('PostgreSQL survives a killed agent and a package upgrade', async () => {
    const output = await outputOf('scenario.sh', [installed, await buildPackage(dir, '0.1.1')]);

    expect(factsIn(output), `the guest printed:\n${output}`).toEqual({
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
  });
});
