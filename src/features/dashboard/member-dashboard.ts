// The dashboard inside the feature host. It follows changes of the settings and of the certificate files without a restart.
import { readFile, stat } from 'node:fs/promises';
import { hostname } from 'node:os';
import { createSecureContext } from 'node:tls';
import { isDeepStrictEqual } from 'node:util';
import { periodic } from '../../api/client.ts';
import { serverTlsOf } from '../../client/server-tls.ts';
import { EMPTY_DOCUMENT } from '../../config/sources/config-document.ts';
import { type HostPort, hostPortText, isWildcard } from '../../config/values/address.ts';
import { reasonOf } from '../../core/basics/thrown.ts';
import { DASHBOARD_ERRORS } from '../../errors/features/dashboard.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import { type Problem, problemFields } from '../../errors/problem.ts';
import type { FeatureContext } from '../feature.ts';
import { Dashboard } from './dashboard.ts';
import { type Exposure, exposureOf, type TlsFiles } from './exposure.ts';
import { listen, type Listener, type TlsMaterial } from './server/listen.ts';
import type { DashboardSource } from './source.ts';
import type { DashboardStatus } from './status.ts';

type Context = FeatureContext<'dashboard'>;

const FILE_TIME_STEP_MS = 2_000;

interface Serving {
  readonly listener: Listener;
  readonly address: HostPort;
  tls: TlsMaterial | undefined;
  /** The state of the TLS files just before they were read. */
  stamp?: string | undefined;
}

export class MemberDashboard {
  readonly #context: Context;
  #dashboard: Dashboard | undefined;
  #serving: Serving | undefined;
  #problem: Problem | undefined;

  constructor(context: Context) {
    this.#context = context;
  }

  status(): DashboardStatus {
    return { url: this.#url() ?? null, login_required: true, problem: this.#problem ?? null };
  }

  /** Makes the listener match the settings. Calls must not overlap. */
  async reconcile(): Promise<void> {
    const { log, member } = this.#context;
    const exposure = exposureOf(this.#context.settings(), member?.config().restapi.tls);
    let problem = exposure?.problem;
    try {
      await (exposure === undefined ? this.stop() : this.#serve(exposure));
    } catch (error) {
      if (!(error instanceof KornakError)) throw error;
      problem = error.problem;
    }
    if (problem !== undefined && problem.message !== this.#problem?.message)
      log.log('WARNING', problem.message, problemFields(problem));
    this.#problem = problem;
  }

  async stop(): Promise<void> {
    this.#dashboard?.stop();
    this.#dashboard = undefined;
    await this.#close();
  }

  async #serve({ address, tlsFiles }: Exposure): Promise<void> {
    const isSame = isDeepStrictEqual(
      [this.#serving?.address, this.#serving?.tls === undefined],
      [address, tlsFiles === undefined],
    );
    if (!isSame) await this.#close();
    if (this.#serving === undefined) return this.#open(address, tlsFiles && (await readTls(tlsFiles, undefined)));
    if (tlsFiles !== undefined) await followFiles(this.#serving, tlsFiles);
  }

  async #open(address: HostPort, tls: TlsMaterial | undefined): Promise<void> {
    const context = this.#context;
    if (context.signal.aborted) return;
    this.#dashboard ??= new Dashboard(sourceOf(context));
    const listener = await listen(this.#dashboard, {
      address,
      tls,
      users: () => context.settings().users ?? [],
      hostNames: () => [address.host, hostname(), this.#ownHost(), ...(context.settings().hostNames ?? [])],
      onLogin({ user, from, isAccepted }) {
        // A wrong name may be a password that was typed into the wrong field.
        const isKnown = context.settings().users?.some(({ name }) => name === user) === true;
        const message = isAccepted ? 'dashboard login succeeded' : 'dashboard login failed';
        context.log.log(isAccepted ? 'INFO' : 'WARNING', message, { user: isKnown ? user : 'unknown', from });
      },
    });
    this.#serving = { listener, address, tls };
    if (context.signal.aborted) await this.stop();
    else context.log.log('INFO', `serving the dashboard at ${this.#url()}`);
  }

  async #close(): Promise<void> {
    const serving = this.#serving;
    this.#serving = undefined;
    await serving?.listener.close();
  }

  #ownHost(): string {
    return this.#context.member?.config().restapi.connectAddress.host ?? hostname();
  }

  #url(): string | undefined {
    if (this.#serving === undefined) return undefined;
    const { address, listener, tls } = this.#serving;
    const host = isWildcard(address.host) ? this.#ownHost() : address.host;
    return `${tls === undefined ? 'http' : 'https'}://${hostPortText({ host, port: listener.port })}/`;
  }
}

async function followFiles(serving: Serving, files: TlsFiles): Promise<void> {
  const stamp = await stampOf(files);
  if (stamp !== undefined && stamp === serving.stamp) return;
  const tls = await readTls(files, serving.tls);
  if (tls !== serving.tls) serving.listener.replaceCertificate(tls);
  serving.tls = tls;
  serving.stamp = stamp;
}

/** Undefined if a file is missing, or so new that another write could get the same time. */
async function stampOf({ certFile, keyFile = certFile, keyPassword }: TlsFiles): Promise<string | undefined> {
  const files = await Promise.all([stat(certFile), stat(keyFile)]).catch(() => undefined);
  if (files?.every(({ ctimeMs }) => Date.now() - ctimeMs > FILE_TIME_STEP_MS) !== true) return undefined;
  return JSON.stringify([certFile, keyFile, keyPassword?.reveal(), files.map(({ ino, ctimeMs }) => [ino, ctimeMs])]);
}

/** Returns `current` itself if the files are unchanged. */
async function readTls(
  { certFile, keyFile = certFile, keyPassword }: TlsFiles,
  current: TlsMaterial | undefined,
): Promise<TlsMaterial> {
  try {
    const tls = {
      cert: await readFile(certFile, 'utf8'),
      key: await readFile(keyFile, 'utf8'),
      passphrase: keyPassword?.reveal(),
    };
    if (current !== undefined && isDeepStrictEqual(tls, current)) return current;
    if (tls.cert === '' || tls.key === '') throw new Error('the file is empty');
    createSecureContext(tls);
    return tls;
  } catch (error) {
    const detail = reasonOf(error);
    throw new KornakError(DASHBOARD_ERRORS.unusableCertificate({ path: certFile, detail }));
  }
}

function sourceOf(context: Context): DashboardSource {
  return {
    cluster: context.scope,
    name: context.name,
    read: () => Promise.resolve({ ...context.cluster(), operations: () => context.operations.list() }),
    knownApiUrls() {
      const own = context.member?.config().restapi.apiUrl;
      return { ...context.member?.status()?.apiUrls, ...(own && { [context.name]: own }) };
    },
    get serverTls() {
      return serverTlsOf({ ...EMPTY_DOCUMENT, map: context.sources().local });
    },
    callApi: periodic(context.callApi),
    dcs: context.dcs,
    logError: (error) =>
      context.log.log(
        'ERROR',
        `dashboard: ${error instanceof Error ? error.stack : String(error)}`,
        problemFields(DASHBOARD_ERRORS.internal()),
      ),
  };
}
