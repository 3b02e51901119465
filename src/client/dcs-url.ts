import { Refusal } from '../system/refusal.ts';
import { CTL_ERRORS } from '../errors/ctl.ts';

export interface DcsUrl {
  readonly endpoint: string;
  /** If undefined, the namespace from the file or the default applies. */
  readonly namespace: string | undefined;
}

const PORT = 2379;
const OTHER_STORES = ['consul', 'zookeeper', 'exhibitor', 'kubernetes', 'raft'];

/** Parses the value of -d, `[etcd3://]HOST[:PORT][/NAMESPACE]`. It may contain a password, so no message repeats it. */
export function dcsFromUrl(text: string): DcsUrl {
  const [scheme, rest] = text.includes('://') ? splitAt(text, '://') : ['etcd3', text];
  if (OTHER_STORES.includes(scheme.toLowerCase())) throw new Refusal(CTL_ERRORS.unsupportedDcs({ scheme }));
  if (!['etcd3', 'etcd', 'http', 'https'].includes(scheme.toLowerCase()))
    throw new Refusal(CTL_ERRORS.unknownDcsScheme({ scheme }));
  const protocol = scheme.toLowerCase() === 'https' ? 'https' : 'http';
  const url = `${protocol}://${/^([/:]|$)/.test(rest) ? `localhost${rest}` : rest}`;
  if (!URL.canParse(url)) throw new Refusal(CTL_ERRORS.invalidDcsUrl());
  const { hostname, pathname, username } = new URL(url);
  if (username !== '') throw new Refusal(CTL_ERRORS.credentialsInDcsUrl());
  // The URL parser drops ports 80 and 443, so read the port from the text.
  const port = /:(\d+)(?:\/|$)/.exec(rest)?.[1] ?? String(PORT);
  const namespace = pathname.replaceAll(/^\/+|\/+$/g, '');
  return { endpoint: `${protocol}://${hostname}:${port}`, namespace: namespace === '' ? undefined : namespace };
}

function splitAt(text: string, mark: string): readonly [string, string] {
  const at = text.indexOf(mark);
  return [text.slice(0, at), text.slice(at + mark.length)];
}
