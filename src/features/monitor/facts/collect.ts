import type { LocalMember } from '../../feature.ts';
import { errorText } from '../query.ts';
import { certificateFacts } from './certificates.ts';
import { diskFacts } from './disks.ts';
import type { MemberFacts } from './member-facts.ts';
import { postgresFacts } from './postgres-facts.ts';

const SQL_MS = 2_500;

/** Costs one connection, one query and a few file system calls, so it can run every few seconds. Never rejects. */
export async function collectMemberFacts(member: LocalMember): Promise<MemberFacts> {
  const config = member.config();
  const unreadable = { disks: [] as string[], certificates: [] as string[] };
  const [disks, server] = await Promise.all([
    diskFacts(config, (path) => unreadable.disks.push(path)),
    member.sql({ timeoutMs: SQL_MS }, postgresFacts).then(
      (postgres) => ({ postgres, postgres_error: null }),
      (error: unknown) => ({ postgres: null, postgres_error: errorText(error) }),
    ),
  ]);
  const certificates = await certificateFacts(config, server.postgres?.tls_files ?? {}, (path) =>
    unreadable.certificates.push(path),
  );
  return { member: config.name, clock_ms: Date.now(), disks, certificates, unreadable, ...server };
}
