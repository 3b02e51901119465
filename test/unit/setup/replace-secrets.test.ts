import { rootCertificates } from 'node:tls';
import { describe, expect, it } from 'vitest';
import { refusal } from '../../../src/api/security/access.ts';
import { Redacted } from '../../../src/core/model/redacted.ts';
import {
  type ApiPasswords,
  apiPasswordsOn,
  apiPhases,
  apiSecrets,
} from '../../../src/setup/credentials/api-passwords.ts';
import { replacementRecord } from '../../../src/setup/credentials/ca-replacement.ts';
import { completeSecrets } from '../../../src/setup/credentials/complete-secrets.ts';
import { reconcileSecrets } from '../../../src/setup/credentials/history.ts';
import { SECRET_KINDS } from '../../../src/setup/credentials/secret-kinds.ts';
import {
  irreplaceableLines,
  newReplacement,
  replacementFiles,
} from '../../../src/setup/credentials/secrets-replacement.ts';
import { planLines } from '../../../src/setup/plan/plan-text.ts';
import { HISTORY_FILE, secretLine, type Secrets } from '../../../src/setup/render/secrets.ts';
import { replacementToContinue } from '../../../src/setup/replace-secrets.ts';
import { planFor, refusalOf, running, specOf } from './fixtures.ts';
import type { ObservedHost } from '../../../src/setup/observe/facts.ts';
import { scramVerifier } from '../../../src/postgres/access/sql/password-verifier.ts';

const spec = specOf(
  [1, 2, 3],
  `backup: {repository: {path: /b}, passphrase: {secret: phrase}}
alerts: {channels: [{webhook: {url: {secret: hook}}}]}
dashboard: {users: {admin: {role: operator, password: {secret: admin.hash}}, ann: {role: operator, password: {secret: ann.hash}}}}`,
);
const dir = '/ops/shop.secrets';

function withFiles(secrets: Secrets, files: Readonly<Record<string, string>>): Secrets {
  return new Map([...secrets, ...Object.entries(files).map(([name, value]) => [name, `${value}\n`] as const)]);
}

/** What `apply` makes of the directory `stored`, on hosts that have `installed`. */
async function applied(stored: Secrets, installed?: Secrets) {
  const hosts = installed
    ? running(spec, spec, installed).hosts
    : spec.hosts.map((host) => ({ ...host, facts: undefined }));
  const request = {
    spec,
    previous: spec,
    dir,
    stored,
    hosts,
    existingUsers: installed ? ['app'] : [],
    now: new Date(),
  };
  const catalog = installed && { verifiers: { app: scramVerifier(secretLine(installed, 'users/app.password')) } };
  return reconcileSecrets(await completeSecrets(request), { ...request, catalog });
}

const typed = { phrase: 'p', hook: 'https://a.test/old', 'admin.hash': 'h', 'admin.password': 'a', 'ann.hash': 'i' };
const { secrets: first } = await applied(withFiles(new Map(), typed));
const withoutHistory = new Map([...first].filter(([name]) => name !== HISTORY_FILE));

describe('edited and outdated secrets', () => {
  const newHook = withFiles(first, { hook: 'https://a.test/new' });

  it('are not reported in an unchanged directory', async () => {
    expect(await applied(first, first)).toEqual({ secrets: first, warnings: [] });
    expect(await applied(withoutHistory, withoutHistory)).toEqual({ secrets: first, warnings: [] });
  });

  it.each(['restapi', 'superuser', 'replication', 'rewind', 'pgbouncer'])(
    'refuses an edited %s.password',
    async (name) => {
      const edited = withFiles(first, { [`${name}.password`]: 'edited' });
      await expect(applied(edited, first)).rejects.toMatchObject({ problem: { code: 'KN2750' } });
    },
  );

  it.each([
    ['with', first],
    ['without', withoutHistory],
  ])('follows a rotation on the nodes %s a history, says so, and keeps a copy', async (_, stored) => {
    const { secrets, warnings } = await applied(stored, withFiles(stored, { 'rewind.password': 'rotated' }));
    expect(secrets.get('rewind.password')).toBe('rotated\n');
    expect(secrets.get('replaced/rewind.password')).toBe(first.get('rewind.password'));
    expect(warnings).toEqual([expect.stringContaining('rewind.password')]);
  });

  it.each([
    ['with', first],
    ['without', withoutHistory],
  ])('does not bring an old value back from a copy %s a history', async (_, copy) => {
    const { secrets, warnings } = await applied(copy, (await applied(newHook, first)).secrets);
    expect(secrets.get('hook')).toBe('https://a.test/new\n');
    expect(warnings).toEqual([expect.stringContaining('do not get them: hook.')]);
  });

  it('repeats an edit that did not reach the hosts, and lets its author take it back', async () => {
    const { secrets } = await applied(newHook, first);
    expect((await applied(secrets, first)).secrets).toEqual(secrets);
    expect((await applied(withFiles(secrets, typed), secrets)).secrets.get('hook')).toBe(first.get('hook'));
  });

  it.each(['users/app.password', 'admin.password', 'hosts/n2/restapi.key'])(
    'warns that editing %s has no effect',
    async (name) => {
      const { secrets, warnings } = await applied(withFiles(first, { [name]: 'edited' }), first);
      expect(warnings).toEqual([expect.stringContaining(name)]);
      expect([...secrets.values()]).toContain('edited\n');
    },
  );
});

