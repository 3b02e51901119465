// `kornakctl import`. The work runs on the primary, and continues if this command is interrupted.
import { clusterRecipe } from '../../../client/connect/cluster-recipe.ts';
import { callFeature } from '../../../client/feature-client.ts';
import { namedCluster, readExisting } from '../../../client/read-cluster.ts';
import { reasonOf } from '../../../core/basics/thrown.ts';
import type { Member } from '../../../core/model/cluster.ts';
import { confirmPlan, print } from '../../../ctl/confirm-plan.ts';
import { withJsonFailure } from '../../../ctl/output/json-failure.ts';
import type { Session } from '../../../ctl/session.ts';
import { ADMIN_ERRORS } from '../../../errors/features/admin.ts';
import { IMPORT_ERRORS } from '../../../errors/features/import.ts';
import { formatProblem } from '../../../errors/problem.ts';
import { Refusal, WrongUsage } from '../../../system/refusal.ts';
import { shellCommand } from '../../../system/shell-quote.ts';
import { ADMIN_API } from '../../admin/api.ts';
import {
  ctlOn,
  getAdmin,
  leaderOf,
  localChannel,
  postAdmin,
  reach,
  remoteChannel,
  type SecretChannel,
} from '../../admin/cli/admin-client.ts';
import { invalidOf } from '../../route.ts';
import { IMPORT_API, IMPORT_REQUEST, type ImportRequest, type ImportResult } from '../api.ts';
import { statusText } from '../status-text.ts';
import { readSource } from '../source/defaults.ts';
import { sourcePlace } from '../source/url.ts';
import { acrossFailovers } from './failovers.ts';
import { planLines, resultLines, statusLines, STEP_PLANS, stepPlan } from './texts.ts';
import type { ImportFlags } from '../commands.ts';

type Step = keyof typeof STEP_PLANS;

interface Run {
  readonly cluster: string;
  readonly leader: Member;
  readonly flags: ImportFlags;
  readonly session: Session;
}

export const importDatabase = withJsonFailure(async (named, flags: ImportFlags, session) => {
  checkFlags(flags);
  const cluster = namedCluster(named, session);
  const request = flags.from === undefined ? undefined : await requestOf(flags.from, flags, session);
  const run = { cluster, flags, session, leader: leaderOf(cluster, (await readExisting(cluster, session)).view) };
  const result = await (request === undefined ? continueImport(run) : start(run, request));
  if (result !== undefined) print(run, resultLines(result, await connectionLines(run, result)), result);
  return 0;
});

function usage(reason: string): WrongUsage {
  return new WrongUsage(IMPORT_ERRORS.usage({ reason }));
}

function checkFlags(flags: ImportFlags): void {
  const forStart = [
    flags.passwordFile,
    flags.follow,
    flags.allowWrites,
    flags.jobs,
    flags.locale,
    flags.keepGrants,
    flags.liftRowSecurity,
    flags.allowAdministered,
    ...flags.excludeObject,
    ...flags.excludeSchema,
    ...flags.excludeExtension,
  ];
  if (flags.from === undefined && forStart.some((value) => value !== undefined))
    throw usage(
      '--follow, --allow-writes, --password-file, --jobs, --locale, --keep-grants, --lift-row-security, --allow-administered and the --exclude options need --from',
    );
  if (flags.acceptMissing.length > 0 && ![flags.from, flags.compare, flags.finish].some(Boolean))
    throw usage('--accept-missing needs --from, --compare or --finish');
  if (flags.discardLateWrites && !flags.cleanup) throw usage('--discard-late-writes needs --cleanup');
  if (flags.withoutSource && !flags.cleanup && !flags.abort) throw usage('--without-source needs --abort or --cleanup');
}

async function passwordIn(file: string, terminal: Session['terminal']): Promise<string> {
  const password = (await terminal.read(file)).replace(/[\r\n]+$/, '');
  if (password === '') throw usage(`the password file ${file} is empty`);
  return password;
}

async function requestOf(from: string, flags: ImportFlags, { terminal }: Session): Promise<ImportRequest> {
  const { url, password: known } = await readSource(from);
  const { database, login } = sourcePlace({ url });
  // This takes the password out of the process list.
  if (known !== undefined) process.title = 'kornakctl import';
  const inFile = flags.passwordFile && (await passwordIn(flags.passwordFile, terminal));
  const password =
    inFile ??
    known ??
    process.env['PGPASSWORD'] ??
    (terminal.isInputTerminal ? await terminal.askSecret(`Password of ${login.username} at the source`) : '');
  const { data, error } = IMPORT_REQUEST.safeParse({
    url,
    password: password || undefined,
    database: flags.database ?? database,
    follow: flags.follow,
    allow_writes: flags.allowWrites,
    jobs: flags.jobs && Number(flags.jobs),
    locale: flags.locale,
    accept_missing: flags.acceptMissing,
    keep_grants: flags.keepGrants,
    lift_row_security: flags.liftRowSecurity,
    allow_administered: flags.allowAdministered,
    exclude_objects: flags.excludeObject,
    exclude_schemas: flags.excludeSchema,
    exclude_extensions: flags.excludeExtension,
  });
  if (error !== undefined) throw usage(invalidOf(error).detail);
  return data;
}

