import { commonOptions, NEXT_HOST_SECONDS, type Target, urlOf } from '../target.ts';
import { type Driver, lines, literal } from './driver.ts';

export const ASYNCPG: Driver = {
  language: 'python',
  usage:
    'This needs asyncpg 0.30 or later, on Linux. asyncpg has no keepalive options, so it uses the private attribute _transport.',
  pooledNote: 'add_listener() gets nothing, and server_settings such as search_path can be refused.',
  stillPrepares: 'The statement cache is turned off, but prepare() and cursor() still use them, and can fail.',
  text(target) {
    const hasSeveral = target.addresses.length > 1;
    const url = urlOf(hasSeveral ? { ...target, addresses: [] } : target, commonOptions(target));
    return lines(
      hasSeveral && 'import asyncio',
      `import socket

import asyncpg


async def detect_dead_host(connection):
    sock = connection._transport.get_extra_info("socket")
    sock.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPIDLE, 1)
    sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPINTVL, 1)
    sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, ${target.silenceSeconds * 1000})

`,
      hasSeveral && connectFunction(target),
      'def create_pool():',
      '    return asyncpg.create_pool(',
      `        ${literal(url)},`,
      hasSeveral ? '        connect=connect,' : `        timeout=${target.loginSeconds},`,
      '        init=detect_dead_host,',
      // asyncpg sends 'utf-8'. PgBouncer before 1.22 takes that for another encoding, and sets it before each transaction.
      target.repeatsSet && '        server_settings={"client_encoding": "UTF8"},',
      !target.prepares && '        statement_cache_size=0,',
      '    )',
    );
  },
};

/** On the pooled port, there are enough attempts to outlast a pause. */
function connectFunction({ addresses, loginSeconds }: Target): string {
  const attempts = Math.max(addresses.length, Math.ceil(loginSeconds / NEXT_HOST_SECONDS));
  return `# asyncpg's timeout covers all hosts together, so each attempt starts with another host.
async def connect(*args, **kwargs):
    hosts = [${addresses.map(({ host }) => literal(host)).join(', ')}]
    ports = [${addresses.map(({ port }) => port).join(', ')}]
    for _ in range(${attempts}):
        try:
            return await asyncpg.connect(*args, host=hosts, port=ports, timeout=${NEXT_HOST_SECONDS}, **kwargs)
        except (asyncio.TimeoutError, asyncpg.CannotConnectNowError) as error:
            failure, hosts, ports = error, hosts[1:] + hosts[:1], ports[1:] + ports[:1]
    raise failure

`;
}
