// The large cluster's steady writes. Each client waits for its commit and then pauses, so slow commits lower the rate.
import { randomInt } from 'node:crypto';
import type { DriverLab } from '../drivers/driver-lab.ts';
import type { DriverWriter } from '../drivers/writer.ts';

const CLIENTS = 4;
const PAUSE_MS = 10;
const ACCOUNTS = 50_000;

export const LOAD_SCHEMA = `CREATE TABLE accounts (id int PRIMARY KEY, balance int);
GRANT ALL ON accounts TO PUBLIC;
INSERT INTO accounts SELECT generate_series(0, ${ACCOUNTS}), 0`;

/** `flags` are for `kornakctl connect`. `lab.stopClients` ends the load. */
export async function startLoad(lab: DriverLab, flags: readonly string[] = []): Promise<readonly DriverWriter[]> {
  const choice = { driver: 'node-postgres', flags } as const;
  const clients = await lab.connect(Array.from({ length: CLIENTS }, () => choice));
  return clients.map((client) => lab.write(client, payment, PAUSE_MS));
}

function payment(id: string): string {
  const update = `UPDATE accounts SET balance = balance + 1 WHERE id = ${randomInt(ACCOUNTS)}`;
  return `WITH paid AS (${update}) INSERT INTO writes VALUES ('${id}') RETURNING 1`;
}
