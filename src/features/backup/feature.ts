// Physical backups with pgBackRest: the routes.
import { z } from 'zod';
import type { RepositoryName } from '../../config/features/backup.ts';
import type { TaskRecord } from '../../core/model/task.ts';
import { BACKUP_ERRORS } from '../../errors/features/backup.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import { within } from '../../system/deadline.ts';
import type { Feature } from '../feature.ts';
import { accepted, ok, refused, type Reply } from '../reply.ts';
import { routesOf } from '../route.ts';
import { BACKUP_API } from './api.ts';
import { takeOverArchive, takeOverArchives } from './archive/takeover.ts';
import { runBackup, takeBackup } from './operations/backup.ts';
import { drill } from './operations/drill.ts';
import { expireOnRequest, planBackup } from './operations/expire.ts';
import { runDrill } from './operations/run-drill.ts';
import { newIdentity, standbyOptions } from './operations/standby-link.ts';
import {
  type JobKind,
  type Service,
  type Services,
  startOnReplica,
  startOnRequest,
  type Work,
} from './operations/start.ts';
import { verify } from './operations/verify.ts';
import { putRecord } from './records.ts';
import { emptyStatus, metricsOf, statusOf } from './report.ts';
import {
  CREATE_REQUEST,
  DRILL_REQUEST,
  EXPIRE_REQUEST,
  KEEP_REQUEST,
  LABEL,
  RELEASE_REQUEST,
  REPO,
  TEXT,
} from './request.ts';
import { startServices } from './service.ts';
import { BACKUP_TYPE } from '../repository/status.ts';
import { keepBackup, releaseBackups, surplusNotes } from './operations/keep.ts';

interface State {
  readonly name: string;
  /** Undefined on a machine without PostgreSQL. */
  readonly services: Services | undefined;
}

/** Less than the agent waits for a response. */
const LIST_MS = 50_000;

const SEGMENT = z.string().regex(/^[0-9A-F]{24}$/, 'must be the name of a WAL segment');
const LINK = z.object({
  certificate: TEXT,
  server_port: z.int(),
  dir: TEXT,
  data_dir: TEXT,
  port: z.int(),
  user: TEXT,
  database: TEXT,
});

function invalid({ detail }: { readonly detail: string }): Reply<never> {
  return refused(400, BACKUP_ERRORS.invalidRequest({ detail }));
}

const route = routesOf<State>(invalid);

function servicesOf({ services }: State): Services {
  if (services?.[0].setup.isConfigured !== true) throw new KornakError(BACKUP_ERRORS.notConfigured());
  return services;
}

function serviceOf(state: State, repo: RepositoryName | undefined): Service {
  const service = servicesOf(state)[repo === 'second' ? 1 : 0];
  if (!service.setup.isConfigured) throw new KornakError(BACKUP_ERRORS.noSecond());
  return service;
}

async function start(
  service: Service,
  kind: JobKind,
  caller: string | undefined,
  work: Work,
): Promise<Reply<TaskRecord>> {
  return accepted((await startOnRequest(service, kind, caller, work)).record());
}

async function startPart(service: Service, kind: JobKind, parent: string, work: Work): Promise<Reply<TaskRecord>> {
  return accepted((await startOnReplica(service, kind, parent, work)).record());
}

