import { backOffMs } from '../core/model/back-off.ts';
import { keysBelow } from '../core/layout/keys.ts';
import { slotNameOf } from '../core/basics/slot-name.ts';
import { decodeMember } from '../core/layout/member-key.ts';
import { AGENT_ERRORS } from '../errors/agent.ts';
import type { Log } from '../ports/log.ts';
import type { Store } from '../ports/store.ts';
import { type ApiClientOptions, withPath } from '../api/client.ts';
import { httpGet } from './http-get.ts';
import type { OtherMember } from './release-check.ts';
import { isLoginRefusal } from '../store/login-refusal.ts';
import { Refusal } from '../system/refusal.ts';

export interface NameCheck {
  readonly store: Store;
  readonly log: Log;
  readonly storePrefix: string;
  readonly name: string;
  readonly access?: ApiClientOptions;
  /** Ends the wait for an unreachable etcd. */
  readonly isOver: () => boolean;
  readonly sleep: (ms: number) => Promise<void>;
}

const readMs = 3_000;
const livenessMs = 3_000;
const againMsMax = 10_000;

/**
 * Refuses a name that a running member has, because the two would overwrite each other's keys. A key left by a previous run of
 * this agent does not count: its REST API is not listening yet. Waits for etcd without a time limit. Returns the other members.
 */
export async function checkName(check: NameCheck): Promise<readonly OtherMember[]> {
  const { store, log, name, isOver, sleep } = check;
  const { members } = keysBelow(check.storePrefix);
  for (let attempt = 1; !isOver(); attempt += 1) {
    const answer = await store.range(members, { budgetMs: readMs });
    if (answer.kind === 'ok') {
      const all = answer.keyValues.map(({ key, value }) => ({
        name: key.slice(members.length),
        data: decodeMember(value).value,
      }));
      const others = all.filter((member) => member.name !== name);
      refuseSlotClash(others, name);
      await refuseRunningNamesake(all.find((member) => member.name === name)?.data.apiUrl, check);
      return others;
    }
    if (isLoginRefusal(answer)) throw new Refusal(AGENT_ERRORS.etcdLoginRefused({ detail: answer.why }));
    log.log('WARNING', `waiting on etcd: ${answer.why}`);
    await sleep(backOffMs(attempt, 500, againMsMax));
  }
  return [];
}

/** PostgreSQL compares standby names case-insensitively, and two members cannot stream from one slot. */
function refuseSlotClash(others: readonly OtherMember[], name: string): void {
  const alike = others.find((other) => slotNameOf(other.name) === slotNameOf(name));
  if (alike === undefined) return;
  throw new Refusal(AGENT_ERRORS.slotNameInUse({ name, other: alike.name, slot: slotNameOf(name) }));
}

async function refuseRunningNamesake(apiUrl: string | undefined, { name, log, access }: NameCheck): Promise<void> {
  const url = apiUrl === undefined ? undefined : withPath(apiUrl, '/liveness');
  if (url === undefined) return;
  const answer = await httpGet(url, livenessMs, access);
  if (answer.kind === 'silent') return;
  log.log('CRITICAL', `Can't start; there is already a node named '${name}' running`);
  throw new Refusal(AGENT_ERRORS.nameInUse({ name, apiUrl: String(apiUrl) }));
}
