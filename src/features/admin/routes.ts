import { createHash } from 'node:crypto';
import { z } from 'zod';
import { isRecord, type JsonRecord } from '../../core/basics/json-record.ts';
import { ADMIN_ERRORS } from '../../errors/features/admin.ts';
import type { FeatureRoute } from '../feature.ts';
import { ok, refused } from '../reply.ts';
import { type RouteDefinition, routesOf } from '../route.ts';
import type { AdminService } from './admin-service.ts';
import { ADMIN_API } from './api.ts';
import { portFacts, tuningFacts } from './facts.ts';
import { acceptsSecrets, secretBody } from './inbox.ts';
import { listUsers } from './roles/change.ts';
import { NEW_PASSWORDS } from './secrets/rotation-file.ts';
import { GRANT } from './status.ts';
import { installCertificates, installedCertificates } from './tls/installed.ts';

const name = z.string();
const ACCESS = z.object({
  change: z.discriminatedUnion('kind', [
    z.object({ kind: z.literal('create-database'), name }),
    z.object({
      kind: z.literal('create-user'),
      name,
      verifier: name.optional(),
      grant: GRANT.optional(),
      isReplication: z.boolean().optional(),
      canCreateRole: z.boolean().optional(),
      allowsAdministered: z.boolean().optional(),
    }),
    z.object({
      kind: z.literal('set-access'),
      name,
      database: name,
      access: z.enum(['owner', 'read-write', 'read-only', 'connect', 'none']),
      allowsAdministered: z.boolean().optional(),
    }),
    z.object({ kind: z.literal('set-password'), name, verifier: name }),
    z.object({ kind: z.literal('set-owner'), name, database: name }),
    z.object({ kind: z.literal('drop-user'), name }),
  ]),
  confirmed: z.array(z.string()).optional(),
});
const dryRun = z.boolean().default(false);
const STAGE = z.object({ rotation: NEW_PASSWORDS, dry_run: dryRun });
const INSTALL = z.object({
  certificates: z.array(z.object({ service: name, certificate: name, key: name })),
  dry_run: dryRun,
});
const FORGET = z.object({ phase: z.enum(['staged', 'done']) });

const route = routesOf<AdminService>(({ field }) => refused(409, ADMIN_ERRORS.invalidRequest({ field })));

/** A body with secrets must come on a secure path. It is checked against the schema after it has been fetched from there. */
function secretRoute<Body, Response>(
  definition: RouteDefinition<AdminService, Body, unknown, Response>,
  hasSecret: (body: JsonRecord) => boolean = () => true,
): FeatureRoute<AdminService> {
  const checked = route(definition);
  return {
    ...checked,
    async handle(request, admin) {
      const isOpen = !('inbox' in request.body) && !hasSecret(request.body);
      const body = isOpen ? request.body : await secretBody(request, admin.context.dir, admin.context.name);
      return checked.handle({ ...request, body }, admin);
    },
  };
}

export const ADMIN_ROUTES: readonly FeatureRoute<AdminService>[] = [
  route({
    ...ADMIN_API.status,
    doc: 'Whether this request could carry secrets, and the state of a password rotation.',
    handle: async (request, admin) => ok(await admin.status(acceptsSecrets(request))),
  }),
  route({
    ...ADMIN_API.tuning,
    doc: "The member's hardware, and the current values of the numeric PostgreSQL settings in `names`.",
    query: z.object({ names: z.string().default('') }),
    handle: async ({ query }, { context }) => ok(await tuningFacts(context.member, query.names.split(','))),
  }),
  route({
    ...ADMIN_API.ports,
    doc: 'The ports that the member and its SSH server listen on.',
    handle: async (_, { context }) => ok(await portFacts(context)),
  }),
  route({
    ...ADMIN_API.users,
    doc: 'The PostgreSQL users with their rights, limits and settings.',
    handle: async (_, admin) => ok(await admin.exclusively(() => listUsers(admin.sql))),
  }),
  secretRoute(
    {
      ...ADMIN_API.access,
      doc: 'Plans a change to a user or database, and runs it if the plan is `confirmed`. A verifier needs TLS and authentication.',
      body: ACCESS,
      async handle({ body: { change, confirmed }, caller }, admin) {
        return ok({ plan: await admin.exclusively(() => admin.changeAccess(change, confirmed, caller)) });
      },
    },
    ({ change }) => isRecord(change) && 'verifier' in change,
  ),
  secretRoute({
    ...ADMIN_API.stageRotation,
    doc: 'Stores new passwords for the agent without using them yet. It needs TLS and authentication.',
    body: STAGE,
    async handle({ body: { rotation, dry_run: isDryRun } }, admin) {
      if (isDryRun) return ok({ is_current: await admin.exclusively(() => admin.rotation.check(rotation)) });
      await admin.exclusively(() => admin.rotation.stage(rotation));
      await admin.followRotation();
      return ok({});
    },
  }),
  route({
    ...ADMIN_API.commitRotation,
    doc: 'On the primary: gives the roles the stored passwords.',
    async handle({ params: { id = '' } }, admin) {
      await admin.followRotation();
      await admin.exclusively(() => admin.rotation.commit(id));
      admin.context.publish({ kind: 'admin.passwords', text: `changed the agents' passwords (rotation ${id})` });
      return ok({});
    },
  }),
  route({
    ...ADMIN_API.activateRotation,
    doc: 'Makes the agent use the stored passwords.',
    async handle({ params: { id = '' } }, admin) {
      const status = await admin.exclusively(() => admin.rotation.activate(id));
      if (status.phase !== 'done') await admin.followRotation();
      return ok(status);
    },
  }),
  route({
    ...ADMIN_API.forgetRotation,
    doc: 'Deletes the stored passwords of a rotation that is in the given `phase`: staged or done.',
    body: FORGET,
    async handle({ params: { id = '' }, body }, admin) {
      await admin.exclusively(() => admin.rotation.forget(id, body.phase));
      return ok({});
    },
  }),
  route({
    ...ADMIN_API.restPassword,
    doc: 'Whether the REST API password that this member sends to the others has the hash `sha256`. It changes nothing.',
    body: z.object({ sha256: z.string() }),
    handle({ body }, { context }) {
      const sent = context.member.config().ctl.authentication?.password.reveal() ?? '';
      return ok({ is_sent: createHash('sha256').update(sent).digest('hex') === body.sha256 });
    },
  }),
  route({
    ...ADMIN_API.certificates,
    doc: "The member's certificates, and what is wrong with them.",
    handle: async (_, { context }) => ok(await installedCertificates(context)),
  }),
  secretRoute({
    ...ADMIN_API.installCertificates,
    doc: 'Replaces certificates and keys, and reloads the servers. It needs TLS and authentication.',
    body: INSTALL,
    async handle({ body: { certificates, dry_run: isDryRun } }, admin) {
      await admin.exclusively(() => installCertificates(admin.context, certificates, isDryRun));
      const text = `replaced the certificates for ${certificates.map(({ service }) => service).join(', ')}`;
      if (!isDryRun) admin.context.publish({ kind: 'admin.certificates', text });
      return ok({});
    },
  }),
];
