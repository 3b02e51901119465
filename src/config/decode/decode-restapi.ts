import { isIP } from 'node:net';
import { hostPortText } from '../values/address.ts';
import { settledConnectAddress } from './connect-address.ts';
import type { RestapiConfig, RestapiTls } from '../local-config.ts';
import { refuse, type Report, warn } from '../report.ts';
import type { LocalSchema } from '../settings/schema.ts';

type RestapiSchema = LocalSchema['restapi'];

export function decodeRestapi(input: RestapiSchema, report: Report): RestapiConfig {
  const path = ['restapi', 'connect_address'];
  const connectAddress = settledConnectAddress(input.connect_address, input.listen, path, report);
  const tls = decodeTls(input);
  checkVerification(input, tls, report);
  const scheme = tls === undefined ? 'http' : 'https';
  return {
    listen: input.listen,
    connectAddress,
    apiUrl: `${scheme}://${hostPortText(connectAddress)}/patroni`,
    authentication: input.authentication,
    tls,
    allowlist: input.allowlist === undefined ? undefined : decodeAllowlist(input.allowlist, report),
    allowsMembers: input.allowlist_include_members ?? false,
    extraHeaders: { ...input.http_extra_headers, ...(tls === undefined ? {} : input.https_extra_headers) },
    requestQueueSize: input.request_queue_size,
    serverTokens: input.server_tokens ?? 'original',
  };
}

function checkVerification(input: RestapiSchema, tls: RestapiTls | undefined, report: Report): void {
  if (tls !== undefined && tls.verifyClient !== 'none' && tls.caFile === undefined)
    refuse(report, {
      path: ['restapi', 'cafile'],
      reason: 'is required with verify_client: no certificate would be taken',
    });
  if (tls === undefined && (input.verify_client ?? 'none') !== 'none')
    warn(report, { path: ['restapi', 'verify_client'], reason: 'protects nothing without TLS: set restapi.certfile' });
}

function decodeTls(input: RestapiSchema): RestapiTls | undefined {
  if (input.certfile === undefined) return undefined;
  return {
    certFile: input.certfile,
    keyFile: input.keyfile,
    keyPassword: input.keyfile_password,
    caFile: input.cafile,
    ciphers: input.ciphers,
    verifyClient: input.verify_client ?? 'none',
  };
}

/** What names nobody lets nobody in. */
function decodeAllowlist(allowlist: readonly string[], report: Report): readonly string[] {
  return allowlist.filter((entry, index) => {
    if (isHostOrNetwork(entry.trim())) return true;
    const reason = 'is no host, address or network such as 10.0.0.0/24; left out';
    warn(report, { path: ['restapi', 'allowlist', String(index)], reason });
    return false;
  });
}

function isHostOrNetwork(entry: string): boolean {
  const [address = '', bits, ...rest] = entry.split('/');
  const family = isIP(address);
  if (bits === undefined) return family !== 0 || /^[A-Za-z0-9_]([A-Za-z0-9_.-]*[A-Za-z0-9_.])?$/.test(address);
  return family !== 0 && rest.length === 0 && /^[0-9]{1,3}$/.test(bits) && Number(bits) <= (family === 4 ? 32 : 128);
}
