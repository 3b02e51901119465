// The commands of the random sequences. Each runs on the real server and updates the model, or does nothing if it does not apply.
import { isDeepStrictEqual } from 'node:util';
import { expect } from 'vitest';
import type { AccessChange } from '../../../src/features/admin/roles/change.ts';
import type { DumpRestoreRequest } from '../../../src/features/dump/request.ts';
import { startImport } from '../../../src/features/import/start.ts';
import { endInspection, inspect } from '../../../src/features/restore/inspect.ts';
import { scramVerifier } from '../../../src/postgres/access/sql/password-verifier.ts';
import { DUMP_ERRORS } from '../../../src/errors/features/dump.ts';
import { Refusal } from '../../../src/system/refusal.ts';
import { requestFor, startHosted, targetOn } from '../imports.ts';
import { TASK } from '../lone-server.ts';
import { abilitiesIn, type Database, type Login, type Model, ownersOf } from './model.ts';
import { INTERRUPTION } from './server.ts';
import type { Trial } from './trial.ts';

export type Command = (trial: Trial) => Promise<void>;

export const ORDERS = 'create table orders (id serial); insert into orders default values';
/** Few, so that the name of a dropped login is soon somebody else's. */
const NAMES = ['ann', 'bob', 'cy', 'dee', 'eve', 'fay'];
const INTERRUPTED_SHARE = 0.35;

const hasCode = (error: unknown, { code }: { code: string }): boolean =>
  error instanceof Refusal && error.problem.code === code;
const originals = ({ databases }: Model) => databases.filter(({ name, original }) => name === original);
const freeName = (trial: Trial) =>
  trial.pick(NAMES.filter((name) => !trial.model.logins.some((it) => it.name === name)));

/** After an interruption, nobody has lost or gained more than the change is meant to take or give. Repeating it completes it. */
async function change(trial: Trial, text: string, wish: AccessChange, update: (model: Model) => void): Promise<void> {
  const fraction = trial.random() < INTERRUPTED_SHARE ? trial.random() : undefined;
  trial.history.push(fraction === undefined ? text : `${text}, interrupted at ${fraction.toFixed(2)} and repeated`);
  if (fraction !== undefined) {
    await trial.lab.change(wish, fraction).catch((error: unknown) => {
      if (!String(error).includes(INTERRUPTION)) throw error;
    });
    const next = structuredClone(trial.model);
    update(next);
    const before = abilitiesIn(trial.model);
    const after = abilitiesIn(next);
    await trial.check(
      before.filter((it) => after.includes(it)),
      [...before, ...after],
    );
  }
  await trial.lab.change(wish);
  update(trial.model);
}

export async function addUser(trial: Trial, name: string, grant?: Login['grant']): Promise<void> {
  const password = trial.issuePassword(name);
  const wish = { kind: 'create-user', name, verifier: scramVerifier(password), grant } as const;
  await change(trial, `user create ${name} ${JSON.stringify(grant)}`, wish, (model) => {
    if (grant?.access === 'owner' && ownersOf(model, grant.database).length === 0)
      model.firstOwners.set(grant.database, name);
    model.logins = [...model.logins, { name, password, ...(grant && { grant }) }];
  });
}

const createUser: Command = async (trial) => {
  const name = freeName(trial);
  const database = trial.pick(originals(trial.model))?.name;
  const access = trial.pick(['owner', 'owner', 'read-write', 'read-only'] as const);
  if (name && database && access) await addUser(trial, name, { database, access });
};

const grantConnect: Command = async (trial) => {
  const login = trial.pick(trial.model.logins);
  const database = trial.pick(originals(trial.model).filter(({ name }) => name !== login?.grant?.database))?.name;
  if (login === undefined || database === undefined) return;
  const { name } = login;
  const wish = {
    kind: 'create-user',
    name,
    grant: { database, access: 'connect' },
  } as const;
  await change(trial, `user create ${name} with connect access to ${database}`, wish, ({ databases }) => {
    for (const each of databases) if (each.name === database) each.guests = [...each.guests, name];
  });
};

