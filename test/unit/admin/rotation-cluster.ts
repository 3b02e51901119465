// Members for tests of a rotation. Their admin routes and their files are real. PostgreSQL is a map from user to password verifier.
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import type { ApiCall, ApiReply } from '../../../src/api/client.ts';
import type { LocalConfig } from '../../../src/config/local-config.ts';
import type { JsonRecord } from '../../../src/core/basics/json-record.ts';
import { KornakError } from '../../../src/errors/kornak-error.ts';
import { type AdminContext, readMemberFiles } from '../../../src/features/admin/admin-member.ts';
import { AdminService } from '../../../src/features/admin/admin-service.ts';
import { isVerifierOf } from '../../../src/postgres/access/sql/password-verifier.ts';
import { ADMIN_ROUTES } from '../../../src/features/admin/routes.ts';
import { readRotation } from '../../../src/features/admin/secrets/rotation-file.ts';
import type { Query, SqlOptions } from '../../../src/features/feature.ts';
import { HostedOperations } from '../../../src/features/host/feature-operations.ts';
import { matchRoute } from '../../../src/features/host/routes.ts';
import { SqlFailure } from '../../../src/postgres/access/base/sql-failure.ts';
import type { RotateFlags } from '../../../src/features/admin/cli/secrets/command.ts';
import { rotate } from '../../../src/features/admin/cli/secrets/rotate.ts';
import { OperationsRig } from '../../support/operations-rig.ts';
import { aSession } from '../ctl/a-session.ts';

export const OLD = 'old password';
/** Pauses up to this length take no time. Longer timers never fire. */
const SKIPPED_MS = 200;

export class RotatingMember {
  /** A replica that has replayed everything shares the primary's map. A missing user has the old password. */
  verifiers = new Map<string, string>();
  isReloading = true;
  isReadOnly = false;
  readonly admin: AdminService;
  readonly operations: HostedOperations;
  readonly #stopped = new AbortController();
  #config: LocalConfig;
  #reloaded: Promise<unknown> = Promise.resolve();
  #nowMs = 0;

  static async create(name: string, isPrimary: () => boolean): Promise<RotatingMember> {
    const dir = await mkdtemp(join(tmpdir(), 'kornak-rotation-'));
    const authentication = {
      superuser: { username: 'postgres', password: OLD },
      replication: { username: 'replicator', password: OLD },
    };
    const postgresql = { listen: '127.0.0.1:5432', data_dir: '/srv/data', authentication };
    const file = {
      scope: 'shop',
      name,
      restapi: { listen: '127.0.0.1:8008' },
      etcd3: { host: '127.0.0.1:2379' },
      postgresql,
    };
    await writeFile(join(dir, 'kornak.yml'), JSON.stringify(file));
    const member = new RotatingMember(dir, (await readMemberFiles(name, [join(dir, 'kornak.yml')])).config, isPrimary);
    onTestFinished(async () => {
      member.#stopped.abort();
      await member.operations.allEnded();
      await member.admin.exclusively(() => rm(dir, { recursive: true }));
    });
    return member;
  }

