// The local member, as the agent describes it.
import type { ApiClientOptions } from '../../api/client.ts';
import type { LocalConfig } from '../../config/local-config.ts';
import { peerAccessOf } from '../../config/peer-access.ts';
import { postgresqlOf, withShared } from '../../config/sources/with-shared.ts';
import type { MemberSetup, MemberStatus, StateMessage } from '../../core/model/feature-messages.ts';
import { literal, withConnection } from '../../postgres/sql/sql-connection.ts';
import { deadlineIn } from '../../system/deadline.ts';
import { PROCESS_CLOCK } from '../../system/process-clock.ts';
import type { LocalMember, Query, SqlOptions } from '../feature.ts';

export class AttachedMember implements LocalMember {
  readonly configPaths: readonly string[];
  readonly dataDir: string;
  readonly stateDir: string;
  readonly binDir: string | undefined;
  readonly runAs: MemberSetup['runAs'];
  readonly reload: () => void;
  #config: LocalConfig;
  #access: ApiClientOptions;
  #state: StateMessage;

  constructor(setup: MemberSetup, state: StateMessage, reload: () => void) {
    this.reload = reload;
    ({
      configPaths: this.configPaths,
      dataDir: this.dataDir,
      stateDir: this.stateDir,
      binDir: this.binDir,
      runAs: this.runAs,
    } = setup);
    const config = configOf(setup);
    if (config === undefined) throw new Error("the member's configuration is invalid");
    this.#config = config;
    this.#access = peerAccessOf(config);
    this.#state = state;
  }

  update(state: StateMessage): void {
    this.#state = state;
    if (state.setup === undefined) return;
    this.#config = configOf(state.setup) ?? this.#config;
    this.#access = peerAccessOf(this.#config);
  }

  config(): LocalConfig {
    return this.#config;
  }

  access(): ApiClientOptions {
    return this.#access;
  }

  status(): MemberStatus | undefined {
    return this.#state.status;
  }

  server(): StateMessage['server'] {
    return this.#state.server;
  }

  sql<T>(
    { timeoutMs, database, password, signal, asWalSender }: SqlOptions,
    work: (query: Query) => Promise<T>,
  ): Promise<T> {
    const { postgresql } = this.#config;
    const login = { ...postgresql.superuser, password: password ?? postgresql.superuser.password };
    const place = {
      ...this.#state.server,
      database: database ?? postgresql.database,
      login,
      ...(asWalSender === true && { replication: 'database' as const }),
    };
    const deadline = deadlineIn(PROCESS_CLOCK, timeoutMs, signal);
    return withConnection(place, 'features', deadline, async (connection) => {
      // The server then ends a statement that this side has given up on.
      await connection.query(`SET statement_timeout = ${literal(String(Math.ceil(timeoutMs)))}`, deadline);
      return work((text, values) =>
        connection.query(values === undefined ? text : { text, values: [...values] }, deadline),
      );
    });
  }
}

function configOf({ local, shared }: MemberSetup): LocalConfig | undefined {
  return withShared({ map: local, places: new Map() }, postgresqlOf(shared), process.getuid?.() === 0).config;
}
