import type { PostmasterId, Upstream } from '../../core/model/local-postgres.ts';
import { pidFrom } from './find-postmaster.ts';

interface Configured {
  readonly stateDir: string;
  readonly listenAddresses: string;
  readonly port: number;
  readonly localHost: string;
  readonly usesSocket?: boolean;
}

const EVERY_ADDRESS = ['*', '0.0.0.0', '::'];

/** Where the running server listens, by its postmaster.pid: until it is restarted that may be elsewhere than configured. */
export class ServedAddress {
  #told: { readonly port: number; readonly socketDir: string; readonly address: string } | undefined;

  /** A file that another process wrote says nothing. */
  note(pidFile: string | undefined, postmaster: PostmasterId | undefined): void {
    const [, , , port, socketDir = '', address = ''] = pidFile?.split('\n') ?? [];
    const isOwn = postmaster !== undefined && pidFrom(pidFile) === postmaster.pid && Number(port) > 0;
    this.#told = isOwn ? { port: Number(port), socketDir, address } : undefined;
  }

  where({ stateDir, listenAddresses, port, localHost, usesSocket }: Configured): Upstream {
    const told = this.#told;
    // A cluster that is being made has its socket in the state directory, and is not to be seen as a server.
    if (told === undefined || told.socketDir === stateDir) return { host: localHost, port };
    if (usesSocket === true && told.socketDir.startsWith('/')) return { host: told.socketDir, port: told.port };
    if (told.address === '' || listenAddresses.split(',').includes(told.address))
      return { host: localHost, port: told.port };
    return { host: EVERY_ADDRESS.includes(told.address) ? 'localhost' : told.address, port: told.port };
  }
}
