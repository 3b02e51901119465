// Physical backups with pgBackRest: the routes.
import type { FeatureReply } from '../../core/model/feature-messages.ts';
import type { JsonRecord } from '../../core/model/json-record.ts';
import { BACKUP_ERRORS } from '../../errors/features/backup.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import { within } from '../../system/deadline.ts';
import type { Feature, FeatureRoute } from '../feature.ts';
import { accepted, ok, refused } from '../reply.ts';
import { pushHeldFiles } from './archive/fill.ts';
import { runBackup, takeBackup } from './operations/backup.ts';
import { drill } from './operations/drill.ts';
import { expireOnRequest } from './operations/expire.ts';
import { runDrill } from './operations/run-drill.ts';
import { newIdentity, standbyOptions } from './operations/standby-link.ts';
import { verify } from './operations/verify.ts';
import { emptyStatus, metricsOf, statusOf } from './report.ts';
import {
  COUNT,
  fieldsOf,
  FLAG,
  InvalidRequest,
  LABEL,
  MAP,
  optional,
  SEGMENT,
  SEGMENTS,
  TEXT,
  TYPE,
} from './requests.ts';
import { type Service, startService } from './service.ts';

interface State {
  readonly name: string;
  /** Undefined on a machine without PostgreSQL. */
  readonly service: Service | undefined;
}

/** Less than the agent waits for a response. */
const LIST_MS = 50_000;
const LINK = {
  certificate: TEXT,
  server_port: COUNT,
  dir: TEXT,
  data_dir: TEXT,
  port: COUNT,
  user: TEXT,
  database: TEXT,
};

function route(
  name: `${'GET' | 'POST'} ${string}`,
  doc: string,
  handle: (body: JsonRecord, service: Service) => Promise<FeatureReply>,
): FeatureRoute<State> {
  const [method, path = ''] = name.split(' ');
  return {
    method: method === 'GET' ? 'GET' : 'POST',
    path,
    doc,
    async handle({ body }, { service }) {
      if (service?.setup.isConfigured !== true) throw new KornakError(BACKUP_ERRORS.notConfigured());
      return handle(body, service).catch((error: unknown) => {
        if (error instanceof InvalidRequest) return refused(400, error.problem);
        throw error;
      });
    },
  };
}

const OPERATOR_ROUTES = [
  route(
    'GET /backups',
    'Read the repository, and list the backups, the restorable ranges and the gaps.',
    async (_, { setup, watcher }) => {
      const { location: repository } = await setup.repository();
      const inspection = await within(watcher.inspect(), setup.deadline(LIST_MS));
      if (inspection !== undefined) return ok(inspection.listing);
      throw new KornakError(BACKUP_ERRORS.repositoryUnreachable({ repository, detail: 'it did not respond in time' }));
    },
  ),
  route(
    'POST /backups',
    'Start a backup. Optional fields: `type` (full, diff or incr) and `member`.',
    async (body, { coordinator }) => {
      const { type = 'full', member } = fieldsOf(body, { type: optional(TYPE), member: optional(TEXT) });
      return accepted(
        await coordinator.start('backup', (operation) => takeBackup(operation, { type, member, isManual: true })),
      );
    },
  ),
  route(
    'POST /verify',
    'Start checking all checksums in the repository, and the archive for gaps.',
    async (body, { coordinator }) => {
      fieldsOf(body, {});
      return accepted(await coordinator.start('verify', verify));
    },
  ),
  route(
    'POST /expire',
    'Start applying the retention. Optional fields: `label`, to expire that backup, and `dry_run`.',
    async (body, { coordinator }) => {
      const { label, dry_run: isDryRun = false } = fieldsOf(body, { label: optional(LABEL), dry_run: optional(FLAG) });
      return accepted(
        await coordinator.start('expire', (operation) => expireOnRequest(operation, { label, isDryRun })),
      );
    },
  ),
  route(
    'POST /drill',
    'Start a restore drill. Optional fields: `label` and `member`.',
    async (body, { coordinator }) => {
      const request = fieldsOf(body, { label: optional(LABEL), member: optional(TEXT) });
      return accepted(await coordinator.start('drill', (operation) => drill(operation, request)));
    },
  ),
];

const REPLICA_ROUTES = [
  route(
    'POST /replica/certificate',
    'For the primary: create a client certificate for the next backup.',
    async (_, { setup }) => {
      if (setup.isPrimary)
        throw new InvalidRequest(BACKUP_ERRORS.invalidRequest({ detail: 'this member is the primary' }));
      return ok({ certificate: await newIdentity(setup) });
    },
  ),
  route(
    'POST /replica/backup',
    'For the primary: start a backup on this replica.',
    async (body, { coordinator, setup }) => {
      const { task, type, link } = fieldsOf(body, { task: TEXT, type: TYPE, link: MAP });
      const primary = fieldsOf(link, LINK);
      const record = await coordinator.startDelegated('replica backup', task, async (operation) =>
        runBackup(operation, type, await standbyOptions(setup, primary, operation.deadline)),
      );
      return accepted(record);
    },
  ),
  route('POST /replica/drill', 'For the primary: start a drill on this replica.', async (body, { coordinator }) => {
    const { task, ...plan } = fieldsOf(body, { task: TEXT, label: LABEL, timeline: COUNT, last_segment: SEGMENT });
    return accepted(await coordinator.startDelegated('replica drill', task, (operation) => runDrill(operation, plan)));
  }),
  route(
    'POST /replica/archive',
    'For the primary: archive those of the listed WAL segments that this replica has.',
    async (body, { setup, watcher }) => {
      const { files } = fieldsOf(body, { files: SEGMENTS });
      await watcher.readServer();
      return ok(await pushHeldFiles(setup, watcher.assertReady(), files));
    },
  ),
];

export const backupFeature: Feature<'backup', State> = {
  name: 'backup',
  routes: [
    {
      method: 'GET',
      path: '/status',
      doc: 'The last backup, verification and drill, the state of the WAL archive, and any problems.',
      handle: (_, { name, service }) => ok(service === undefined ? emptyStatus(name) : statusOf(service)),
    },
    ...OPERATOR_ROUTES,
    ...REPLICA_ROUTES,
  ],
  metrics: ({ service }) => (service === undefined ? [] : metricsOf(service)),
  start: async (context) => ({
    name: context.name,
    service: context.member && (await startService(context, context.member)),
  }),
};