  private constructor(dir: string, config: LocalConfig, isPrimary: () => boolean) {
    this.#config = config;
    const { name, scope } = config;
    const configPaths = [join(dir, 'kornak.yml')];
    const member = {
      configPaths,
      config: () => this.#config,
      status: () => ({ isPrimary: isPrimary(), state: 'running' }),
      reload: () => {
        if (this.isReloading)
          this.#reloaded = readMemberFiles(name, configPaths).then((files) => (this.#config = files.config));
      },
      sql: <T>({ password }: SqlOptions, work: (query: Query) => Promise<T>) =>
        this.accepts('postgres', password?.reveal() ?? this.password('superuser'))
          ? work((text) => this.#query(text))
          : Promise.reject(new SqlFailure('password authentication failed', '28P01')),
    };
    const clock = { bootMs: () => this.#nowMs, after: (ms: number, fire: () => void) => this.#after(ms, fire) };
    const { signal } = this.#stopped;
    const place = {
      feature: 'admin',
      dir: join(dir, 'tasks'),
      owner: undefined,
      log: { log: () => undefined },
      signal,
    };
    this.operations = new HostedOperations({
      ...place,
      operations: new OperationsRig().process(name).operations,
      watched: () => [],
    });
    const context = {
      name,
      scope,
      dir,
      member,
      clock,
      signal: new AbortController().signal,
      operations: this.operations,
      publish: () => undefined,
    };
    this.admin = new AdminService(context as unknown as AdminContext, 'marker');
  }

  password(role: 'superuser' | 'replication'): string {
    return this.#config.postgresql[role].password?.reveal() ?? '';
  }

  accepts(user: string, password: string): boolean {
    const verifier = this.verifiers.get(user);
    return verifier === undefined ? password === OLD : isVerifierOf(verifier, password);
  }

  async phase(): Promise<string | undefined> {
    return (await readRotation(this.admin.context.dir))?.phase;
  }

  async answer(method: ApiCall['method'], path: string, body: JsonRecord = {}): Promise<ApiReply> {
    const found = matchRoute(ADMIN_ROUTES, {
      feature: 'admin',
      method,
      path,
      body,
      query: {},
      isAuthenticated: true,
      isTls: true,
    });
    const reply = await Promise.resolve(found?.route.handle(found.request, this.admin)).catch((error: unknown) => {
      if (error instanceof KornakError) return { status: 409, body: error.problem };
      throw error;
    });
    return { kind: 'answered', feature: 'admin', status: reply?.status ?? 404, body: JSON.stringify(reply?.body) };
  }

  #query(text: string): ReturnType<Query> {
    const [, user, stored = ''] = /^ALTER ROLE "?(\w+)"? PASSWORD +E?'(.+)'$/.exec(text) ?? [];
    if (user !== undefined && this.isReadOnly) return Promise.reject(new SqlFailure('read-only transaction', '25006'));
    if (user !== undefined) this.verifiers.set(user, stored);
    return Promise.resolve([...this.verifiers].map(([name, verifier]) => ({ name, verifier })));
  }

  #after(ms: number, fire: () => void): () => void {
    if (ms <= SKIPPED_MS) {
      this.#nowMs += ms;
      void this.#reloaded.then(fire);
    }
    return () => undefined;
  }
}

/** Called before each request, such as `pg1 commit`. It can lose the request or its response. */
export type Fault = (request: string) => Promise<void> | 'request' | 'response' | undefined;

export async function rotationCluster() {
  const memberKey = (name: string) => JSON.stringify({ api_url: `https://${name}/patroni`, state: 'running' });
  const keys = { leader: 'pg1', config: '{}', 'members/pg1': memberKey('pg1'), 'members/pg2': memberKey('pg2') };
  const pg1 = await RotatingMember.create('pg1', () => keys.leader === 'pg1');
  const pg2 = await RotatingMember.create('pg2', () => keys.leader === 'pg2');
  pg2.verifiers = pg1.verifiers;
  const session = aSession({ clusters: { shop: keys } });
  const run = (flags: Partial<RotateFlags> = {}, fault?: Fault): Promise<number> => {
    const callApi = async ({ method, url, body = {} }: ApiCall): Promise<ApiReply> => {
      const { host, pathname } = new URL(url);
      const fields = body as JsonRecord;
      const lost = await fault?.(`${host} ${fields['dry_run'] === true ? 'check' : pathname.split('/').at(-1)}`);
      const broken = { kind: 'unreachable', why: 'connection reset' } as const;
      if (lost === 'request') return broken;
      const reply = await (host === 'pg1' ? pg1 : pg2).answer(method, pathname.replace('/kornak/admin', ''), fields);
      return lost === 'response' ? broken : reply;
    };
    return rotate('shop', { skip: [], force: true, ...flags }, { ...session, callApi });
  };
  return { pg1, pg2, keys, run, terminal: session.terminal, operations: session.dcs.operations('shop') };
}
