// Changes and checks the passwords of a running cluster.
import { apiClient, type ApiReply, withPath } from '../../api/client.ts';
import { loadCtlConfig } from '../../client/ctl-config.ts';
import { recordFromJson } from '../../core/layout/fields.ts';
import { Redacted } from '../../core/model/redacted.ts';
import { identifier } from '../../core/model/sql-quote.ts';
import { runSteps } from '../../features/admin/roles/change.ts';
import { passwordClause } from '../../features/admin/roles/steps.ts';
import { isVerifierOf, scramVerifier } from '../../postgres/access/sql/password-verifier.ts';
import type { ApiPasswords } from '../credentials/api-passwords.ts';
import { sha256 } from '../observe/host-facts.ts';
import { primarySql, type Servers } from '../observe/node-access.ts';
import { defineCall } from '../remote/call.ts';
import { script } from '../remote/script.ts';
import { PATHS, UNITS } from '../render/layout.ts';
import type { Secrets } from '../render/secrets.ts';
import type { StepRunner } from './step-runner.ts';

interface ApiExpectation extends ApiPasswords {
  readonly refused?: string | undefined;
}

const ANSWER_MS = 20_000;
const LOADED_MS = 60_000;
const ROTATION_MS = 600_000;

/** Asks the running agent, because a reload can fail without an error. Returns what is wrong, if anything. */
export const CHECK_API_PASSWORDS = defineCall({
  name: "check the REST API's passwords",
  async run({ sent, second = sent, refused }: ApiExpectation): Promise<string | undefined> {
    const config = await loadCtlConfig({ configFile: PATHS.member, dcsUrl: undefined, isInsecure: false }, process.env);
    const url = withPath(config.apiUrl ?? '', '/kornak/admin/rest-password') ?? '';
    const username = config.authentication?.username ?? '';
    const ask = (password: string) =>
      apiClient({ ...config, authentication: { username, password: new Redacted(password) } })({
        method: 'POST',
        url,
        body: { sha256: sha256(sent) },
        budgetMs: ANSWER_MS,
      });
    for (const password of new Set([sent, second])) {
      const fault = faultIn(await ask(password));
      if (fault !== undefined) return fault;
    }
    if (refused === undefined) return undefined;
    const reply = await ask(refused);
    return reply.kind === 'answered' && reply.status === 401 ? undefined : 'the agent does not refuse the old password';
  },
});

function faultIn(reply: ApiReply): string | undefined {
  if (reply.kind !== 'answered') return reply.why;
  if (reply.status !== 200) return `the agent answers with status ${reply.status}`;
  return recordFromJson(reply.body)?.['is_sent'] === true
    ? undefined
    : 'the agent sends another password to the members';
}

export function checkApiPasswords(runner: StepRunner, expected: ApiExpectation): Promise<void> {
  return runner.until(LOADED_MS, () => runner.call(CHECK_API_PASSWORDS, expected), UNITS.agent);
}

/**
 * In one transaction. A role that has its password keeps its verifier, because a new salt would lock out PgBouncer's
 * clients. It changes no file, so it needs no lock on the host.
 */
export const SET_PASSWORDS = defineCall({
  name: 'change passwords in PostgreSQL',
  async run({ passwords, ...servers }: Servers & { readonly passwords: ReadonlyMap<string, string> }) {
    const sql = await primarySql(servers);
    const roles = await sql({ timeoutMs: ANSWER_MS }, (query) =>
      query('SELECT rolname::text, rolpassword FROM pg_authid WHERE rolname = ANY($1)', [[...passwords.keys()]]),
    );
    const statements = roles.flatMap(({ rolname, rolpassword }) => {
      const password = passwords.get(String(rolname)) ?? '';
      if (isVerifierOf(String(rolpassword), password)) return [];
      return `ALTER ROLE ${identifier(String(rolname))} ${passwordClause(scramVerifier(password))}`;
    });
    if (statements.length > 0) await runSteps(sql, [{ statements }]);
  },
});

export async function rotateAgentPasswords(runner: StepRunner, files: Secrets): Promise<void> {
  await runner.change(script('apply/rotate-passwords.sh', PATHS.member, ...[...files].flat()), ROTATION_MS);
}
