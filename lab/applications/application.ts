import type { ConnectionMode } from '../../src/client/connect/choices.ts';
import type { Deployment } from './deployment.ts';
import type { Service } from './service.ts';

export type Mode = Exclude<ConnectionMode, 'read-only'>;

/** A real application or tool. It knows nothing about its server except the printed settings. A step that fails rejects. */
export interface Application {
  /** Also the name of its database, and of that database's owner. */
  readonly name: string;
  /** Its owner needs CREATEDB. */
  readonly createsDatabases?: boolean;
  /** Creates the schema and the first data in an empty database, and returns the application's version. */
  install(deployment: Deployment): Promise<string>;
  /** What each later deploy runs. */
  migrate(deployment: Deployment): Promise<void>;
  /** Uses what a `Server` does not show, and checks the result. */
  use?(deployment: Deployment): Promise<void>;
}

/** An application that keeps running. */
export interface Server extends Application {
  /** The ports on which it works. */
  readonly modes: readonly Mode[];
  /** A query for one column of texts, which include the id of every request that was stored. */
  readonly storedIds: string;
  /** It can exit when it loses a connection, so its users run it under a supervisor. */
  readonly needsSupervisor?: boolean;
  start(deployment: Deployment, mode: Mode): Promise<Service>;
}
