// Saves the passwords that a command has changed on the nodes: in the secrets directory, and in its encrypted file.
import { join } from 'node:path';
import { secretFromText } from '../../config/sources/secret-files.ts';
import { reasonOf } from '../../core/basics/thrown.ts';
import { TEAM_ERRORS } from '../../errors/features/team.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import type { Problem } from '../../errors/problem.ts';
import { AGENT_ROLES } from '../../features/admin/agent-roles.ts';
import type { ClusterSpec } from '../../setup/cluster-file/cluster-spec.ts';
import { passwordsOnHosts, userPasswordName } from '../../setup/credentials/complete-secrets.ts';
import { secretsDirOf } from '../../setup/credentials/directory.ts';
import { withAppliedPasswords } from '../../setup/credentials/history.ts';
import { REPLACEMENT_FILE } from '../../setup/credentials/names.ts';
import { newerOnHosts } from '../../setup/credentials/revisions.ts';
import { nextName } from '../../setup/credentials/secrets-replacement.ts';
import { isUpToDate, loadSecrets, readCopies, storeSecrets } from '../../setup/credentials/store.ts';
import type { ObservedHost } from '../../setup/observe/facts.ts';
import { rebuildOn } from '../../setup/observe/rebuild-record.ts';
import { secretLine, type Secrets } from '../../setup/render/secrets.ts';
import { commitLine } from '../../setup/sync-secrets.ts';
import { Refusal } from '../../system/refusal.ts';
import { shellCommand } from '../../system/shell-quote.ts';
import { hasOption } from './invocation.ts';
import type { Job, Request } from './job.ts';

interface Finished {
  readonly request: Request;
  readonly job: Pick<Job, 'inputs'>;
  readonly spec: ClusterSpec;
  /** Reads the node that ran the command. */
  readonly readNode: () => Promise<ObservedHost | Problem>;
}

interface Change {
  /** Throws if this machine cannot know them. */
  readonly passwords: (node: ObservedHost) => Secrets;
  readonly remedy: string;
}

/** Returns what to tell the user. It never throws, because the command has succeeded, and needs no secrets. */
export async function saveChangedSecrets(finished: Finished): Promise<string | undefined> {
  const dir = secretsDirOf(finished.request.file, finished.spec.name);
  const change = rotation(finished) ?? passwordChange(finished, dir);
  if (change === undefined) return undefined;
  return save(change, finished, dir).catch((error: unknown) =>
    [
      `Warning: ${dir} was not updated: ${reasonOf(error)}`,
      ...(error instanceof KornakError ? [`  hint: ${error.problem.hint}`] : []),
      change.remedy,
    ].join('\n'),
  );
}

async function save(change: Change, { request, spec, readNode }: Finished, dir: string): Promise<string | undefined> {
  const stored = await loadSecrets(dir, spec);
  if (!stored.has('ca.crt')) return undefined;
  const node = await readNode();
  if (!('facts' in node)) throw new Refusal(node);
  if (rebuildOn([node])?.isRehearsal === true)
    return `Note: ${dir} was not updated, because a rehearsal may share it with the original cluster.`;
  const newer = newerOnHosts(stored, [node]);
  if (newer.length > 0) throw new Refusal(TEAM_ERRORS.olderSecrets({ dir, names: newer.join(', ') }));
  const passwords = change.passwords(node);
  if (stored.has(REPLACEMENT_FILE)) {
    // The replacement saves its own passwords when it finishes.
    if ([...passwords.keys()].every((name) => secretLine(passwords, name) === secretLine(stored, nextName(name))))
      return undefined;
    throw new Error(`secrets are being replaced; first run "${setupCommand('replace-secrets', request)} --finish"`);
  }
  const isShared = spec.recipients.length > 0;
  // No prompt has shown other changes, such as a new recipient, so they must not reach the encrypted file.
  if (isShared && !isUpToDate((await readCopies(dir, spec)).shared, stored))
    throw new Error(
      `some secrets or recipients are not shared yet; "${setupCommand('sync-secrets', request)} --dry-run" lists them`,
    );
  const files = withAppliedPasswords(stored, passwords);
  if (files.size === 0) return undefined;
  await storeSecrets(dir, spec, files);
  return isShared ? commitLine(dir) : `Updated ${dir}.`;
}

function rotation({ request }: Finished): Change | undefined {
  if (request.name !== 'secrets rotate' || hasOption(request, '--abort')) return undefined;
  const passwords = (node: ObservedHost): Secrets => {
    if (request.options.some(({ flag, value }) => flag === '--skip' && value === node.name))
      throw new Error(`the command ran on ${node.name}, which keeps the old passwords`);
    return agentPasswords(node);
  };
  return { passwords, remedy: `To copy the new passwords from the hosts, run: ${setupCommand('apply', request)}` };
}

function passwordChange({ request, job, spec }: Finished, dir: string): Change | undefined {
  const user = spec.users.find(({ name }) => name === request.command.args[0]);
  const isOtherCluster = request.options.some(({ flag, value }) => flag === '--cluster' && value !== spec.name);
  if (request.name !== 'user password' || user === undefined || isOtherCluster) return undefined;
  const name = userPasswordName(user.name);
  const passwords = (): Secrets => {
    const text = [...job.inputs.values()].at(-1);
    if (text === undefined) throw new Error('only a password from a file is saved');
    return new Map([[name, `${secretFromText(String(text))}\n`]]);
  };
  return {
    passwords,
    remedy: `Write the password into ${join(dir, name)}, and run: ${setupCommand('apply', request)}`,
  };
}

function setupCommand(name: string, { file }: Request): string {
  return shellCommand('kornakctl', 'setup', name, file);
}

function agentPasswords(node: ObservedHost): Secrets {
  return new Map([...passwordsOnHosts([node])].filter(([name]) => AGENT_ROLES.some((it) => name === `${it}.password`)));
}
