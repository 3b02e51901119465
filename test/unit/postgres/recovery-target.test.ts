import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { POSTGRES_ERRORS } from '../../../src/errors/postgres.ts';
import { planRecovery } from '../../../src/postgres/jobs/bootstrap/recovery-plan.ts';
import {
  assertRecoverable,
  checkTargetsBeforeWrite,
  recoveryFiles,
} from '../../../src/postgres/access/conf/pending-restore.ts';

type Files = Readonly<Record<string, string>>;

function dataDirWith(files: Files): { readonly dataDir: string } {
  const dataDir = mkdtempSync(join(tmpdir(), 'kornak-restore-'));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(dataDir, name)), { recursive: true });
    writeFileSync(join(dataDir, name), text);
  }
  return { dataDir };
}

const AUTO = 'postgresql.auto.conf';
const TARGET = "recovery_target_name = 'it''s here' # comment\n";
const RESTORED = { 'recovery.signal': '', [AUTO]: TARGET };

describe('starting a directory that was restored by hand', () => {
  test.each<[string, Files]>([
    ['in postgresql.auto.conf', RESTORED],
    ['in postgresql.conf, without = or quotes', { 'recovery.signal': '', 'postgresql.conf': 'RECOVERY_TARGET_XID 7' }],
    ['that is a timeline', { 'recovery.signal': '', [AUTO]: "recovery_target_timeline = '2'" }],
    ['of a standby that has run before', { 'standby.signal': '', [AUTO]: TARGET }],
    ['of a standby that never ran', { 'standby.signal': '', backup_label: '', [AUTO]: TARGET }],
    [
      'in an included directory, overridden by the generated file',
      {
        'recovery.signal': '',
        'postgresql.conf': "include 'postgresql.conf'\ninclude_dir 'conf.d'\nrecovery_target_name = ''",
        'conf.d/pitr.conf': TARGET,
      },
    ],
  ])('is refused with a target %s', async (_, files) => {
    await expect(assertRecoverable(dataDirWith(files))).rejects.toHaveProperty(
      'problem.code',
      POSTGRES_ERRORS.pendingRestore.code,
    );
  });

  test.each<[string, Files]>([
    ['no signal file', { [AUTO]: TARGET }],
    ['a standby that names only a timeline', { 'standby.signal': '', [AUTO]: "recovery_target_timeline = '2'" }],
    ['a standby whose target is overridden', { 'standby.signal': '', [AUTO]: `${TARGET}recovery_target_name = ''` }],
    ['no target', { 'recovery.signal': '', [AUTO]: `# ${TARGET}recovery_target_timeline = latest` }],
  ])('is allowed with %s', async (_, files) => {
    await expect(assertRecoverable(dataDirWith(files))).resolves.toBeUndefined();
  });

  test('is refused with a recovery.conf', async () => {
    await expect(assertRecoverable(dataDirWith({ 'recovery.conf': '' }))).rejects.toHaveProperty(
      'problem.code',
      POSTGRES_ERRORS.legacyRecoveryConf.code,
    );
  });
});

test.each(["recovery_target_timeline = '2'", "recovery_target_xid = '7'"])(
  'a configuration write on a standby logs that it clears %s',
  async (setting) => {
    const notes: unknown[] = [];
    const where = dataDirWith({ 'standby.signal': '', [AUTO]: setting });
    await checkTargetsBeforeWrite({ ...where, note: (text, level) => void notes.push([text, level]) });
    expect(notes).toEqual([[expect.stringContaining(setting), 'WARNING']]);
  },
);

async function plan(files: Files, keepsRecoveryConf: boolean, recoveryConf?: Files) {
  const found = await recoveryFiles(dataDirWith(files));
  const { signal, settings, notes } = planRecovery({ name: 'restore', keepsRecoveryConf, recoveryConf }, found);
  return { signal, settings: Object.fromEntries(settings), notes };
}

describe('a custom bootstrap', () => {
  test.each([
    [true, undefined],
    [false, undefined],
    [true, { restore_command: 'x', recovery_target_action: 'pause' }],
    [false, { restore_command: 'x' }],
  ])('keeps the program’s target (keep_existing_recovery_conf %s, recovery_conf %j)', async (keeps, given) => {
    expect(await plan(RESTORED, keeps, given)).toMatchObject({
      signal: 'recovery.signal',
      settings: { recovery_target_name: "it's here", recovery_target_action: 'promote' },
    });
  });

  test('prefers the configured target, and logs the one that it ignores', async () => {
    const { settings, notes } = await plan(RESTORED, false, { recovery_target_xid: '7' });
    expect(settings).toEqual({ recovery_target_xid: '7', recovery_target_action: 'promote' });
    expect(notes.at(-1)).toContain('ignoring the recovery target recovery_target_name');
  });

  test('refuses two kinds of target when both are to be kept', async () => {
    await expect(plan(RESTORED, true, { recovery_target_xid: '7' })).rejects.toHaveProperty(
      'problem.code',
      POSTGRES_ERRORS.twoRecoveryTargets.code,
    );
  });

  test('makes a primary of a copied standby', async () => {
    const files = { 'standby.signal': '', [AUTO]: "primary_conninfo = 'host=old'" };
    expect((await plan(files, false)).signal).toBeUndefined();
    expect((await plan(files, true)).settings).not.toHaveProperty('primary_conninfo');
  });

  test('refuses a target in recovery.conf', async () => {
    await expect(plan({ 'recovery.conf': TARGET }, false)).rejects.toHaveProperty(
      'problem.code',
      POSTGRES_ERRORS.legacyRecoveryConf.code,
    );
  });
});
