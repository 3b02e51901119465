// Reads the machines that `kornakctl setup init` is given, in the forms that providers and ssh show them.
import { isIP } from 'node:net';
import { InvalidValue } from '../config/settings/declaration.ts';
import { isHost } from '../features/routing/members.ts';

export interface GivenMachine {
  readonly name: string;
  /** Where SSH connects to. */
  readonly host: string;
  /** Where the other machines reach it, if the answer says so. */
  readonly address: string | undefined;
}

/** A key of the cluster file's section `ssh`, and its value. */
export type SshSetting = readonly [key: string, value: string | undefined];

const SSH_OPTIONS: Readonly<Record<string, string>> = { l: 'user', p: 'port', i: 'identity_file', F: 'config_file' };
const SSH_OPTION = /(?<=^|\s)-([lpiF])\s*("[^"]+"|'[^']+'|[^\s,;]+)/g;
const MACHINE = /^(?:([^=]*)=)?(?:ssh:\/\/)?(?:([^/]+)@)?([^/]+)(?:\/(.*))?$/;

export function unquoted(text: string): string {
  return text.trim().replace(/^["'`“‘](.*)["'`”’]$/, '$1');
}

/** The items of a list, which may be in brackets and quotes. */
export function wordsOf(text: string): readonly string[] {
  return text
    .replace(/^\s*\[([^[\]]*)\]\s*$/, '$1')
    .split(/[\s,;"'`“”‘’]+/)
    .filter((word) => word !== '');
}

/** A mistyped IP address would pass for a host name. */
export function isNameOrAddress(host: string): boolean {
  return /^[\d.]+$/.test(host) ? isIP(host) !== 0 : isHost(host);
}

/** Removes the prefix length that `ip address` prints. */
export function withoutPrefixLength(address: string): string {
  return address.replace(/\/\d{1,3}$/, '');
}

/** Reads `[NAME=][USER@]HOST[:PORT][/ADDRESS]` or an ssh command for each machine. Throws InvalidValue. */
export function parseMachines(text: string, prefix: string): { machines: GivenMachine[]; ssh: SshSetting[] } {
  const ssh = [...text.matchAll(SSH_OPTION)].map(([, letter = '', value = '']): SshSetting => [
    SSH_OPTIONS[letter] ?? '',
    unquoted(value),
  ]);
  const words = wordsOf(text.replaceAll(SSH_OPTION, '')).filter((word) => word !== 'ssh' && word !== '$');
  const machines = words.map((word, index) => {
    if (word.startsWith('-')) throw new InvalidValue('put ssh options other than -i, -l, -p and -F into ~/.ssh/config');
    const [, name = `${prefix}${index + 1}`, user, target = '', address] =
      MACHINE.exec(withoutPrefixLength(word)) ?? [];
    const { host, port } = splitPort(target);
    if (!isNameOrAddress(host))
      throw new InvalidValue(`machine ${index + 1} must be an IP address or a host name, with an optional USER@`);
    if (port === '5432') throw new InvalidValue("a port after a machine is for SSH; leave PostgreSQL's out");
    ssh.push(['user', user], ['port', port]);
    return { name, host, address: address || undefined };
  });
  return { machines, ssh };
}

function splitPort(target: string): { host: string; port: string | undefined } {
  if (isIP(target) === 6) return { host: target, port: undefined };
  const [, host = '', port] = /^\[?(.*?)\]?(?::(\d+))?$/.exec(target) ?? [];
  return { host, port };
}

/** The section `ssh`, which holds for all machines. Throws InvalidValue if they differ. */
export function sshSection(settings: readonly SshSetting[]): Record<string, string | number> {
  const section: Record<string, string | number> = {};
  for (const [key, value = ''] of settings.filter(([, given]) => given)) {
    if (key === 'user' && (/[\s:]|^-/.test(value) || isIP(value.replace(/.*@/, '')) !== 0))
      throw new InvalidValue('the SSH account must be only a name, such as root or admin');
    if (key === 'identity_file' && value.endsWith('.ppk'))
      throw new InvalidValue("ssh cannot read PuTTY's keys; export the key in OpenSSH's format");
    if (String(section[key] ?? value) !== value)
      throw new InvalidValue(`all machines share one SSH ${key}; if they differ, leave it out and use ~/.ssh/config`);
    section[key] = key === 'port' && /^\d+$/.test(value) ? Number(value) : value;
  }
  return section;
}
