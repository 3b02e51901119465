// `kornakctl setup init` for a new cluster: writes the cluster file and its secrets from answers or flags.
import { existsSync } from 'node:fs';
import { access, constants, writeFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { featureSettingsOf } from '../config/features/feature-settings.ts';
import { InvalidValue } from '../config/settings/declaration.ts';
import { passwordHashText } from '../config/values/password-hash.ts';
import type { JsonRecord } from '../core/basics/json-record.ts';
import type { Terminal } from '../ctl/terminal/terminal.ts';
import { SETUP_ERRORS } from '../errors/features/setup.ts';
import { newPasswordHash } from '../features/dashboard/server/passwords.ts';
import { generatePassword } from '../postgres/access/sql/password-verifier.ts';
import { Refusal } from '../system/refusal.ts';
import { shellQuote } from '../system/shell-quote.ts';
import { withSecrets } from './cluster-file/feature-sections.ts';
import { InvalidClusterFile } from './cluster-file/invalid-file.ts';
import { decodeClusterFile, decodeClusterMap } from './cluster-file/read-cluster-file.ts';
import { lifecycleNotes } from './cluster-file/repositories.ts';
import { commentedFile } from './cluster-file/sample-file.ts';
import { mapAt } from './cluster-file/setting-paths.ts';
import { secretLine, type Secrets } from './render/secrets.ts';
import { accessing } from './cluster-file/accessing.ts';
import { readSecrets, saveSecrets, secretsDirOf } from './credentials/directory.ts';
import { unquoted } from './init-machines.ts';
import { PASSPHRASE } from './init-destinations.ts';
import type { Topic } from './init-interview.ts';
import { TOPICS } from './init-questions.ts';
import type { InitFlags } from './commands.ts';

interface Request {
  readonly path: string;
  readonly flags: InitFlags;
  readonly isInteractive: boolean;
}

interface Draft {
  readonly file: JsonRecord;
  /** Those that were typed. */
  readonly secrets: Secrets;
}

const ATTEMPTS_MAX = 10;
const ADMIN = { password: 'dashboard-admin.password', hash: 'dashboard-admin.hash' };
const PAUSE_CHOICE = `A primary that is silent for about a second is replaced, which ends its sessions. If your provider pauses machines,
as in a live migration, enable "pause_tolerance: 5s" in the file. Clients then only wait during such a pause,
but a failover after a power loss takes about 6 s longer.`;
const FIREWALL_NOTE = `The firewall is on. It never filters SSH, but it closes other programs' TCP ports to the public network,
except for those in firewall.public_ports.`;

/** Contacts only the database to import, writes nothing before the last answer, and replaces no file or secret. */
export async function initNew(request: Request, terminal: Terminal): Promise<void> {
  const { path, isInteractive } = request;
  if (existsSync(path)) throw new Refusal(SETUP_ERRORS.outputExists({ path }));
  await accessing(path, () => access(dirname(path), constants.W_OK));
  const flags = isInteractive ? request.flags : { backup: 'none', alert: 'none', ...request.flags };
  // The placeholder lets the name be checked before the machines are known.
  let draft: Draft = { file: { cluster: '', nodes: { pg1: '192.0.2.1' } }, secrets: new Map() };
  for (const topic of TOPICS) draft = await withValidAnswer(draft, topic, { ...request, flags }, terminal);

  const dashboard = { users: { admin: { role: 'operator', password: { secret: ADMIN.hash } } } };
  const dir = secretsDirOf(path, String(draft.file['cluster']));
  const secrets = await withGenerated(draft, await readSecrets(dir));
  await saveSecrets(dir, secrets);
  await accessing(path, () => writeFile(path, commentedFile({ ...draft.file, dashboard }), { flag: 'wx' }));

  terminal.out(`${isInteractive ? '\n' : ''}Wrote ${path}, and its secrets in ${dir}.`);
  if ('backup' in draft.file)
    terminal.out(`Keep a copy of that directory elsewhere: no backup can be restored without its ${PASSPHRASE}.`);
  for (const note of lifecycleNotes(decodeClusterMap(draft.file))) terminal.out(note);
  for (const name of missingSecrets(draft.file, secrets))
    terminal.out(`A secret is still missing. Write it into ${shellQuote(join(dir, name))}`);
  if (flags.pauseTolerance === undefined) terminal.out(PAUSE_CHOICE);
  if (!isInteractive && draft.file['firewall'] !== false) terminal.out(FIREWALL_NOTE);
  terminal.out('If the machines are new, log in to each with ssh once, to accept its host key.');
  terminal.out(`Next, run "kornakctl setup apply ${shellQuote(path)}". It shows its plan, and asks before any change.`);
  for (const name of Object.keys(mapAt(draft.file, ['databases'])))
    terminal.out(`Then run "kornakctl -c ${shellQuote(path)} import --from URL --database ${name}".`);
}

/** Asks again after a mistake, unless it may be in a flag. */
async function withValidAnswer(draft: Draft, topic: Topic, request: Request, terminal: Terminal): Promise<Draft> {
  const canRepeat = request.isInteractive && topic.flags.every((flag) => request.flags[flag] === undefined);
  try {
    return await untilValid(() => withAnswer(draft, topic, request, terminal), canRepeat, terminal);
  } catch (error) {
    throw new Refusal(SETUP_ERRORS.invalidAnswer({ topic: topic.title, detail: mistakeIn(error) }));
  }
}

async function untilValid<T>(questions: () => Promise<T>, canRepeat: boolean, terminal: Terminal): Promise<T> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await questions();
    } catch (error) {
      if (!canRepeat || attempt === ATTEMPTS_MAX) throw error;
      terminal.talk(`Error: ${mistakeIn(error)}`);
    }
  }
}

