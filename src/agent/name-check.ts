import { backOffMs } from '../core/model/back-off.ts';
import { keysBelow } from '../core/layout/keys.ts';
import { slotNameOf } from '../core/basics/slot-name.ts';
import { decodeMember } from '../core/layout/member-key.ts';
import { AGENT_ERRORS } from '../errors/agent.ts';
import type { Log } from '../ports/log.ts';
import type { Store } from '../ports/store.ts';
import { type ApiClientOptions, withPath } from '../api/client.ts';
import { httpGet } from './http-peers.ts';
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
 * this agent does not count: its REST API is not listening yet. Waits for etcd without a time limit.
 */
export async function checkName(check: NameCheck): Promise<void> {
  const { store, log, name, isOver, sleep } = check;
  const { members } = keysBelow(check.storePrefix);
  for (let attempt = 1; !isOver(); attempt += 1) {
    const answer = await store.range(members, { budgetMs: readMs });
    if (answer.kind === 'ok') {
      refuseSlotClash(
        answer.keyValues.map(({ key }) => key.slice(members.length)),
        name,
      );
      return refuseRunningNamesake(answer.keyValues.find(({ key }) => key === members + name)?.value, check);
    }
    if (isLoginRefusal(answer)) throw new Refusal(AGENT_ERRORS.etcdLoginRefused({ detail: answer.why }));
    log.log('WARNING', `waiting on etcd: ${answer.why}`);
    await sleep(backOffMs(attempt, 500, againMsMax));
  }
}

/** PostgreSQL compares standby names case-insensitively, and two members cannot stream from one slot. */
function refuseSlotClash(others: readonly string[], name: string): void {
  const alike = others.find((other) => other !== name && slotNameOf(other) === slotNameOf(name));
  if (alike === undefined) return;
  throw new Refusal(AGENT_ERRORS.slotNameInUse({ name, other: alike, slot: slotNameOf(name) }));
}

async function refuseRunningNamesake(value: string | undefined, { name, log, access }: NameCheck): Promise<void> {
  const decoded = value === undefined ? undefined : decodeMember(value);
  const apiUrl = decoded?.value.apiUrl;
  const url = apiUrl === undefined ? undefined : withPath(apiUrl, '/liveness');
  if (url === undefined) return;
  const answer = await httpGet(url, livenessMs, access);
  if (answer.kind === 'silent') return;
  log.log('CRITICAL', `Can't start; there is already a node named '${name}' running`);
  throw new Refusal(AGENT_ERRORS.nameInUse({ name, apiUrl: String(apiUrl) }));
}
