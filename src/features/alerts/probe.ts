// What the alerts check beyond a member's status.
import { connect } from 'node:net';
import { addressOf } from '../../api/status/cluster-document.ts';
import { isLeaderRole } from '../../client/members/roles.ts';
import type { MemberData } from '../../core/model/cluster.ts';
import type { MemberSnapshot } from '../health/snapshot.ts';

/** The protocol's GSSENCRequest. PostgreSQL answers it with one byte, without a login or a free connection. */
const ENCRYPTION_REQUEST = Buffer.from('0000000804d21630', 'hex');
const PORT_MAX = 65_535;

/** Checks the timeout of an agent against its PostgreSQL, which is what applications use. Never rejects. */
export async function withServerAnswer(
  probe: MemberSnapshot,
  connUrl: string | undefined,
  budgetMs: number,
): Promise<MemberSnapshot> {
  const { host, port } = addressOf(connUrl);
  if (probe.isLate !== true || host === undefined || port === undefined || port > PORT_MAX) return probe;
  const socket = connect({ host, port, signal: AbortSignal.timeout(budgetMs) });
  const doesServerAnswer = await new Promise<boolean>((resolve) => {
    socket.once('data', () => resolve(true));
    for (const event of ['error', 'close']) socket.on(event, () => resolve(false));
    socket.write(ENCRYPTION_REQUEST);
  });
  socket.destroy();
  return { ...probe, doesServerAnswer, why: `${probe.why}${doesServerAnswer ? '' : ', nor did its PostgreSQL'}` };
}

interface Claim {
  readonly name: string;
  readonly data: Pick<MemberData, 'role' | 'state'>;
}

/** Whether a member other than `leader` reports itself as a running primary. Its key may be out of date, so it must be asked. */
export function hasOtherClaim(members: readonly Claim[], leader: string): boolean {
  return members.some(
    ({ name, data }) =>
      name !== leader && data.state === 'running' && (isLeaderRole(data.role) || data.role === 'master'),
  );
}