/** The first owner of a database cannot leave it. */
const changeAccess: Command = async (trial) => {
  const firsts = new Set(trial.model.firstOwners.values());
  const live = new Set(originals(trial.model).map(({ name }) => name));
  const { name, grant } =
    trial.pick(trial.model.logins.filter((it) => live.has(it.grant?.database ?? '') && !firsts.has(it.name))) ?? {};
  const access = trial.pick(['read-write', 'read-only', 'none'] as const);
  if (name === undefined || grant === undefined || access === undefined) return;
  const { database } = grant;
  await change(
    trial,
    `user access ${name} ${database} ${access}`,
    { kind: 'set-access', name, database, access },
    ({ logins }) => {
      for (const login of logins.filter((it) => it.name === name))
        if (access === 'none') delete login.grant;
        else login.grant = { database, access };
    },
  );
};

const setPassword: Command = async (trial) => {
  const name = trial.pick(trial.model.logins)?.name;
  if (name === undefined) return;
  const password = trial.issuePassword(name);
  await change(
    trial,
    `user password ${name}`,
    { kind: 'set-password', name, verifier: scramVerifier(password) },
    ({ logins }) => {
      for (const login of logins) if (login.name === name) login.password = password;
    },
  );
};

async function dropLogin(trial: Trial, name: string | undefined): Promise<void> {
  if (name === undefined) return;
  await change(trial, `user drop ${name}`, { kind: 'drop-user', name }, (model) => {
    model.logins = model.logins.filter((login) => login.name !== name);
    for (const each of model.databases) each.guests = each.guests.filter((guest) => guest !== name);
    for (const [database, first] of model.firstOwners) if (first === name) model.firstOwners.delete(database);
  });
}

const dropUser: Command = (trial) => dropLogin(trial, trial.pick(trial.model.logins)?.name);
const dropFirstOwner: Command = (trial) => dropLogin(trial, trial.pick([...trial.model.firstOwners.values()]));

const setOwner: Command = async (trial) => {
  const { model } = trial;
  const login = trial.pick(
    originals(model).flatMap(({ name }) => (model.firstOwners.has(name) ? [] : ownersOf(model, name))),
  );
  if (login?.grant === undefined) return;
  const { name } = login;
  const { database } = login.grant;
  await change(
    trial,
    `database owner ${database} ${name}`,
    { kind: 'set-owner', name, database },
    ({ firstOwners }) => {
      firstOwners.set(database, name);
    },
  );
};

/** A user with CREATEROLE makes a login of its own, which no command may then admit to somebody else's database. */
const createRole: Command = async (trial) => {
  const { lab, history } = trial;
  if (history.includes('createrole')) return;
  history.push('createrole');
  const password = trial.issuePassword('tenant');
  const creation = lab.change({
    kind: 'create-user',
    name: 'tenant',
    verifier: scramVerifier(password),
    canCreateRole: true,
  });
  if (lab.server.version < 16) return expect(creation).rejects.toBeInstanceOf(Refusal);
  await creation;
  await lab.as('tenant', 'postgres', `create role puppet login password '${trial.issuePassword('puppet')}'`, password);
  const grant = { database: 'shop', access: 'read-only' } as const;
  await expect(lab.change({ kind: 'create-user', name: 'puppet', grant })).rejects.toThrow('tenant');
  await expect(lab.restore({ ...pickDump(trial).request, as: 'taken', owner: 'puppet' })).rejects.toThrow('tenant');
};

export async function addDump(trial: Trial, database: Database | undefined): Promise<void> {
  if (database === undefined || trial.dumps.length >= 7) return;
  trial.history.push(`dump ${trial.dumps.length} of ${database.name}`);
  trial.dumps.push({
    id: await trial.lab.dump(database.name),
    database: structuredClone(database),
    hadOwner: trial.model.firstOwners.has(database.name),
  });
}

