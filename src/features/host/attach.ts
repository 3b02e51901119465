// Runs the host as a child of the agent, and speaks the protocol in core/model/feature-messages.ts.
import { isDeepStrictEqual } from 'node:util';
import { reasonOf } from '../../core/basics/thrown.ts';
import type {
  AgentMessage,
  FeatureReply,
  FeatureRequest,
  HostMessage,
  MemberSetup,
  SerializedReply,
  StateMessage,
} from '../../core/model/feature-messages.ts';
import { HOST_ERRORS } from '../../errors/features/host.ts';
import type { Log } from '../../ports/log.ts';
import { etcdOptionsOf } from '../../store/etcd-access.ts';
import { EtcdStore } from '../../store/etcd-store.ts';
import { PROCESS_CLOCK } from '../../system/process-clock.ts';
import { systemAuthorities } from '../../system/trust-store.ts';
import type { Registry } from '../registry.ts';
import { refused } from '../reply.ts';
import { AttachedMember } from './attached-member.ts';
import { Host } from './host.ts';
import { featureProblem } from './problem-of.ts';
import { chooseHintsFor } from '../../system/setup-host.ts';

/** The agent copies a reply in one turn of its event loop. */
const REPLY_BYTES_MAX = 6 * 1024 * 1024;
const EXIT_MS = 3_500;
const EXIT_BROKEN = 70;

interface Attached {
  readonly host: Host;
  readonly member: AttachedMember;
  readonly store: EtcdStore;
}

const log: Log = {
  log(level, text, { error, ...fields } = {}) {
    const thrown = error === undefined ? {} : { error: error instanceof Error ? error : reasonOf(error) };
    // JSON hides secrets, and drops what cannot be sent.
    send({ kind: 'log', level, text, fields: { ...(JSON.parse(toJson(fields)) as object), ...thrown } });
  },
};

export function attach(registry: Registry): void {
  let attached: Promise<Attached> | undefined;
  // Without a handler, SIGUSR1 would open the Node.js debugger to every local user.
  process.on('SIGUSR1', () => undefined);
  process.on('uncaughtException', crash);
  process.on('message', (message: AgentMessage) => {
    if (message.kind === 'state' && message.setup !== undefined) attached ??= open(registry, message.setup, message);
    void attached?.then((parts) =>
      message.kind === 'state' ? update(parts, message) : answer(parts, message.id, message.request),
    );
  });
  const stop = (): void => {
    setTimeout(endGroup, EXIT_MS);
    void Promise.resolve(attached?.then(({ host }) => host.stop())).finally(endGroup);
  };
  process.once('disconnect', stop).once('SIGTERM', stop);
  if (!process.connected) stop();
}

async function open(registry: Registry, setup: MemberSetup, state: StateMessage): Promise<Attached> {
  chooseHintsFor(setup.configPaths[0]);
  const member = new AttachedMember(
    setup,
    state,
    () => send({ kind: 'reload' }),
    () => host.breaker,
  );
  const { scope, name, storePrefix, etcd } = member.config();
  const store = new EtcdStore(await etcdOptionsOf(etcd, PROCESS_CLOCK, systemAuthorities));
  const namespace = storePrefix.slice(0, -`/${scope}/`.replaceAll(/\/+/g, '/').length);
  const access = (): ReturnType<AttachedMember['access']> => member.access();
  const host: Host = new Host({
    registry,
    namespace,
    scope,
    name,
    stateDir: setup.stateDir,
    store,
    access,
    member,
    log,
  });
  return { host, member, store };
}

function update({ host, member, store }: Attached, state: StateMessage): void {
  const isChanged = state.setup !== undefined || !isDeepStrictEqual(member.status(), state.status);
  member.update(state);
  if (state.setup !== undefined) {
    const { username, password } = member.config().etcd;
    store.logInAs({ username, password: password?.reveal() });
    host.configure(state.setup);
  }
  if (isChanged) host.changed();
  send({ kind: 'ack', metrics: state.skipsMetrics ? '' : host.metrics(), isBusy: host.isBusy });
}

async function answer({ host }: Attached, id: number, request: FeatureRequest): Promise<void> {
  send({ kind: 'reply', id, ...serialized(request.feature, await host.handle(request)) });
}

function serialized(feature: string, { status, body }: FeatureReply): SerializedReply {
  try {
    const json = toJson(body ?? null);
    if (Buffer.byteLength(json) <= REPLY_BYTES_MAX) return { status, json };
    return serialized(feature, refused(500, HOST_ERRORS.replyTooLarge({ feature, bytes: REPLY_BYTES_MAX })));
  } catch (error) {
    return serialized(feature, refused(500, featureProblem(feature, error)));
  }
}

function toJson(value: unknown): string {
  return JSON.stringify(value, (_, inner: unknown) => (typeof inner === 'bigint' ? Number(inner) : inner));
}

function send(message: HostMessage, onSent: () => void = () => undefined): void {
  if (process.connected) process.send?.(message, onSent);
  else onSent();
}

/** The state of the features is unknown after an uncaught error, so the agent starts a new host. */
function crash(error: Error): void {
  const text = `uncaught error in the feature host: ${reasonOf(error)}`;
  send({ kind: 'log', level: 'ERROR', text, fields: { error } }, () =>
    process.connected ? process.exit(EXIT_BROKEN) : endGroup(),
  );
}

/** Ends the host together with the programs that its features have started. */
function endGroup(): void {
  try {
    process.kill(-process.pid, 'SIGKILL');
  } finally {
    process.exit(0);
  }
}
