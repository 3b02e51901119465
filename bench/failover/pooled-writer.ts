// A client of PgBouncer. Like most applications it has no statement timeout, and reconnects after an error.
import type { Member } from '../../src/local/cluster/member.ts';
import { RowWriter, type RowWriterOptions } from '../../src/local/writer/row-writer.ts';
import { openSession, type Session, type SqlTarget } from '../../src/local/writer/session.ts';

export class PooledWriter extends RowWriter {
  readonly #pool: SqlTarget;
  readonly #members: readonly Member[];

  constructor(pool: SqlTarget, members: readonly Member[], options: Omit<RowWriterOptions, 'targets'>) {
    super({ ...options, targets: [pool] });
    this.#pool = pool;
    this.#members = members;
  }

  protected override connect(): Promise<Session | undefined> {
    return openSession(this.#pool);
  }

  protected override async write({ client }: Session, id: number): Promise<string> {
    const { rows } = await client.query<{ server: string }>(
      `${this.insertText} returning host(inet_server_addr()) || ':' || inet_server_port() as server`,
      [id],
    );
    const server = rows[0]?.server ?? '';
    return this.#members.find(({ host, port }) => `${host.address}:${port}` === server)?.name ?? server;
  }
}