describe("the REST API's password", () => {
  const accepts = ({ sent, second }: ApiPasswords, password: string): boolean =>
    refusal(
      { username: 'u', password: new Redacted(sent) },
      `Basic ${btoa(`u:${password}`)}`,
      new Redacted(second ?? ''),
    ) === undefined;
  const rendered = new Map<string, readonly ObservedHost[]>();
  function hostsWith(passwords: ApiPasswords): readonly ObservedHost[] {
    const key = JSON.stringify(passwords);
    return rendered.get(key) ?? rendered.set(key, running(spec, spec, apiSecrets(passwords)).hosts).get(key) ?? [];
  }
  const observe = (members: readonly ApiPasswords[]) =>
    apiPasswordsOn(members.flatMap((member, index) => hostsWith(member)[index] ?? []));

  /** Every state that a run passes through. */
  function statesOf(start: readonly ApiPasswords[], next: string, order: readonly number[]) {
    let members = start;
    return apiPhases(observe(start) ?? { sent: '' }, next).flatMap((phase) =>
      order.map((index) => (members = members.with(index, phase))),
    );
  }

  it.each(['new', 'third'])(
    'is accepted between all members, wherever a run stops and one for "%s" follows',
    (next) => {
      const start = spec.hosts.map(() => ({ sent: 'old' }));
      for (const interrupted of [...statesOf(start, 'new', [0, 1, 2]), ...statesOf(start, 'new', [2, 1, 0])]) {
        const states = [interrupted, ...statesOf(interrupted, next, [0, 1, 2])];
        expect(
          states.filter((members) => members.some((to) => members.some(({ sent }) => !accepts(to, sent)))),
        ).toEqual([]);
        expect(states.at(-1)).toEqual(start.map(() => ({ sent: next })));
      }
    },
  );

  it('has no empty second one', () => {
    expect(accepts({ sent: 'old', second: '' }, '')).toBe(false);
  });

  it('must not differ outside a replacement', () => {
    expect(refusalOf(() => observe([{ sent: 'a' }, { sent: 'b' }]))?.code).toBe('KN0806');
  });

  it('keeps its second one in an ordinary apply, and is not shown in a plan', async () => {
    const during = new Map([...first, ...apiSecrets({ sent: 'newer-one', second: 'older-one' })]);
    const { secrets } = await applied(first, during);
    expect(apiPasswordsOn(running(spec, spec, secrets).hosts)).toEqual({ sent: 'newer-one', second: 'older-one' });
    expect(planLines(planFor(spec, running(spec, spec, first), during), true).join()).not.toMatch(/er-one/);
  });
});

describe('a replacement', () => {
  const installation = { spec, secrets: first, roles: ['postgres', 'app', 'unmanaged'] };
  const codeOf = (options: Parameters<typeof replacementToContinue>[0], files: Secrets) =>
    refusalOf(() => replacementToContinue(options, new Map([...first, ...files]), dir))?.code;

  it('replaces or lists each secret in the directory', async () => {
    const replaced = (await newReplacement(SECRET_KINDS, installation)).remaining.flatMap(({ files }) =>
      Object.keys(files),
    );
    const listed = irreplaceableLines(spec, first).flatMap((line) => /^(\S+):/.exec(line)?.[1] ?? []);
    expect(listed).toEqual(['phrase', 'hook', 'ann.hash']);
    expect([...replaced, ...listed].toSorted()).toEqual(
      [...first.keys()].filter((name) => !/\.(crt|key|json)$/.test(name)).toSorted(),
    );
  });

  it("lists the operator's own CA instead of replacing it", async () => {
    const secrets = withFiles(first, { 'ca.crt': rootCertificates[0] ?? '' });
    expect((await newReplacement(['ca'], { ...installation, secrets })).remaining).toEqual([]);
    expect(irreplaceableLines(spec, secrets).join()).toContain('--ca-cert');
  });

  it('gives a user the password that was last written for it', async () => {
    const files = withFiles(replacementFiles(await newReplacement(['users'], installation)), {
      'users/app.password.next': 'chosen',
    });
    expect(replacementToContinue({ finish: true }, files, dir)?.remaining).toEqual([
      { kind: 'users', files: { 'users/app.password': 'chosen\n' } },
    ]);
  });

  it('cannot finish before the clients can have the new CA, or change its kinds', async () => {
    const files = replacementFiles(await newReplacement(['ca'], installation));
    expect([codeOf({ finish: true }, new Map()), codeOf({ finish: true }, files)]).toEqual(['KN2752', 'KN2752']);
    expect([codeOf({ only: ['users'] }, files), codeOf({}, files)]).toEqual(['KN2753', undefined]);
  });

  it('does not use a new CA whose key was in the directory before', () => {
    const pair = { certificate: '', key: '' };
    expect(codeOf({}, replacementRecord({ phase: 'trust', previous: pair, next: pair }, 'trust'))).toBe('KN2753');
  });
});
