// Reads systemd unit files for the stand-in service manager.
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/** The values of each key, in order. Section names are dropped, since the keys that we use are unique across sections. */
export type Unit = ReadonlyMap<string, readonly string[]>;

const UNIT_DIRS = ['/etc/systemd/system', '/lib/systemd/system', '/usr/lib/systemd/system'];

export function unitPath(name: string): string | undefined {
  return UNIT_DIRS.map((dir) => join(dir, name.replace(/@.+\./, '@.'))).find(existsSync);
}

/** The unit with its drop-ins, or undefined if it is not installed. */
export function readUnit(name: string): Unit | undefined {
  const path = unitPath(name);
  if (path === undefined) return undefined;
  const dropInDir = `/etc/systemd/system/${name}.d`;
  const dropIns = existsSync(dropInDir) ? readdirSync(dropInDir).map((file) => join(dropInDir, file)) : [];
  const text = [path, ...dropIns.toSorted()].map((file) => readFileSync(file, 'utf8')).join('\n');
  const specifiers: Readonly<Record<string, string>> = {
    '%i': /@(.+)\./.exec(name)?.[1] ?? '',
    '%p': name.replace(/[@.].*/, ''),
    '%H': readFileSync('/proc/sys/kernel/hostname', 'utf8').trim(),
  };
  const unit = new Map<string, readonly string[]>();
  for (const [key, value] of assignments(text.replaceAll('\\\n', ' '))) {
    const expanded = value.replaceAll(/%\w/g, (specifier) => specifiers[specifier] ?? specifier);
    unit.set(key, value === '' ? [] : [...(unit.get(key) ?? []), expanded]);
  }
  return unit;
}

export function setting(unit: Unit, key: string): string | undefined {
  return unit.get(key)?.at(-1);
}

/** From `Environment` and `EnvironmentFile`. Throws if a required file is missing. */
export function environmentOf(unit: Unit): Record<string, string> {
  const listed = (unit.get('Environment') ?? []).flatMap(words).flatMap(assignments);
  const files = (unit.get('EnvironmentFile') ?? []).filter(
    (file) => !file.startsWith('-') || existsSync(file.slice(1)),
  );
  const read = files.flatMap((file) => assignments(readFileSync(file.replace(/^-/, ''), 'utf8')));
  return Object.fromEntries([...listed, ...read].map(([key, value]) => [key, value.replace(/^"(.*)"$/, '$1')]));
}

/** Splits an `Exec…` line without its prefix characters, and expands variables. */
export function commandOf(line: string, env: Readonly<Record<string, string>>): readonly string[] {
  return words(line.replace(/^[-+!]+/, '')).flatMap((word) =>
    /^\$\w+$/.test(word)
      ? words(env[word.slice(1)] ?? '')
      : [word.replaceAll(/\$\$|\$\{(\w+)\}/g, (_, name?: string) => (name === undefined ? '$' : (env[name] ?? '')))],
  );
}

function words(line: string): readonly string[] {
  return [...line.matchAll(/"([^"]*)"|'([^']*)'|(\S+)/g)].map(
    ([, double, single, bare]) => double ?? single ?? bare ?? '',
  );
}

function assignments(text: string): readonly (readonly [string, string])[] {
  return [...text.matchAll(/^(\w+)=(.*)$/gm)].map(([, key = '', value = '']) => [key, value.trim()]);
}
