import { join } from 'node:path';
import { z } from 'zod';
import { callFeature } from '../../client/feature-client.ts';
import type { RunningOperation } from '../../client/record/operation.ts';
import { reasonOf } from '../../core/basics/thrown.ts';
import { parseJson } from '../../core/layout/compact-json.ts';
import { ADMIN_ERRORS } from '../../errors/features/admin.ts';
import { IMPORT_ERRORS } from '../../errors/features/import.ts';
import { findMemberBinaries } from '../../postgres/access/programs/binaries.ts';
import { programIn } from '../../postgres/access/base/options.ts';
import { deadlineIn } from '../../system/deadline.ts';
import { Refusal } from '../../system/refusal.ts';
import { secretBody } from '../admin/inbox.ts';
import type { Feature, FeatureContext, FeatureRoute, LocalMember } from '../feature.ts';
import { accepted, ok, refused } from '../reply.ts';
import { routesOf } from '../route.ts';
import {
  IMPORT_API,
  IMPORT_REQUEST,
  type ImportResult,
  NODE_NEEDS,
  type NodeNeeds,
  type NodeReport,
  STEP_REQUEST,
} from './api.ts';
import { abortImport, cleanUpImport } from './end.ts';
import { compareImport } from './follow/compare-live.ts';
import { finishImport } from './follow/finish.ts';
import { checkNode } from './node-check.ts';
import { importProblem, planImport, startImport } from './start.ts';
import { publishedAddresses, type Target } from './target.ts';
import { currentImports, forgetImports } from './watch.ts';

type Context = FeatureContext<'import'>;
type Task = Pick<RunningOperation, 'signal' | 'progress' | 'passPointOfNoReturn'>;

const PLAN_MS = 55_000;
const NODE_MS = 10_000;
/** Close to the longest time that a timer can have. */
const COMMAND_MS = 20 * 86_400_000;
/** The record of a command on a primary that has died expires within this time. */
const QUEUE_MS = 20_000;

const route = routesOf<Context>(({ detail }) => refused(400, IMPORT_ERRORS.usage({ reason: detail })));

const STEPS = [
  ['compare', compareImport, 'Compare the import of `database` with its source, which stays in service.'],
  ['finish', finishImport, 'Make the source read-only, and put `database` into service.'],
  ['abort', abortImport, 'Remove the unfinished import of `database` here and at its source.'],
  ['cleanup', cleanUpImport, "Check the source of `database` for late writes, and drop the import's slot."],
] as const;

export const importFeature: Feature<'import', Context> = {
  name: 'import',
  routes: [
    route({
      ...IMPORT_API.status,
      doc: 'The imports that have not been cleaned up. Only the primary answers.',
      handle: async (_, context) => ok({ imports: await currentImports(primaryOf(context)).catch(refuse) }),
    }),
    route({
      ...IMPORT_API.node,
      doc: 'Whether this member has the space, extensions and locales in the JSON object `needs`.',
      query: z.object({
        needs: z
          .string()
          .transform((text) => parseJson(text)?.value)
          .pipe(NODE_NEEDS),
      }),
      async handle({ query: { needs } }, { member, name }) {
        if (member === undefined) throw new Refusal(ADMIN_ERRORS.notPrimary({ name }));
        const checking = member.sql({ timeoutMs: NODE_MS }, (query) => checkNode(query, name, member.dataDir, needs));
        return ok(await checking.catch((error: unknown) => unchecked(name, error)));
      },
    }),
    withSecret(
      route({
        ...IMPORT_API.plan,
        doc: 'Check an import from `url` into `database`, and change nothing. Needs TLS and authentication.',
        body: IMPORT_REQUEST,
        async handle({ body }, context) {
          const task = {
            signal: context.signal,
            progress: () => undefined,
            passPointOfNoReturn: () => Promise.resolve(),
          };
          return ok(await planImport(await targetOf(context, task, PLAN_MS), body).catch(refuse));
        },
      }),
    ),
    withSecret(
      route({
        ...IMPORT_API.start,
        doc: 'Import from `url` into `database`. Needs TLS and authentication. Returns a task.',
        body: IMPORT_REQUEST,
        handle: ({ body, caller }, context) =>
          run(context, `copy ${body.database}`, caller, (target) => startImport(target, body)),
      }),
    ),
    ...STEPS.map(([name, step, doc]) =>
      route({
        ...IMPORT_API[name],
        doc: `${doc} Returns a task.`,
        body: STEP_REQUEST,
        handle: ({ body, caller }, context) =>
          run(context, `${name} ${body.database}`, caller, (target) => step(target, body)),
      }),
    ),
  ],
  start: (context) => context,
};

function refuse(error: unknown): never {
  throw new Refusal(importProblem(error));
}

/** The source's password arrives in the same ways as the admin feature's secrets. */
function withSecret(checked: FeatureRoute<Context>): FeatureRoute<Context> {
  return {
    ...checked,
    handle: async (request, context) =>
      checked.handle(
        { ...request, body: await secretBody(request, join(context.dir, '../admin'), context.name) },
        context,
      ),
  };
}

function primaryOf({ member, name }: Context): LocalMember {
  if (member?.status()?.isPrimary !== true) throw new Refusal(ADMIN_ERRORS.notPrimary({ name }));
  return member;
}

async function run(
  context: Context,
  detail: string,
  requestedBy: string | undefined,
  work: (target: Target) => Promise<ImportResult>,
) {
  primaryOf(context);
  const started = await context.operations.start(
    { kind: 'import', detail, requestedBy, waitMs: QUEUE_MS },
    async (task) => {
      const result = await work(await targetOf(context, task, COMMAND_MS))
        .catch(refuse)
        .finally(forgetImports);
      context.publish({
        kind: `import.${result.outcome}`,
        text: `import of database ${result.database}: ${result.outcome}`,
      });
      return result;
    },
  );
  return accepted(started.record());
}

async function targetOf(context: Context, task: Task, limitMs: number): Promise<Target> {
  const member = primaryOf(context);
  const { dataDir, binDir, runAs } = member;
  const { postgresql } = member.config();
  const deadline = deadlineIn(context.clock, limitMs, task.signal);
  const found = await findMemberBinaries({ ...postgresql, dataDir, binDir }, deadline);
  if (found.kind === 'missing') throw new Refusal(found.problem);
  return {
    place: { ...member.server(), database: postgresql.database, login: postgresql.superuser },
    addresses: publishedAddresses(context),
    deadline,
    program: (name) => programIn(found.binaries.dir, name, postgresql),
    runAs,
    dir: context.dir,
    fills: [dataDir, join(dataDir, 'pg_wal')],
    standbys: (context.cluster().view?.members ?? []).flatMap(({ name }) => (name === context.name ? [] : name)),
    checkNodes: (needs) => checkNodes(context, needs),
    progress: task.progress,
    passPointOfNoReturn: () => task.passPointOfNoReturn(),
  };
}

function checkNodes(context: Context, needs: NodeNeeds): Promise<readonly NodeReport[]> {
  const call = { ...IMPORT_API.node, params: { needs: JSON.stringify(needs) } };
  const members = context.cluster().view?.members ?? [];
  return Promise.all(
    members.map((member) =>
      callFeature(context, member, call).catch((error: unknown) => unchecked(member.name, error)),
    ),
  );
}

function unchecked(member: string, error: unknown): NodeReport {
  return { member, free_bytes: null, problems: [IMPORT_ERRORS.nodeUnchecked({ member, detail: reasonOf(error) })] };
}
