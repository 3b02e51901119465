import { isIP, type Socket } from 'node:net';
import { afterReading } from '../system/after-reading.ts';

/**
 * Calls `onSilence` if `host` leaves a new socket's TCP handshake unanswered. The kernel answers that, so a busy host is not silent.
 * The time starts when the name has been resolved.
 */
export function watchHandshake(socket: Socket, host: string, limitMs: number, onSilence: () => void): void {
  const start = (): void => {
    const cancel = afterReading(limitMs, () => socket.connecting && onSilence());
    socket.once('close', cancel);
  };
  if (isIP(host) === 0) socket.once('lookup', start);
  else start();
}
