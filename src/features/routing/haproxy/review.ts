// Finds what makes an HAProxy configuration unfit for a PostgreSQL cluster. It does not check the syntax; "haproxy -c" does.
import { ROUTING_ERRORS } from '../../../errors/features/routing.ts';
import type { Problem } from '../../../errors/problem.ts';
import { WAIT_SERVER } from './login-wait.ts';
import { type Directive, parseProxies, type Proxy } from './parse.ts';

export interface LineProblem extends Problem {
  readonly line: number;
}

interface ServerLine {
  readonly line: number;
  readonly name: string;
  readonly port: number | undefined;
  /** Those of `default-server` come first. The last occurrence of an option counts. */
  readonly options: readonly string[];
}

/** An `http-check expect` line. */
interface Expectation {
  readonly part: 'status' | 'body' | 'other';
  readonly pattern: string;
  readonly isNegated: boolean;
}

const POSTGRES_PORT = 5432;
const API_PORT = 8008;
const DETECTION_MAX_MS = 6_000;
/** How long an agent may be silent while it is replaced. */
const SILENCE_MIN_MS = 3_000;
const IDLE_MIN_MS = 3_600_000;
const UNITS_MS: Readonly<Record<string, number>> = { us: 0.001, ms: 1, s: 1e3, m: 6e4, h: 3.6e6, d: 8.64e7 };
const WRITE_PATH = /^\/$|primary|master|leader|read-write/;
const READ_PATH = /replica|read-only|sync|quorum/;
const READ_NAME = /replica|standby|slave|secondar|read(?!.?write)|(?<![a-z])ro(?![a-z])/i;
const WRITE_NAME = /primary|master|leader|write|(?<![a-z])rw(?![a-z])/i;

/** Sorted by line. Undefined if the text has no backend that could be for PostgreSQL. */
export function reviewHaproxyConfig(text: string): readonly LineProblem[] | undefined {
  const proxies = parseProxies(text);
  const withServers = proxies.filter((proxy) => serversOf(proxy).length > 0);
  const recognized = withServers.filter(isForPostgres);
  const backends = recognized.length > 0 ? recognized : withServers.filter((proxy) => !isHttp(proxy));
  if (backends.length === 0) return undefined;
  const findings = backends.flatMap((backend) => {
    const frontends = proxies.filter((proxy) => routesTo(proxy, backend));
    return [
      ...roleFindings(backend),
      ...timingFindings(backend),
      ...[backend, ...frontends].flatMap(modeFindings),
      ...frontends.flatMap((frontend) => [...portFindings(frontend, backend), ...idleFindings(frontend, backend)]),
    ];
  });
  const distinct = new Map(findings.map((finding) => [`${finding.line} ${finding.code}`, finding]));
  return [...distinct.values()].toSorted((a, b) => a.line - b.line);
}

/** A file may also serve other applications. */
function isForPostgres(proxy: Proxy): boolean {
  const path = checkPathOf(proxy);
  if (!isHttp(proxy) && path !== undefined && path !== '/' && (WRITE_PATH.test(path) || READ_PATH.test(path)))
    return true;
  if (!isHttp(proxy) && /postgres|patroni|kornak|pgsql|(?<![a-z])pg/i.test(proxy.name)) return true;
  return serversOf(proxy).some((it) => it.port === POSTGRES_PORT || it.port === 6432 || checkPortOf(it) === API_PORT);
}

function routesTo(proxy: Proxy, backend: Proxy): boolean {
  if (proxy === backend) return proxy.kind === 'listen';
  const routes = [...all(proxy, 'default_backend'), ...all(proxy, 'use_backend')];
  return proxy.kind !== 'backend' && routes.some(({ words }) => words[1] === backend.name);
}

function roleFindings(backend: Proxy): readonly LineProblem[] {
  const path = checkPathOf(backend);
  const servers = serversOf(backend);
  const reason = isForReads(backend) ? undefined : whyReplicasPass(backend, path);
  if (reason !== undefined) return [{ line: backend.line, ...ROUTING_ERRORS.writesReachReplicas({ reason }) }];
  const hasSharedPort = all(backend, 'http-check', 'connect').some(({ words }) => words.includes('port'));
  const missing = servers.filter((server) => isChecked(server) && (checkPortOf(server) ?? server.port) === server.port);
  if (path === undefined || hasSharedPort || missing[0] === undefined) return [];
  return [{ line: missing[0].line, ...ROUTING_ERRORS.checkMissesApi({ servers: namesOf(missing) }) }];
}

