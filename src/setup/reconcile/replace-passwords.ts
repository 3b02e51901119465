// Puts the new passwords of one kind into effect. Each function can be repeated.
import type { Terminal } from '../../ctl/terminal/terminal.ts';
import { SECRETS_ERRORS } from '../../errors/features/secrets.ts';
import { Refusal } from '../../system/refusal.ts';
import {
  CHECK_API_PASSWORDS,
  checkApiPasswords,
  rotateAgentPasswords,
  SET_PASSWORDS,
} from '../apply/password-actions.ts';
import { changePoolerPassword } from '../apply/pooler-password.ts';
import type { Executors, StepRunner } from '../apply/step-runner.ts';
import { type Host, hostsWith } from '../cluster-file/cluster-spec.ts';
import { type ApiPasswords, apiPasswordsOn, apiPhases, apiSecrets } from '../credentials/api-passwords.ts';
import { userPasswordName } from '../credentials/complete-secrets.ts';
import type { SecretKind } from '../credentials/secret-kinds.ts';
import { isReady } from '../observe/facts.ts';
import { serversOf } from '../observe/node-access.ts';
import type { Observer } from '../observe/observe.ts';
import type { VersionFlags } from '../observe/versions.ts';
import { stepTitle } from '../plan/plan-text.ts';
import type { SecretAction } from '../plan/secret-steps.ts';
import { type Step, stepsOf } from '../plan/step.ts';
import { tryCall } from '../remote/call-host.ts';
import { secretLine, type Secrets } from '../render/secrets.ts';
import { carryOut } from './plan-and-apply.ts';
import { type Prepared, preparePlan, readHosts } from './prepare-plan.ts';

export interface PasswordRun extends VersionFlags {
  readonly file: string;
  readonly observer: Observer;
  readonly terminal: Terminal;
}

type Replacer = (files: Secrets, run: PasswordRun) => Promise<void>;

export const REPLACE_SECRETS = 'replace-secrets';
/** What an interrupted run or an edited secret can leave to do. None of these moves the primary. */
const TOLERATED: ReadonlySet<Step['kind']> = new Set(['files', 'reload', 'restart', 'waitEtcd', 'waitMember']);

export const PASSWORD_REPLACERS: Readonly<Record<Exclude<SecretKind, 'ca'>, Replacer>> = {
  restapi: replaceApiPassword,
  postgresql: (files, run) =>
    onOneNode('rotateAgentPasswords', files, run, (runner) => rotateAgentPasswords(runner, files)),
  pgbouncer: (files, run) =>
    onOneNode('changePoolerPassword', files, run, (runner) =>
      changePoolerPassword(runner, secretLine(files, 'pgbouncer.password')),
    ),
  dashboard: applyWith,
  users: (files, run) =>
    onOneNode('changeUserPasswords', files, run, (runner, prepared) => {
      const users = rolesOf(prepared).filter((role) => files.has(userPasswordName(role)));
      const passwords = new Map(users.map((user) => [user, secretLine(files, userPasswordName(user))]));
      return runner.call(SET_PASSWORDS, { ...serversOf(runner.context), passwords });
    }),
};

/** The names of the hosts that would miss a phase, and be locked out by the next one. */
export function unreadyHosts({ plan, observation: { hosts, leaving, cluster } }: Prepared): string {
  const unready = [
    ...hostsWith('database', hosts).filter(
      ({ name }) => !plan.isComplete || !cluster?.members.some((each) => each.name === name && isReady(each)),
    ),
    ...hosts.filter(({ facts }) => facts.manifest === undefined),
    ...leaving,
  ];
  return [...new Set(unready.map(({ name }) => name))].join(', ');
}

export function rolesOf({ observation }: Prepared): readonly string[] {
  return Object.keys(observation.cluster?.catalog?.roles ?? {});
}

