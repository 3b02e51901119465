import { z } from 'zod';
import { ADMIN_ERRORS } from '../../errors/features/admin.ts';
import { Refusal } from '../../system/refusal.ts';
import type { FeatureRoute, RouteRequest } from '../feature.ts';
import { ok } from '../reply.ts';
import type { AdminService } from './admin-service.ts';
import { portFacts, tuningFacts } from './facts.ts';
import { acceptsSecrets, secretBody } from './inbox.ts';
import { listUsers } from './roles/change.ts';
import { NEW_PASSWORDS } from './secrets/rotation-file.ts';
import { installCertificates, installedCertificates } from './tls/installed.ts';

const name = z.string();
const grant = z.object({ database: name, access: z.enum(['owner', 'read-write', 'read-only', 'connect']) });
const ACCESS = z.object({
  change: z.discriminatedUnion('kind', [
    z.object({ kind: z.literal('create-database'), name }),
    z.object({
      kind: z.literal('create-user'),
      name,
      verifier: name.optional(),
      grant: grant.optional(),
      isReplication: z.boolean().optional(),
    }),
    z.object({ kind: z.literal('set-password'), name, verifier: name }),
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

function parsed<Body>(schema: z.ZodType<Body>, body: unknown): Body {
  const { data, error } = schema.safeParse(body);
  if (error === undefined) return data;
  throw new Refusal(ADMIN_ERRORS.invalidRequest({ field: error.issues[0]?.path.join('.') ?? '' }));
}

async function withSecrets<Body>(
  schema: z.ZodType<Body>,
  request: RouteRequest,
  { context }: AdminService,
): Promise<Body> {
  return parsed(schema, await secretBody(request, context.dir, context.name));
}

export const ADMIN_ROUTES: readonly FeatureRoute<AdminService>[] = [
  {
    method: 'GET',
    path: '/status',
    doc: 'Whether this request could carry secrets, and the state of a password rotation.',
    handle: async (request, admin) => ok(await admin.status(acceptsSecrets(request))),
  },
  {
    method: 'GET',
    path: '/tuning',
    doc: "The member's hardware, and the current values of the numeric PostgreSQL settings in `names`.",
    handle: async ({ query }, { context }) => ok(await tuningFacts(context.member, (query['names'] ?? '').split(','))),
  },
  {
    method: 'GET',
    path: '/ports',
    doc: 'The ports that the member and its SSH server listen on.',
    handle: async (_, { context }) => ok(await portFacts(context)),
  },
  {
    method: 'GET',
    path: '/users',
    doc: 'The PostgreSQL users and their rights.',
    handle: async (_, admin) => ok(await admin.exclusively(() => listUsers(admin.sql))),
  },
  {
    method: 'POST',
    path: '/access',
    doc: 'Plans a change to a user or database, and runs it if the plan is `confirmed`. A verifier needs TLS and authentication.',
    async handle(request, admin) {
      const open = 'inbox' in request.body ? undefined : parsed(ACCESS, request.body);
      const { change, confirmed } =
        open === undefined || 'verifier' in open.change ? await withSecrets(ACCESS, request, admin) : open;
      return ok({ plan: await admin.exclusively(() => admin.changeAccess(change, confirmed)) });
    },
  },
  {
    method: 'POST',
    path: '/rotation',
    doc: 'Stores new passwords for the agent without using them yet. It needs TLS and authentication.',
    async handle(request, admin) {
      const { rotation, dry_run: isDryRun } = await withSecrets(STAGE, request, admin);
      if (isDryRun) return ok({ is_current: await admin.exclusively(() => admin.rotation.check(rotation)) });
      await admin.exclusively(() => admin.rotation.stage(rotation));
      await admin.followRotation();
      return ok({});
    },
  },
  {
    method: 'POST',
    path: '/rotation/:id/commit',
    doc: 'On the primary: gives the roles the stored passwords.',
    async handle({ params: { id = '' } }, admin) {
      await admin.followRotation();
      await admin.exclusively(() => admin.rotation.commit(id));
      admin.context.publish({ kind: 'admin.passwords', text: `changed the agents' passwords (rotation ${id})` });
      return ok({});
    },
  },
  {
    method: 'POST',
    path: '/rotation/:id/activate',
    doc: 'Makes the agent use the stored passwords.',
    async handle({ params: { id = '' } }, admin) {
      const status = await admin.exclusively(() => admin.rotation.activate(id));
      if (status.phase !== 'done') await admin.followRotation();
      return ok(status);
    },
  },
  {
    method: 'POST',
    path: '/rotation/:id/forget',
    doc: 'Deletes the stored passwords of a rotation that is in the given `phase`: staged or done.',
    async handle({ params: { id = '' }, body }, admin) {
      await admin.exclusively(() => admin.rotation.forget(id, parsed(FORGET, body).phase));
      return ok({});
    },
  },
  {
    method: 'GET',
    path: '/certificates',
    doc: "The member's certificates, and what is wrong with them.",
    handle: async (_, { context }) => ok(await installedCertificates(context)),
  },
  {
    method: 'POST',
    path: '/certificates',
    doc: 'Replaces certificates and keys, and reloads the servers. It needs TLS and authentication.',
    async handle(request, admin) {
      const { certificates, dry_run: isDryRun } = await withSecrets(INSTALL, request, admin);
      await admin.exclusively(() => installCertificates(admin.context, certificates, isDryRun));
      const text = `replaced the certificates for ${certificates.map(({ service }) => service).join(', ')}`;
      if (!isDryRun) admin.context.publish({ kind: 'admin.certificates', text });
      return ok({});
    },
  },
];