function isForReads(backend: Proxy): boolean {
  if (WRITE_NAME.test(backend.name)) return false;
  return READ_NAME.test(backend.name) || READ_PATH.test(checkPathOf(backend) ?? '');
}

function whyReplicasPass(backend: Proxy, path: string | undefined): string | undefined {
  const unchecked = serversOf(backend).filter((server) => !isChecked(server));
  if (unchecked.length > 0) return `backend ${backend.name} does not check ${namesOf(unchecked)}`;
  if (path === undefined)
    return asksForRole(backend)
      ? undefined
      : `backend ${backend.name} checks only that a server is alive, not its role`;
  const expectations = all(backend, 'http-check', 'expect').map(expectationOf);
  if (expectations.some(rejectsReplicaBody)) return undefined;
  if (!WRITE_PATH.test(path)) return `backend ${backend.name} checks ${path}, which replicas pass`;
  // An expectation replaces the default, which is a status of 2xx or 3xx.
  if (expectations.length > 0 && expectations.every(({ part }) => part === 'body'))
    return `backend ${backend.name} checks neither the status nor the role in the response`;
  const accepts503 = expectations.some(
    ({ part, isNegated, pattern }) => part === 'status' && !isNegated && /\b503\b/.test(pattern),
  );
  return accepts503 ? `backend ${backend.name} accepts status 503, which replicas return` : undefined;
}

function expectationOf({ words }: Directive): Expectation {
  const [before, match = '', pattern = ''] = words.slice(-3);
  const part = /^!?r?string/.test(match) ? 'body' : /^!?r?status$/.test(match) ? 'status' : 'other';
  return { part, pattern, isNegated: before === '!' || match.startsWith('!') };
}

function rejectsReplicaBody({ part, isNegated, pattern }: Expectation): boolean {
  if (part !== 'body') return false;
  return pattern.includes('replica') ? isNegated : !isNegated && /primary|master|standby_leader/.test(pattern);
}

/** A script, or a conversation that the user has written, may well test the role. */
function asksForRole(backend: Proxy): boolean {
  return [...all(backend, 'option', 'external-check'), ...all(backend, 'tcp-check', 'expect')].length > 0;
}

function timingFindings(backend: Proxy): readonly LineProblem[] {
  if (isForReads(backend)) return [];
  return serversOf(backend)
    .filter(isChecked)
    .flatMap((server) => serverTimings(server).map((problem) => ({ line: server.line, ...problem })))
    .filter((finding, index, found) => found.findIndex(({ code }) => code === finding.code) === index)
    .map((finding) => ({ ...finding, line: all(backend, 'default-server').at(-1)?.line ?? finding.line }));
}

function serverTimings(server: ServerLine): readonly Problem[] {
  const interMs = timeMs(optionOf(server, 'inter')) ?? 2_000;
  const fastMs = timeMs(optionOf(server, 'fastinter')) ?? interMs;
  const fall = Number(optionOf(server, 'fall') ?? 3);
  const silenceMs = (fall - 1) * fastMs;
  const closes = optionOf(server, 'on-marked-down') === 'shutdown-sessions';
  const slow = ROUTING_ERRORS.slowDetection({ seconds: (interMs + silenceMs) / 1e3, fall, interval: interMs / 1e3 });
  return [
    ...(interMs + silenceMs > DETECTION_MAX_MS ? [slow] : []),
    ...(closes ? [] : [ROUTING_ERRORS.sessionsNotClosed()]),
    ...(closes && silenceMs < SILENCE_MIN_MS ? [ROUTING_ERRORS.hastyDetection({ seconds: silenceMs / 1e3 })] : []),
  ];
}

function modeFindings(proxy: Proxy): readonly LineProblem[] {
  return isHttp(proxy) ? [{ line: all(proxy, 'mode').at(-1)?.line ?? proxy.line, ...ROUTING_ERRORS.httpMode() }] : [];
}