async function channelTo(leader: Member, session: Session): Promise<SecretChannel> {
  const reached = await reach(session, leader);
  const channel = remoteChannel(session, reached) ?? (await localChannel(session, reached));
  if (channel !== undefined) return channel;
  throw new Refusal(ADMIN_ERRORS.runOnLeader({ name: leader.name, command: `${ctlOn(reached.status)} import …` }));
}

async function start(run: Run, request: ImportRequest): Promise<ImportResult | undefined> {
  const { session, flags } = run;
  const plan = await (await channelTo(run.leader, session))(IMPORT_API.plan, request);
  const lines = planLines(plan);
  const [first, ...others] = plan.problems;
  if (first !== undefined) {
    for (const line of lines) session.terminal[flags.json ? 'talk' : 'out'](line);
    for (const problem of others) session.terminal.talk(formatProblem(problem));
    throw new Refusal(first);
  }
  const shown = { lines, document: plan, question: 'Start the import?', declined: IMPORT_ERRORS.declined() };
  if (!(await confirmPlan(shown, flags, session.terminal))) return undefined;
  return acrossFailovers(run, IMPORT_API.start, async (leader) =>
    (await channelTo(leader, session))(IMPORT_API.start, request),
  );
}

async function continueImport(run: Run): Promise<ImportResult | undefined> {
  const { session, flags } = run;
  const { imports: all } = await getAdmin(session, run.leader, IMPORT_API.status);
  const imports = all.filter(({ database }) => database === (flags.database ?? database));
  const step = (Object.keys(STEP_PLANS) as Step[]).find((name) => flags[name]);
  if (step === undefined) {
    print(
      run,
      imports.length === 0 ? ['No import is in progress. Start one with --from URL.'] : imports.flatMap(statusLines),
      { imports },
    );
    return undefined;
  }
  const [status, other] = imports;
  if (status === undefined) throw usage(`no ${all.length === 0 ? '' : 'such '}import is in progress`);
  if (other !== undefined)
    throw usage(`choose one of ${all.map(({ database }) => database).join(', ')} with --database`);
  const steps = stepPlan(step, status);
  const shown = {
    lines: [statusText(status), ...steps.map((line) => `  - ${line}`)],
    document: { ...status, steps },
    question: 'Continue?',
    declined: IMPORT_ERRORS.declined(),
  };
  if (!(await confirmPlan(shown, flags, run.session.terminal))) return undefined;
  const body = {
    database: status.database,
    accept_missing: flags.acceptMissing,
    discard_late_writes: flags.discardLateWrites,
    without_source: flags.withoutSource,
  };
  return acrossFailovers(run, IMPORT_API[step], (leader) => postAdmin(session, leader, IMPORT_API[step], body));
}

/** The import has succeeded, so a failure here is only mentioned. */
async function connectionLines(
  { cluster, session, flags }: Run,
  { database, outcome }: ImportResult,
): Promise<readonly string[]> {
  if (flags.json || (outcome !== 'imported' && outcome !== 'finished')) return [];
  const drivers = `Settings for the application: ${shellCommand('kornakctl', 'connect', '--database', database, '--driver', 'NAME')}`;
  try {
    const users = await callFeature(
      session,
      leaderOf(cluster, (await session.dcs.read(cluster)).view),
      ADMIN_API.users,
    );
    const user = users.find(({ grants }) =>
      grants.some((grant) => grant.database === database && grant.access === 'owner'),
    )?.name;
    if (user === undefined)
      return [
        `Create its user: ${shellCommand('kornakctl', 'user', 'create', 'NAME', '--database', database, '--access', 'owner')}`,
        drivers,
      ];
    const { text } = await clusterRecipe(
      { cluster, dcs: session.dcs },
      { driver: 'psql', mode: 'session', database, user },
    );
    return [`Connect with: ${text}`, `${drivers} ${shellCommand('--user', user)}`];
  } catch (error) {
    return [`Warning: could not read how to connect: ${reasonOf(error)}`, drivers];
  }
}