/** Throws the error again unless an answer caused it. */
function mistakeIn(error: unknown): string {
  // Its own message names a file that does not exist yet.
  if (error instanceof InvalidClusterFile) return error.mistakes.join('\n  ');
  if (error instanceof InvalidValue || error instanceof Refusal) return error.message;
  throw error;
}

/** Throws unless the file is still valid with the answer. */
async function withAnswer(draft: Draft, topic: Topic, request: Request, terminal: Terminal): Promise<Draft> {
  const { path, flags, isInteractive } = request;
  const secrets = new Map(draft.secrets);
  const sections = await topic.sections({
    flags,
    file: draft.file,
    isInteractive,
    ask: async (question, fallback = '') =>
      isInteractive ? unquoted(await terminal.ask(question, fallback || undefined)) : fallback,
    askHidden: async (question) => (isInteractive ? terminal.askSecret(question) : ''),
    untilValid: (questions) => untilValid(questions, isInteractive, terminal),
    note: (text) => terminal.out(text),
    pathInFile: (given) => (/^[~/]/.test(given) ? given : relative(dirname(path), given)),
    askSecret: async (name, question, isFile, checked) => {
      if (!isInteractive) return;
      const dir = secretsDirOf(path, String(draft.file['cluster']));
      if (secretLine(await readSecrets(dir), name) !== '') return terminal.out(`${question}: using ${join(dir, name)}`);
      const answer = isFile
        ? await terminal.ask(`${question} (empty to add it later)`)
        : await terminal.askSecret(`${question} (not shown; empty to add it later)`);
      if (answer.trim() === '') return;
      const value = isFile
        ? await terminal.read(
            unquoted(answer)
              .replaceAll('\\ ', ' ')
              .replace(/^~(?=\/)/, homedir),
          )
        : answer;
      secrets.set(name, `${checked(value.trim())}\n`);
    },
  });
  const file = { ...draft.file, ...sections };
  decodeClusterFile({ map: file, places: new Map(), findings: [] }, path);
  // A channel's URL or token has a form that can be checked.
  if ('alerts' in sections && missingSecrets(sections, secrets).length === 0) {
    const kornak = withSecrets(sections, (name) => secretLine(secrets, name));
    const decoded = featureSettingsOf({ local: { kornak }, shared: {} }, 'alerts');
    if ('errors' in decoded) throw new InvalidValue(decoded.errors.join('; '));
  }
  return { file, secrets };
}

function missingSecrets({ backup, alerts }: JsonRecord, secrets: Secrets): readonly string[] {
  const names: string[] = [];
  withSecrets({ backup, alerts }, (name) => {
    names.push(name);
    return name;
  });
  return names.filter((name) => secretLine(secrets, name) === '');
}

/** Adds the backups' passphrase and the dashboard's login, unless they are stored. `apply` generates the others. */
async function withGenerated(draft: Draft, stored: Secrets): Promise<Secrets> {
  const secrets = new Map([...stored, ...draft.secrets]);
  const lacks = (name: string): boolean => secretLine(secrets, name) === '';
  if ('backup' in draft.file && lacks(PASSPHRASE)) secrets.set(PASSPHRASE, `${generatePassword()}\n`);
  if (!lacks(ADMIN.hash)) return secrets;
  if (lacks(ADMIN.password)) secrets.set(ADMIN.password, `${generatePassword()}\n`);
  const hash = await newPasswordHash(secretLine(secrets, ADMIN.password));
  return secrets.set(ADMIN.hash, `${passwordHashText(hash)}\n`);
}
