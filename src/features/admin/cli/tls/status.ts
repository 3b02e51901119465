// kornakctl tls status
import { namedCluster, readExisting } from '../../../../client/read-cluster.ts';
import type { Format } from '../../../../ctl/output/format.ts';
import { cell, optionalCell, printedRows } from '../../../../ctl/output/print-rows.ts';
import type { Session } from '../../../../ctl/session.ts';
import { certificatesIn, summaryOf } from '../../tls/certificates.ts';
import { daysLeft, type Entry, readInventory } from './inventory.ts';

const WARNING_DAYS = 30;
const COLUMNS = ['Host', 'Services', 'Issuer', 'Expires', 'Days left', 'Status'];
const NAMES = ['host', 'services', 'issuer', 'expires', 'days_left', 'status'];

export async function status(named: string | undefined, format: Format, session: Session): Promise<number> {
  const { terminal } = session;
  const { view } = await readExisting(namedCluster(named, session), session);
  const { entries, reached, missing, silentEtcd } = await readInventory(view, [], session);
  const now = terminal.now();
  const problemOf = (entry: Entry): string | undefined => {
    const isCaExpiring = Date.parse(entry.ca_expires_at ?? '') - now.getTime() < WARNING_DAYS * 86_400_000;
    if (entry.defect !== undefined || isCaExpiring) return entry.defect ?? 'its CA expires soon';
    if ((daysLeft(entry, now) ?? 0) < WARNING_DAYS) return 'it expires soon';
    return entry.unchecked && `not checked: ${entry.unchecked}`;
  };
  const used = entries.map((entry) => {
    const [summary] = certificatesIn(entry.certificate).map(summaryOf);
    const details = [summary?.issuer, summary?.expiresAt.slice(0, 10), daysLeft(entry, now)];
    return { host: entry.owner, services: entry.services, details, text: problemOf(entry) ?? 'ok' };
  });
  const unused = reached.flatMap(({ member: { name } }) => {
    const services = ['postgresql', 'restapi'].filter(
      (each) => !used.some((row) => row.host === name && row.services.includes(each)),
    );
    return services.length === 0 ? [] : [{ host: name, services, details: [], text: 'TLS is off' }];
  });
  const unknown = [
    ...missing.map((host) => ({ host, services: [], details: [], text: 'the member did not answer' })),
    ...silentEtcd.map((host) => ({
      host,
      services: ['etcd-server'],
      details: [],
      text: 'not checked: etcd did not answer with TLS',
    })),
  ];
  const rows = [...used, ...unused, ...unknown]
    .toSorted((a, b) => a.host.localeCompare(b.host))
    .map(({ host, services, details, text }) => [
      cell(host),
      { ...cell(services.join(', ')), data: services },
      ...[0, 1, 2].map((index) => optionalCell(details[index] ?? '')),
      cell(text),
    ]);
  terminal.out(printedRows(format, { columns: COLUMNS.map((title) => ({ title })), names: NAMES, rows }));
  return unknown.length > 0 || entries.some((entry) => problemOf(entry) !== undefined) ? 1 : 0;
}