const OPERATOR_ROUTES = [
  route({
    ...BACKUP_API.list,
    doc: 'Read the repository (`repo`: first or second), and list the backups, the restorable ranges and the gaps.',
    query: z.object({ repo: REPO }),
    async handle({ query: { repo } }, state) {
      const { setup, watcher } = serviceOf(state, repo);
      const { location: repository } = await setup.repository();
      const inspection = await within(watcher.inspect(), setup.deadline(LIST_MS));
      if (inspection === undefined)
        throw new KornakError(BACKUP_ERRORS.repositorySlow({ repository, detail: 'it is still being read' }));
      const notes = surplusNotes({ setup, watcher }, inspection);
      return ok({ ...inspection.listing, ...(notes.length > 0 && { notes }) });
    },
  }),
  route({
    ...BACKUP_API.plan,
    doc: 'Which backups would expire after a new one. Optional parameters: `repo` and `type`.',
    query: z.object({ repo: REPO, type: BACKUP_TYPE.default('full') }),
    handle: async ({ query: { repo, type } }, state) => ok(await planBackup(serviceOf(state, repo), type)),
  }),
  route({
    ...BACKUP_API.create,
    doc: 'Start a backup. Optional fields: `repo`, `type` (full, diff or incr), `member`, `start_over`, and `keep` with a `name` and an optional `until`.',
    body: CREATE_REQUEST,
    handle: ({ body: { repo, ...body }, caller }, state) =>
      start(serviceOf(state, repo), 'backup', caller, (operation) =>
        takeBackup(operation, { ...body, startsOver: body.start_over }),
      ),
  }),
  route({
    ...BACKUP_API.verify,
    doc: 'Start checking all checksums in the repository, and the archive for gaps. Optional field: `repo`.',
    body: z.strictObject({ repo: REPO }),
    handle: ({ body: { repo }, caller }, state) => start(serviceOf(state, repo), 'verify', caller, verify),
  }),
  route({
    ...BACKUP_API.expire,
    doc: 'Start applying the retention. Optional fields: `repo`, `label`, to expire that backup, and `dry_run`.',
    body: EXPIRE_REQUEST,
    handle: ({ body: { repo, label, dry_run: isDryRun }, caller }, state) =>
      start(serviceOf(state, repo), 'expire', caller, (operation) => expireOnRequest(operation, { label, isDryRun })),
  }),
  route({
    ...BACKUP_API.keep,
    doc: 'Start keeping a backup under a `name`. Optional fields: `repo`, `label` and `until`.',
    body: KEEP_REQUEST,
    handle: ({ body: { repo, ...body }, caller }, state) =>
      start(serviceOf(state, repo), 'keep', caller, (operation) => keepBackup(operation, body)),
  }),
  route({
    ...BACKUP_API.release,
    doc: 'Start releasing a `name`, all marks of a `label`, or the `surplus` over the retention. Optional fields: `repo` and `dry_run`.',
    body: RELEASE_REQUEST,
    handle: ({ body: { repo, name, label, dry_run: isDryRun }, caller }, state) =>
      start(serviceOf(state, repo), 'keep', caller, (operation) =>
        releaseBackups(operation, { name, label, isDryRun }),
      ),
  }),
  route({
    ...BACKUP_API.drill,
    doc: 'Start a restore drill. Optional fields: `repo`, `label` and `member`.',
    body: DRILL_REQUEST,
    handle: ({ body: { repo, ...body }, caller }, state) =>
      start(serviceOf(state, repo), 'drill', caller, (operation) => drill(operation, body)),
  }),
  route({
    ...BACKUP_API.takeOver,
    doc: "On a promoted standby cluster: start archiving into its source's stanza, and apply the retention to it.",
    body: z.strictObject({ repo: REPO }),
    handle: async ({ body: { repo } }, state) =>
      ok(await (repo === undefined ? takeOverArchives(servicesOf(state)) : takeOverArchive(serviceOf(state, repo)))),
  }),
  route({
    ...BACKUP_API.keepForUpgrade,
    doc: 'For a major upgrade: while `keep` is true, the retention leaves the backups from before the upgrade alone.',
    body: z.strictObject({ keep: z.boolean() }),
    async handle({ body: { keep } }, state) {
      const record = keep ? { since: new Date().toISOString() } : undefined;
      await putRecord(servicesOf(state)[0].setup.context.keys, 'upgrade', record);
      return ok({ keep });
    },
  }),
];

const REPLICA_ROUTES = [
  route({
    ...BACKUP_API.replicaCertificate,
    doc: 'For the primary: create a client certificate for the next backup.',
    query: z.object({ repo: REPO }),
    async handle({ query: { repo } }, state) {
      const { setup } = serviceOf(state, repo);
      return setup.isPrimary
        ? invalid({ detail: 'this member is the primary' })
        : ok({ certificate: await newIdentity(setup) });
    },
  }),
  route({
    ...BACKUP_API.replicaBackup,
    doc: 'For the primary: start a backup on this replica.',
    body: z.object({ repo: REPO, task: TEXT, type: BACKUP_TYPE, link: LINK }),
    handle: ({ body: { repo, task, type, link } }, state) =>
      startPart(serviceOf(state, repo), 'backup', task, async (operation) =>
        runBackup(operation, type, await standbyOptions(operation.setup, link, operation.deadline)),
      ),
  }),
  route({
    ...BACKUP_API.replicaDrill,
    doc: 'For the primary: start a drill on this replica.',
    body: z.object({
      repo: REPO,
      task: TEXT,
      label: LABEL,
      timeline: z.int(),
      last_segment: SEGMENT,
      to_end: z.boolean().optional(),
    }),
    handle: ({ body: { repo, task, ...plan } }, state) =>
      startPart(serviceOf(state, repo), 'drill', task, (operation) => runDrill(operation, plan)),
  }),
  route({
    ...BACKUP_API.replicaArchive,
    doc: 'For the primary: archive those of the listed WAL segments that this replica has.',
    body: z.object({ repo: REPO, files: z.array(SEGMENT) }),
    handle: async ({ body: { repo, files } }, state) => ok(await serviceOf(state, repo).watcher.supply(files)),
  }),
];

export const backupFeature: Feature<'backup', State> = {
  name: 'backup',
  routes: [
    route({
      ...BACKUP_API.status,
      doc: 'The last backup, verification and drill, the state of the WAL archive, and any problems.',
      handle: (_, { name, services }) => ok(services === undefined ? emptyStatus(name) : statusOf(services)),
    }),
    ...OPERATOR_ROUTES,
    ...REPLICA_ROUTES,
  ],
  metrics: ({ services }) => (services === undefined ? [] : metricsOf(services)),
  start: async (context) => ({
    name: context.name,
    services: context.member && (await startServices(context, context.member)),
  }),
};
