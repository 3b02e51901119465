// I13: with kornak.require_standby, a primary acknowledges a commit alone only if it has been permitted to since its last standby.
// It derives the permission from what happened, and does not trust the key that the agents write.
import { decodeAlone } from '../../src/core/layout/alone-key.ts';
import { decodeFailover } from '../../src/core/layout/failover-key.ts';
import { recordFromJson } from '../../src/core/layout/fields.ts';
import type { FailoverRequest } from '../../src/core/model/cluster.ts';
import { decodeDynamicConfig } from '../../src/core/settings/dynamic-config.ts';
import { type WalEnd, walEndToText } from '../database/wal.ts';
import type { PgHost } from '../database/world.ts';
import { type Change, keyOf } from '../keystore/state.ts';
import type { Ledger } from './ledger.ts';

export class AloneCheck {
  /** The members whose commits must wait. A replaced leader keeps its state, because it may not know of its successor. */
  private readonly bound = new Set<string>();
  private permitted: string | undefined;
  private isRequired = false;
  private request: FailoverRequest | undefined;
  private voters: readonly string[] = [];
  private readonly fail: (text: string) => void;

  constructor(fail: (text: string) => void) {
    this.fail = fail;
  }

  /** Call it after the ledger has noted the change. */
  note(change: Change, ledger: Ledger): void {
    const { keys, current, sync } = ledger;
    const written = new Map(
      change.events.map((event) => [keyOf(event), event.kind === 'put' ? event.keyValue.value : ''] as const),
    );
    if (written.has(keys.config)) this.noteConfig(written.get(keys.config) ?? '');
    const hasNewVoter = sync.voters.some((name) => !this.voters.includes(name));
    if (current?.term === change.revision) this.noteTerm(current.name, ledger);
    else if (written.has(keys.alone) || hasNewVoter)
      this.notePermission(hasNewVoter ? '' : (written.get(keys.alone) ?? ''), sync.leader);
    if (written.has(keys.failover)) this.request = decodeFailover(written.get(keys.failover) ?? '').value;
    this.voters = sync.voters;
  }

  acknowledged({ name, server }: PgHost, at: WalEnd): void {
    if (!this.bound.has(name) || server === undefined || server.isByHand || at.lsn <= server.sync.confirmedLsn) return;
    this.fail(`${name} acknowledges the commit at ${walEndToText(at)} alone, without a permission`);
  }

  private noteConfig(text: string): void {
    const { requireStandby, synchronousMode, standbyCluster } = decodeDynamicConfig(recordFromJson(text) ?? {}).config;
    this.isRequired = requireStandby && synchronousMode !== 'off' && standbyCluster === undefined;
    if (!this.isRequired) this.bound.clear();
  }

  private noteTerm(name: string, { terms }: Ledger): void {
    const previous = terms.at(-2)?.name;
    const isForced = this.request?.candidate === name && this.request.leader === undefined;
    if (previous === undefined || isForced) return this.permit(name);
    if (this.permitted !== name && previous !== name) this.bind(name);
  }

  /** `text` is an operator's permission, or is empty if the leader has found a standby. */
  private notePermission(text: string, leader: string | undefined): void {
    const member = decodeAlone(text).value?.member;
    if (member !== undefined) this.permit(member);
    else if (leader !== undefined) this.bind(leader);
  }

  private permit(name: string): void {
    this.permitted = name;
    this.bound.delete(name);
  }

  private bind(name: string): void {
    this.permitted = undefined;
    if (this.isRequired) this.bound.add(name);
  }
}