const createDump: Command = (trial) => addDump(trial, trial.pick(originals(trial.model)));

function pickDump(trial: Trial) {
  const dump = trial.pick(trial.dumps);
  const live = trial.model.databases.find(({ name }) => name === dump?.database.name);
  if (dump === undefined || live === undefined) throw new Error('every trial begins with a dump');
  return { request: { dump: dump.id, database: live.name }, dumped: dump.database, live, hadOwner: dump.hadOwner };
}

async function dropDatabase(trial: Trial, name: string): Promise<void> {
  const { lab, model, history } = trial;
  if (name === 'staging') trial.stagedFrom = undefined;
  if (!model.databases.some((each) => each.name === name)) return;
  history.push(`drop database ${name}`);
  await lab.server.sql(`drop database ${name} with (force)`);
  model.databases = model.databases.filter((each) => each.name !== name);
}

/** Follows the hint about a missing role. An interrupted restore is checked while its scratch database is full, and afterwards. */
async function restore(trial: Trial, wish: DumpRestoreRequest): Promise<void> {
  const request = { ...wish, roles: trial.random() < 0.5 };
  const isInterrupted = trial.random() < INTERRUPTED_SHARE;
  const shown = { ...request, dump: trial.dumps.findIndex(({ id }) => id === request.dump), isInterrupted };
  trial.history.push(`dump restore ${JSON.stringify(shown)}`);
  const run = (task = TASK) =>
    trial.lab.restore(request, task).catch((error: unknown) => {
      if (!hasCode(error, DUMP_ERRORS.roleMissing)) throw error;
      return trial.lab.restore({ ...request, roles: true }, task);
    });
  if (isInterrupted) {
    let check = Promise.resolve();
    const stop = async (): Promise<never> => {
      await (check = trial.check());
      throw new Error(INTERRUPTION);
    };
    const failure = await run({ ...TASK, confirm: stop, passPointOfNoReturn: stop }).catch(String);
    await check;
    expect(failure).toContain(INTERRUPTION);
    await trial.check();
  }
  await run();
}

const restoreTable: Command = async (trial) => {
  const { request, live } = pickDump(trial);
  await trial.lab.server.sql('drop table if exists earlier', live.name);
  live.tables = ['orders'];
  await restore(trial, { ...request, table: 'orders', as: 'earlier' });
  live.tables = ['orders', 'earlier'];
};

const restoreCopy: Command = async (trial) => {
  const { request, dumped, live } = pickDump(trial);
  await dropDatabase(trial, 'copy');
  await restore(trial, { ...request, as: 'copy' });
  trial.model.databases = [...trial.model.databases, { ...live, name: 'copy', tables: dumped.tables }];
};

const restoreDropped: Command = async (trial) => {
  const { model } = trial;
  const { request, dumped, hadOwner } = pickDump(trial);
  await dropDatabase(trial, dumped.name);
  await restore(trial, { ...request, as: dumped.name });
  const guests = dumped.guests.filter((guest) => model.logins.some(({ name }) => name === guest));
  model.databases = [...model.databases, { ...dumped, guests }];
  const [only, second] = ownersOf(model, dumped.name);
  if (only === undefined || second !== undefined) return;
  if (hadOwner) model.firstOwners.set(dumped.name, only.name);
  // A database that belonged to its group returns like that.
  else if (model.firstOwners.has(dumped.name))
    await trial.lab.change({ kind: 'set-owner', name: only.name, database: dumped.name });
};

const makeStagingCopy: Command = async (trial) => {
  const { model } = trial;
  const { request, dumped } = pickDump(trial);
  const owner = freeName(trial);
  if (owner === undefined || model.databases.some(({ name }) => name === 'staging')) return;
  await addUser(trial, owner);
  await restore(trial, { ...request, as: 'staging', owner });
  model.databases = [...model.databases, { name: 'staging', original: 'staging', tables: dumped.tables, guests: [] }];
  model.firstOwners.set('staging', owner);
  trial.stagedFrom = dumped.name;
  for (const login of model.logins) if (login.name === owner) login.grant = { database: 'staging', access: 'owner' };
};