/** Throws Refusal unless the cluster is complete, and the file has no larger change. */
export async function prepareReady(run: PasswordRun, replacing?: Secrets): Promise<Prepared> {
  const { file, observer, terminal, dryRun, allowOlderKornakctl } = run;
  const prepared = await preparePlan(
    { file, replacing, dryRun, allowOlderKornakctl, keepsOldLookup: true },
    observer,
    terminal,
  );
  const names = unreadyHosts(prepared);
  const other = stepsOf(prepared.plan.stages).find(({ kind }) => !TOLERATED.has(kind));
  const [reason] = [
    names !== '' && `these hosts are down, joining or leaving: ${names}`,
    rolesOf(prepared).length === 0 && 'the primary does not answer',
    other !== undefined &&
      `the cluster file has a change that is not applied (${other.host.name}: ${stepTitle(other)})`,
  ].filter((each) => each !== false);
  if (reason === undefined) return prepared;
  throw new Refusal(SECRETS_ERRORS.cannotReplace({ reason, remedy: 'run "kornakctl setup apply" with this file' }));
}

/** Throws Refusal unless every agent can take a second password, and sends the one in its file. */
export async function checkAgents({ observation }: Prepared, { shellFor }: Observer): Promise<void> {
  const check = async (host: Prepared['observation']['hosts'][number]): Promise<void> => {
    const result = await tryCall({ host, shellFor }, CHECK_API_PASSWORDS, { sent: apiPasswordsOn([host])?.sent ?? '' });
    const fault = result.kind === 'answered' ? result.value : result.why;
    const remedy = 'reload that agent and read its log';
    if (fault !== undefined)
      throw new Refusal(SECRETS_ERRORS.cannotReplace({ reason: `on ${host.name}, ${fault}`, remedy }));
  };
  await Promise.all(hostsWith('database', observation.hosts).map(check));
}

/** Applies the cluster file with these secrets. */
export async function applyWith(files: Secrets, run: PasswordRun): Promise<void> {
  await carryOut(await prepareReady(run, files), run.observer.shellFor, run.terminal, REPLACE_SECRETS);
}

async function replaceApiPassword(files: Secrets, run: PasswordRun): Promise<void> {
  const nodes = hostsWith('database', run.observer.spec.hosts);
  const next = secretLine(files, 'restapi.password');
  let before: ApiPasswords = apiPasswordsOn(await readHosts(nodes, run.observer, run.terminal)) ?? { sent: next };
  for (const phase of apiPhases(before, next)) {
    const expected = { ...phase, refused: phase.second === undefined ? before.second : undefined };
    const prepared = await prepareReady(run, apiSecrets(phase));
    await carryOutWith(prepared, { kind: 'checkApiPasswords', hosts: nodes }, run, (runner) =>
      checkApiPasswords(runner, expected),
    );
    before = phase;
  }
}

async function onOneNode(
  kind: SecretAction['kind'],
  files: Secrets,
  run: PasswordRun,
  execute: (runner: StepRunner, prepared: Prepared) => Promise<void>,
): Promise<void> {
  const prepared = await prepareReady(run, new Map());
  const hosts = hostsWith('database', run.observer.spec.hosts).slice(0, 1);
  // After an interruption, the ordinary plan could give a host its old password back.
  const alone = {
    ...prepared,
    summary: [`Changes: ${[...files.keys()].join(', ')}.`],
    plan: { ...prepared.plan, stages: [] },
  };
  await carryOutWith(alone, { kind, hosts }, run, (runner) => execute(runner, prepared));
}

/** Adds a last step for each of `hosts`. */
function carryOutWith(
  prepared: Prepared,
  { kind, hosts }: { readonly kind: SecretAction['kind']; readonly hosts: readonly Host[] },
  { observer, terminal }: PasswordRun,
  execute: (runner: StepRunner) => Promise<void>,
): Promise<void> {
  const stage = { title: 'Replace passwords', isParallel: true, steps: hosts.map((host): Step => ({ kind, host })) };
  const plan = { ...prepared.plan, stages: [...prepared.plan.stages, stage] };
  const executors: Partial<Executors> = { [kind]: execute };
  return carryOut({ ...prepared, plan, executors }, observer.shellFor, terminal, REPLACE_SECRETS);
}
