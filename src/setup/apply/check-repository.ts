// Tests a repository in a storage service from a node, before the node gets its settings.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { repositoriesOf } from '../../config/features/backup.ts';
import type { JsonRecord } from '../../core/basics/json-record.ts';
import { BACKUP_ERRORS } from '../../errors/features/backup.ts';
import { REBUILD_ERRORS } from '../../errors/features/rebuild.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import { testAccess } from '../../features/repository/pgbackrest/access-test.ts';
import { stanzaOf } from '../../features/repository/pgbackrest/config.ts';
import { writeRepository } from '../../features/repository/pgbackrest/repository.ts';
import { runPgBackRest } from '../../features/repository/pgbackrest/run.ts';
import { settingsFor } from '../../features/repository/settings.ts';
import { programFailure, runProgram } from '../../system/run-program.ts';
import { hostLabel } from '../cluster-file/cluster-spec.ts';
import { memberBackup } from '../cluster-file/repositories.ts';
import { linesOf } from '../observe/host-facts.ts';
import type { Action } from '../plan/step.ts';
import { type CallContext, defineCall } from '../remote/call.ts';
import { binDir as binDirOf } from '../render/layout.ts';
import { secretLine } from '../render/secrets.ts';
import type { StepRunner } from './step-runner.ts';

interface Request {
  readonly cluster: string;
  readonly binDir: string;
  /** `kornak.backup` in the member's file, and in /config. */
  readonly local: JsonRecord;
  readonly shared: JsonRecord;
  readonly isSecond: boolean;
}

/** Only these show that the address or the key is wrong. A service that is slow or throttles may still be a good repository. */
const WRONG_SETTINGS = new Set<string>([BACKUP_ERRORS.accessDenied.code, BACKUP_ERRORS.repositoryUnreachable.code]);

export const TEST_REPOSITORY = defineCall({ name: 'test the repository', user: 'postgres', run: testRepository });

/** Returns a warning, if there is one. */
async function testRepository(request: Request, { deadline }: CallContext): Promise<string | undefined> {
  const { cluster, binDir, local, shared, isSecond } = request;
  const all = settingsFor({ local: { kornak: { backup: local } }, shared: { kornak: { backup: shared } } });
  const [, settings] = repositoriesOf(all).find(([, each]) => (each.isFromSecond === true) === isSecond) ?? [];
  if (settings === undefined) throw new KornakError(BACKUP_ERRORS.notConfigured());
  const dir = await mkdtemp(join(tmpdir(), 'kornak-repository-'));
  try {
    const stanza = stanzaOf(settings, cluster);
    const dataDir = join(dir, 'data');
    const repository = await writeRepository({ settings, stanza, dir }, undefined, deadline);
    const args = ['--no-sync', '--no-locale', '--wal-segsize=1', '--pgdata', dataDir];
    const created = await runProgram({ program: join(binDir, 'initdb'), args, runAs: undefined, deadline });
    if (created.code !== 0) throw new Error(programFailure('initdb', created));
    return await testAccess(repository, dataDir, deadline);
  } finally {
    await rm(dir, { recursive: true, force: true });
  }
}

/** The first repository that has this cluster's stanza. Each stanza has its own encryption, so those of other clusters do not matter. */
export const FIND_STANZAS = defineCall({
  name: 'list the backups in the repository',
  user: 'postgres',
  async run({ cluster, local }: Pick<Request, 'cluster' | 'local'>, { deadline }) {
    const dir = await mkdtemp(join(tmpdir(), 'kornak-repository-'));
    try {
      for (const [, settings] of repositoriesOf(settingsFor({ local: { kornak: { backup: local } }, shared: {} }))) {
        const stanza = stanzaOf(settings, cluster);
        const repository = await writeRepository({ settings, stanza, dir }, undefined, deadline);
        const names = linesOf(await runPgBackRest(repository, { command: 'repo-ls', args: ['backup'], deadline }));
        if (names.includes(stanza)) return { repository: repository.location, found: stanza };
      }
      return undefined;
    } finally {
      await rm(dir, { recursive: true, force: true });
    }
  },
});

/** A key may be unable to list other stanzas, so a failure only warns. pgBackRest writes to no stanza that the passphrase does not open. */
export async function checkRepositoriesAreEmpty(runner: StepRunner): Promise<void> {
  const { spec, secrets, warn } = runner.context;
  const local = memberBackup(spec, (name) => secretLine(secrets, name));
  const result = await runner.tryCall(FIND_STANZAS, { cluster: spec.name, local });
  if (result.kind !== 'answered') warn(`The repository could not be checked for earlier backups: ${result.why}`);
  else if (result.value !== undefined) throw new KornakError(REBUILD_ERRORS.repositoryInUse(result.value));
}

export async function checkRepository(
  runner: StepRunner,
  { isSecond, isRequired, shared }: Action & { readonly kind: 'checkRepository' },
): Promise<void> {
  const { spec, fixed, secrets, warn } = runner.context;
  const local = memberBackup(spec, (name) => secretLine(secrets, name));
  const { name: node } = runner.host;
  const binDir = binDirOf(fixed['postgresql.version']);
  const result = await runner.tryCall(TEST_REPOSITORY, { cluster: spec.name, binDir, local, shared, isSecond });
  if (result.kind === 'answered') {
    if (result.value !== undefined) warn(`On ${node}, ${result.value}.`);
    return;
  }
  const { code, message } = result.problem;
  if (isRequired && WRONG_SETTINGS.has(code))
    throw new KornakError(BACKUP_ERRORS.repositoryUnusable({ host: hostLabel(runner.host), detail: message }));
  warn(`The test of the repository failed on ${node}: ${message}. Check it later with "kornakctl backup status".`);
}