const refreshStagingCopy: Command = async (trial) => {
  const { model, stagedFrom } = trial;
  const staging = model.databases.find(({ name }) => name === 'staging');
  const owner = model.firstOwners.get('staging');
  const dump = trial.pick(trial.dumps.filter(({ database }) => database.name === stagedFrom));
  if (staging === undefined || owner === undefined || dump === undefined) return;
  // The dump may be from before the original was dropped and restored, so the operator confirms the copy.
  await trial.lab.server.sql(
    `comment on database staging is 'Kornak: staging copy "staging" of "${stagedFrom}" (version 1)'`,
  );
  await restore(trial, { dump: dump.id, database: dump.database.name, as: 'staging', owner, replace: true });
  staging.tables = dump.database.tables;
};

/** The users of the dropped database keep a restored copy of it, and get nothing in the new one. Its dumps are not used again. */
const reuseName: Command = async (trial) => {
  const { model, lab } = trial;
  const name = trial.pick(originals(model))?.name;
  if (name === undefined) return;
  await dropDatabase(trial, name);
  trial.history.push(`database create ${name}`);
  await lab.change({ kind: 'create-database', name });
  await lab.server.sql(`set role ${name}_owner; ${ORDERS}`, name);
  const former = `former ${name} ${trial.history.length}`;
  const copies = model.databases.filter(({ original }) => original === name);
  for (const copy of copies) copy.original = former;
  for (const login of model.logins)
    if (login.grant?.database === name) login.grant = { ...login.grant, database: former };
  const first = model.firstOwners.get(name);
  if (first !== undefined && copies.length > 0) model.firstOwners.set(former, first);
  model.firstOwners.delete(name);
  const database = { name, original: name, tables: ['orders'], guests: [] };
  model.databases = [...model.databases, database];
  trial.dumps = trial.dumps.filter((dump) => dump.database.name !== name);
  await addDump(trial, database);
};

const importDatabase: Command = async ({ lab: { server }, model, history }) => {
  if (history.includes('import')) return;
  history.push('import');
  const source = await startHosted(server.version, ORDERS);
  await startImport(targetOn(server), requestFor(source, { database: 'moved', keep_grants: true }));
  model.databases = [...model.databases, { name: 'moved', original: 'moved', tables: ['orders'], guests: [] }];
};

/** The copy gives nobody more than the primary does, and the logins that have not changed can read it. */
export const inspectBackup: Command = async (trial) => {
  const { server } = trial.lab;
  trial.history.push('restore --inspect');
  const host = server.restoreHost();
  try {
    const request = { target: { kind: 'name', value: 'start' }, inspect: true, ...server.source } as const;
    const { port, socket_dir: socket } = await inspect(host, request, () => undefined);
    const now = abilitiesIn(trial.model).filter((it) => /: (connect|read)/.test(it));
    const logins = trial.backedUp.logins.filter((login) =>
      trial.model.logins.some((it) => isDeepStrictEqual(it, login)),
    );
    const unchanged = abilitiesIn({ ...trial.backedUp, logins }).filter((it) => now.includes(it));
    await trial.check(unchanged, now, { users: { host: '127.0.0.1', port }, superuser: { host: socket, port } });
  } finally {
    await endInspection(host);
  }
};

/** A command that is listed twice runs twice as often. */
export const QUICK_COMMANDS: readonly Command[] = [
  createUser,
  createUser,
  grantConnect,
  setPassword,
  dropUser,
  dropFirstOwner,
  setOwner,
  createRole,
  createDump,
  restoreTable,
  restoreCopy,
  restoreDropped,
  makeStagingCopy,
  refreshStagingCopy,
  changeAccess,
  reuseName,
];

/** Two of these start another server. */
export const ALL_COMMANDS: readonly Command[] = [...QUICK_COMMANDS, createUser, importDatabase, inspectBackup];
