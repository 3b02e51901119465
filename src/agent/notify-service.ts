// sd_notify(3), for units of Type=notify. Node.js has no datagram sockets of this kind, so the C library sends it.

const AF_UNIX = 1;
const SOCK_DGRAM = 2;
const MSG_DONTWAIT = 0x40;

type Call = (...args: readonly (number | Buffer)[]) => number;

/** Does nothing without a service manager. Rejects if the message cannot be sent. */
export async function notifyService(state: string, path = process.env['NOTIFY_SOCKET']): Promise<void> {
  if (path === undefined || path === '') return;
  const library = (await import('koffi')).default.load(null);
  const socket = library.func('int socket(int, int, int)') as Call;
  const sendTo = library.func('long sendto(int, void *, size_t, int, void *, unsigned int)') as Call;
  const close = library.func('int close(int)') as Call;
  const address = Buffer.concat([Buffer.from(Uint16Array.of(AF_UNIX).buffer), Buffer.from(path.replace(/^@/, '\0'))]);
  const message = Buffer.from(state);
  const fd = socket(AF_UNIX, SOCK_DGRAM, 0);
  const sent = sendTo(fd, message, message.length, MSG_DONTWAIT, address, address.length);
  close(fd);
  if (sent < 0) throw new Error(`could not send to the socket ${path}`);
}
