// Saves the passwords that a command has changed on the nodes: in the secrets directory, and in its encrypted file.
import { join } from 'node:path';
import { secretFromText } from '../../config/sources/secret-files.ts';
import { TEAM_ERRORS } from '../../errors/features/team.ts';
import { AGENT_ROLES } from '../../features/admin/agent-roles.ts';
import { errorText } from '../../features/query.ts';
import type { Host } from '../../setup/cluster-file/cluster-spec.ts';
import { passwordsOnHosts, userPasswordName } from '../../setup/credentials/complete-secrets.ts';
import { secretsDirOf } from '../../setup/credentials/directory.ts';
import { withAppliedPasswords } from '../../setup/credentials/history.ts';
import { REPLACEMENT_FILE } from '../../setup/credentials/names.ts';
import { newerOnHosts } from '../../setup/credentials/revisions.ts';
import { loadSecrets, storeSecrets } from '../../setup/credentials/store.ts';
import type { ObservedHost } from '../../setup/observe/facts.ts';
import { type Observer, readFacts } from '../../setup/observe/observe.ts';
import type { Secrets } from '../../setup/render/secrets.ts';
import { commitLine } from '../../setup/sync-secrets.ts';
import { Refusal } from '../../system/refusal.ts';
import { shellCommand } from '../../system/shell-quote.ts';
import { hasOption } from './invocation.ts';
import type { Job, Request } from './job.ts';

interface Change {
  /** Throws if this machine cannot know them. */
  readonly passwords: (node: ObservedHost) => Secrets;
  readonly remedy: string;
}

/** Returns what to tell the user. It never throws, because the command has succeeded, and needs no secrets. */
export async function saveChangedSecrets(
  run: { readonly request: Request; readonly job: Job },
  host: Host,
  observer: Observer,
): Promise<string | undefined> {
  const { spec } = observer;
  const dir = secretsDirOf(run.request.file, spec.name);
  const change = changeOf(run.request, run.job, observer, dir);
  if (change === undefined) return undefined;
  try {
    const stored = await loadSecrets(dir, spec);
    // `setup replace-secrets` keeps track of both the old and the new passwords.
    if (!stored.has('ca.crt') || stored.has(REPLACEMENT_FILE)) return undefined;
    const node = await readFacts(host, observer);
    if (!('facts' in node)) throw new Refusal(node);
    const newer = newerOnHosts(stored, [node]);
    if (newer.length > 0) throw new Refusal(TEAM_ERRORS.olderSecrets({ dir, names: newer.join(', ') }));
    const files = withAppliedPasswords(stored, change.passwords(node));
    if (files.size === 0) return undefined;
    await storeSecrets(dir, spec, files);
    return spec.recipients.length === 0 ? `Updated ${dir}.` : commitLine(dir);
  } catch (error) {
    return `Warning: ${dir} was not updated: ${errorText(error)}. ${change.remedy}.`;
  }
}

function changeOf(request: Request, job: Job, { spec }: Observer, dir: string): Change | undefined {
  const apply = shellCommand('kornakctl', 'setup', 'apply', request.file);
  if (request.name === 'secrets rotate' && !hasOption(request, '--abort'))
    return { passwords: agentPasswords, remedy: `"${apply}" copies the new passwords from the hosts` };
  const user = spec.users.find(({ name }) => name === request.command.args[0]);
  if (request.name !== 'user password' || user === undefined) return undefined;
  const name = userPasswordName(user.name);
  const passwords = (): Secrets => {
    const text = [...job.inputs.values()].at(-1);
    if (text === undefined) throw new Error('without --password-file, only the node reads the password');
    return new Map([[name, `${secretFromText(String(text))}\n`]]);
  };
  return { passwords, remedy: `Write the password into ${join(dir, name)}, and run "${apply}"` };
}

function agentPasswords(node: ObservedHost): Secrets {
  return new Map([...passwordsOnHosts([node])].filter(([name]) => AGENT_ROLES.some((it) => name === `${it}.password`)));
}