/** A specific address, such as a virtual IP, can share the port with a PostgreSQL that listens on another. */
function portFindings(frontend: Proxy, backend: Proxy): readonly LineProblem[] {
  const ports = serversOf(backend).map(({ port }) => port);
  return all(frontend, 'bind').flatMap(({ line, words: [, addresses = ''] }) =>
    addresses.split(',').flatMap((address) => {
      const port = /^(?:\w+@)?(?:\*|0\.0\.0\.0|::|\[::\])?:\d+$/.test(address) ? portOf(address) : undefined;
      return port !== undefined && ports.includes(port) ? [{ line, ...ROUTING_ERRORS.portClash({ port }) }] : [];
    }),
  );
}

/** In TCP mode, `timeout tunnel` replaces the other two. */
function idleFindings(frontend: Proxy, backend: Proxy): readonly LineProblem[] {
  const timeout = (proxy: Proxy, name: string): readonly Directive[] => all(proxy, 'timeout', name).slice(-1);
  const tunnel = timeout(backend, 'tunnel');
  const [shortest] = (tunnel.length > 0 ? tunnel : [...timeout(frontend, 'client'), ...timeout(backend, 'server')])
    .map(({ line, words }) => ({ line, ms: timeMs(words[2]) || Infinity }))
    .toSorted((a, b) => a.ms - b.ms);
  if (shortest === undefined || shortest.ms >= IDLE_MIN_MS) return [];
  return [{ line: shortest.line, ...ROUTING_ERRORS.idleSessionsCut({ seconds: shortest.ms / 1e3 }) }];
}

function all({ directives }: Proxy, ...start: readonly string[]): readonly Directive[] {
  return directives.filter(({ words }) => start.every((word, index) => words[index] === word));
}

function isHttp(proxy: Proxy): boolean {
  return all(proxy, 'mode').at(-1)?.words[1] === 'http';
}

/** Without the query. Undefined unless the check uses HTTP. */
function checkPathOf(proxy: Proxy): string | undefined {
  const option = all(proxy, 'option').findLast(({ words }) => /^(httpchk|tcp-check|pgsql-check)$/.test(words[1] ?? ''));
  if (option?.words[1] !== 'httpchk') return undefined;
  const sent = all(proxy, 'http-check', 'send').flatMap(({ words }) => words);
  const uri = sent.includes('uri')
    ? sent[sent.lastIndexOf('uri') + 1]
    : option.words.find((word) => word.startsWith('/'));
  return uri?.split('?')[0] ?? '/';
}

function serversOf({ directives }: Proxy): readonly ServerLine[] {
  const defaults: string[] = [];
  return directives.flatMap(({ line, words: [keyword, ...rest] }) => {
    if (keyword === 'default-server') defaults.push(...rest);
    if ((keyword !== 'server' && keyword !== 'server-template') || rest[0] === WAIT_SERVER) return [];
    const [address = '', ...options] = rest.slice(keyword === 'server' ? 1 : 2);
    return [{ line, name: rest[0] ?? '', port: portOf(address), options: [...defaults, ...options] }];
  });
}

function optionOf({ options }: ServerLine, name: string): string | undefined {
  return options.includes(name) ? options[options.lastIndexOf(name) + 1] : undefined;
}

function isChecked({ options }: ServerLine): boolean {
  return options.includes('track') || options.lastIndexOf('check') > options.lastIndexOf('no-check');
}

function checkPortOf(server: ServerLine): number | undefined {
  const port = optionOf(server, 'port');
  return port === undefined ? undefined : Number(port);
}

function namesOf(servers: readonly ServerLine[]): string {
  return servers.map(({ name }) => name).join(', ');
}

function portOf(address: string): number | undefined {
  const port = /:(\d+)$/.exec(address)?.[1];
  return port === undefined ? undefined : Number(port);
}

function timeMs(text = ''): number | undefined {
  const [, amount, unit = 'ms'] = /^(\d+)(us|ms|s|m|h|d)?$/.exec(text) ?? [];
  return amount === undefined ? undefined : Number(amount) * (UNITS_MS[unit] ?? 1);
}
