import type { PostmasterId, Upstream } from '../../../core/model/local-postgres.ts';
import { pidFrom } from './find-postmaster.ts';

interface Configured {
  readonly stateDir: string;
  readonly listenAddresses: string;
  readonly port: number;
  readonly localHost: string;
  readonly usesSocket?: boolean;
}

const EVERY_ADDRESS = ['*', '0.0.0.0', '::'];

/** The address of the running server, from postmaster.pid. It can differ from the configured one until a restart. */
export class ServedAddress {
  #actual: { readonly port: number; readonly socketDir: string; readonly address: string } | undefined;

  /** Ignores a pid file that another process wrote. */
  note(pidFile: string | undefined, postmaster: PostmasterId | undefined): void {
    const [, , , port, socketDir = '', address = ''] = pidFile?.split('\n') ?? [];
    const isOwn = postmaster !== undefined && pidFrom(pidFile) === postmaster.pid && Number(port) > 0;
    this.#actual = isOwn ? { port: Number(port), socketDir, address } : undefined;
  }

  where({ stateDir, listenAddresses, port, localHost, usesSocket }: Configured): Upstream {
    const actual = this.#actual;
    // A server in bootstrap has its socket in the state directory, and must not be observed as the member's server.
    if (actual === undefined || actual.socketDir === stateDir) return { host: localHost, port };
    if (usesSocket === true && actual.socketDir.startsWith('/')) return { host: actual.socketDir, port: actual.port };
    if (actual.address === '' || listenAddresses.split(',').includes(actual.address))
      return { host: localHost, port: actual.port };
    return { host: EVERY_ADDRESS.includes(actual.address) ? 'localhost' : actual.address, port: actual.port };
  }
}
