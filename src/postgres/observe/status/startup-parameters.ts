import { z } from 'zod';
import type { StartupParameter } from '../../../core/model/restart.ts';
import { COMMAND_LINE_PARAMETERS } from '../../../core/settings/controlled-parameters.ts';
import type { Deadline } from '../../../system/deadline.ts';
import type { Sql } from '../../access/sql/sql-connection.ts';

const CONTROLLED = COMMAND_LINE_PARAMETERS.map(({ name }) => `'${name}'`).join(', ');

/** The pending value is the last one in the files, or `?` if it is unknown. */
const QUERY = `SELECT coalesce(json_agg(json_build_object('name', s.name, 'value', current_setting(s.name), 'pending',
    CASE WHEN s.pending_restart THEN coalesce(
      (SELECT f.setting FROM pg_file_settings f WHERE f.name = s.name ORDER BY f.seqno DESC LIMIT 1), '?') END)), '[]')::text AS found
  FROM pg_settings s
  WHERE s.pending_restart OR s.name IN ('listen_addresses', 'port', ${CONTROLLED})`;

const found = z.array(
  z
    .object({ name: z.string(), value: z.string(), pending: z.string().nullable() })
    .transform(({ name, value, pending }): StartupParameter => ({ name, value, pending: pending ?? undefined })),
);

/** Queried once per reload. The result cannot change in between, and the query reads the configuration files. */
export class StartupParameters {
  #loadedAt: string | undefined;
  #found: readonly StartupParameter[] | undefined;

  forget(): void {
    this.#loadedAt = undefined;
    this.#found = undefined;
  }

  /** Returns undefined if the query fails, which blocks nothing. */
  async of(connection: Sql, loadedAt: string, deadline: Deadline): Promise<readonly StartupParameter[] | undefined> {
    if (this.#loadedAt === loadedAt) return this.#found;
    try {
      this.#found = found.parse(JSON.parse((await connection.value(QUERY, 'found', deadline)) ?? '[]'));
      this.#loadedAt = loadedAt;
    } catch {
      this.#found = undefined;
    }
    return this.#found;
  }
}
