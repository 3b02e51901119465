import { comparePositions, positionToText } from '../../src/core/model/lsn.ts';
import { holds } from '../database/disk.ts';
import { positionOf, type WalEnd, walEndToText } from '../database/wal.ts';
import type { PgHost } from '../database/world.ts';
import type { Ledger } from './ledger.ts';

/**
 * Describes a standby that confirmed this commit of `primary` beyond the position in its own vote, if there is one. A
 * candidate assumes that a voter confirms nothing more, so this is a violation even if the vote is never counted.
 */
export function brokenVote(ledger: Ledger, hosts: Iterable<PgHost>, primary: PgHost, at: WalEnd): string | undefined {
  for (const { name, server, disk } of hosts) {
    const voted = ledger.votedAt(name);
    if (voted === undefined || comparePositions(positionOf(at), voted) <= 0) continue;
    if (server?.receiver?.target.upstream.host === primary.name && holds(disk, at))
      return `${name} confirms ${walEndToText(at)} although it has voted at ${positionToText(voted)}`;
  }
  return undefined;
}
