// One real member whose REST API asks for a password.
import { shareCluster, startMembers } from '../../support/cluster-fixtures.ts';
import { witnessedCommand } from '../../support/holding.ts';
import { PASSWORDS, type TestCluster } from '../../support/kornak-cluster.ts';
import { answers } from '../../support/sync-cluster.ts';

/** The headers of an authenticated request. */
export const AUTHENTICATED = [`Authorization: Basic ${btoa(`admin:${PASSWORDS.rewind}`)}`];

export const statusOf = (answer: string) => Number(answer.slice(9, 12));

/** `use` is called with each new cluster, whose only member is `a`. */
export function shareRestMember(use: (cluster: TestCluster) => void): void {
  shareCluster({ members: ['a'], command: () => witnessedCommand }, async (cluster) => {
    use(cluster);
    const member = cluster.member('a');
    await member.edit({
      restapi: {
        authentication: { username: 'admin', password: PASSWORDS.rewind },
        http_extra_headers: { 'X-Ours': 'yes' },
      },
    });
    await startMembers(cluster);
    for (const path of ['/primary', '/failsafe']) await answers(member, path, 200);
  });
}
