import { comparePositions, positionToText } from '../../core/model/lsn.ts';
import { holds } from '../database/disk.ts';
import { positionOf, type WalEnd, walEndToText } from '../database/wal.ts';
import type { PgHost } from '../database/world.ts';
import type { Ledger } from './ledger.ts';

/**
 * Who has confirmed this commit of `primary` beyond a pledge of its own; undefined: nobody. Whoever counts a pledge takes its owner
 * to confirm nothing more: that it is not counted in this run is luck.
 */
export function brokenVote(ledger: Ledger, hosts: Iterable<PgHost>, primary: PgHost, at: WalEnd): string | undefined {
  for (const { name, server, disk } of hosts) {
    const voted = ledger.votedAt(name);
    if (voted === undefined || comparePositions(positionOf(at), voted) <= 0) continue;
    if (server?.receiver?.target.upstream.host === primary.name && holds(disk, at))
      return `${name} confirms ${walEndToText(at)} while its pledge of ${positionToText(voted)} stands`;
  }
  return undefined;
}
