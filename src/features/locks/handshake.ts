import { tryConnecting } from '../../system/tcp-probe.ts';

/** `unknown`: this machine could not make the attempt, for example for lack of file descriptors. */
export type Handshake = 'answered' | 'silent' | 'unknown';

const HANDSHAKE_MS = 2_000;
const BY_ERROR_CODE: Readonly<Record<string, Handshake>> = {
  ECONNREFUSED: 'answered',
  ECONNRESET: 'answered',
  EHOSTUNREACH: 'silent',
  EHOSTDOWN: 'silent',
  ENETUNREACH: 'silent',
  ETIMEDOUT: 'silent',
};

/** Tries a TCP handshake, which a kernel answers however busy its programs are. Sends no data, and never rejects. */
export async function tryHandshake(host: string, port: number): Promise<Handshake> {
  const result = await tryConnecting(host, port, HANDSHAKE_MS);
  if (result.kind === 'failed') return BY_ERROR_CODE[result.error.code ?? ''] ?? 'unknown';
  return result.kind === 'accepted' ? 'answered' : 'silent';
}
