// What the administration commands share: calls to the members' admin feature, and the confirmation of a plan.
import { randomBytes } from 'node:crypto';
import { rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { httpUrlFrom } from '../../../api/client.ts';
import { errorCode } from '../../../config/checks/observed.ts';
import type { ClusterView, Member } from '../../../core/model/cluster.ts';
import type { JsonRecord } from '../../../core/basics/json-record.ts';
import type { Client } from '../../../client/client.ts';
import { callFeature, type FeatureCall } from '../../../client/feature-client.ts';
import type { Session } from '../../../ctl/session.ts';
import { ADMIN_ERRORS } from '../../../errors/features/admin.ts';
import { ADMIN_API } from '../api.ts';
import { readText } from '../hardware.ts';
import { inboxFile, MARKER_FILE } from '../inbox.ts';
import type { AdminStatus } from '../status.ts';
import { Refusal } from '../../../system/refusal.ts';
import { shellQuote } from '../../../system/shell-quote.ts';
import { writeFileIfChanged } from '../../../system/write-file.ts';

export interface ReachedMember {
  readonly member: Member;
  readonly status: AdminStatus;
}

/** Sends a request that contains secrets. */
export type SecretChannel = <Body>(call: FeatureCall<Body>, body: JsonRecord) => Promise<Body>;

/** Slightly longer than the agent waits for the feature. */
const CHANGE_MS = 65_000;
const READ_MS = 30_000;

export function getAdmin<Body>(client: Client, member: Member, call: FeatureCall<Body>): Promise<Body> {
  return callFeature(client, member, { ...call, budgetMs: READ_MS });
}

export function postAdmin<Body>(
  client: Client,
  member: Member,
  call: FeatureCall<Body>,
  body: JsonRecord = {},
): Promise<Body> {
  return callFeature(client, member, { ...call, body, budgetMs: CHANGE_MS });
}

export async function reach(client: Client, member: Member): Promise<ReachedMember> {
  return { member, status: await getAdmin(client, member, ADMIN_API.status) };
}

interface Answers<Answer> {
  readonly answers: readonly Answer[];
  readonly silent: readonly string[];
}

export function warnOn(terminal: Session['terminal']): (error: Refusal) => void {
  return ({ message }) => terminal.talk(`Warning: ${message}`);
}

/** Like `collectAnswers`, and prints the errors as warnings. */
export function askMembers<Answer>(
  members: readonly Member[],
  ask: (member: Member) => Promise<Answer>,
  { terminal }: Session,
): Promise<Answers<Answer>> {
  return collectAnswers(members, ask, warnOn(terminal));
}

/** Asks all members at once. Returns the answers, and reports why the other members gave none. */
export async function collectAnswers<Answer>(
  members: readonly Member[],
  ask: (member: Member) => Promise<Answer>,
  onError: (error: Refusal) => void,
): Promise<Answers<Answer>> {
  const results = await Promise.allSettled(members.map(ask));
  const refusals = results.flatMap((result) => (result.status === 'rejected' ? [result.reason as unknown] : []));
  for (const error of refusals) {
    if (!(error instanceof Refusal)) throw error;
    onError(error);
  }
  return {
    answers: results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : [])),
    silent: members.filter((_, index) => results[index]?.status === 'rejected').map(({ name }) => name),
  };
}

export function leaderOf(cluster: string, { members, leader }: ClusterView): Member {
  const found = members.find(({ name }) => name === leader?.name);
  if (found === undefined) throw new Refusal(ADMIN_ERRORS.noLeader({ cluster }));
  return found;
}

/** Undefined unless the member's REST API uses both TLS and authentication. */
export function remoteChannel(client: Client, { member, status }: ReachedMember): SecretChannel | undefined {
  const isTls = httpUrlFrom(member.data.apiUrl ?? '')?.protocol === 'https:';
  return isTls && status.accepts_secrets ? (call, body) => postAdmin(client, member, call, body) : undefined;
}

/** Undefined unless the member runs on this machine, and this user may enter its state directory. */
export async function localChannel(
  client: Client,
  { member, status: { inbox } }: ReachedMember,
): Promise<SecretChannel | undefined> {
  if (!inbox.dir.endsWith('/features/admin') || (await readText(join(inbox.dir, MARKER_FILE))) !== inbox.marker)
    return undefined;
  const { uid, gid } = await stat(inbox.dir);
  const owner = process.getuid?.() === 0 ? { uid, gid } : undefined;
  return async (call, body) => {
    const id = randomBytes(16).toString('hex');
    const file = inboxFile(inbox.dir, id);
    try {
      await writing(file, () => writeFileIfChanged({ path: file, mode: 0o600, owner }, JSON.stringify(body)));
      return await postAdmin(client, member, call, { inbox: id });
    } finally {
      await rm(file, { force: true });
    }
  };
}

/** Turns a failure of the file system into a Refusal. */
export function writing<T>(path: string, write: () => Promise<T>): Promise<T> {
  return write().catch((error: unknown) => {
    throw new Refusal(ADMIN_ERRORS.cannotWrite({ path, detail: errorCode(error) }));
  });
}

/** kornakctl as it is called on that member. */
export function ctlOn({ config_paths: [file] }: AdminStatus): string {
  return file === undefined ? 'kornakctl' : `kornakctl -c ${shellQuote(file)}`;
}
