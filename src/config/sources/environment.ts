import type { SettingMap } from '../../core/settings/read-settings.ts';
import type { ConfigDocument } from './config-document.ts';
import { VARIABLES, variableNamed } from './environment-variables.ts';
import { type Finding, finding, type Location, type Path, pathKey } from '../finding.ts';
import { nearestName } from '../../core/settings/nearest-name.ts';
import { looksLikeSecurity, UNKNOWN_SECURITY_KEY } from '../review/security-keys.ts';
import { variableValue } from './variable-value.ts';
import { readYaml } from '../yaml/yaml-file.ts';

export type Environment = Readonly<Record<string, string | undefined>>;

/** Both prefixes are accepted. KORNAK_ wins if both are set. */
const PREFIXES = ['PATRONI_', 'KORNAK_'] as const;
/** The variable that holds an entire configuration. See `wholeConfiguration`. */
const WHOLE = 'CONFIGURATION';

interface EnvironmentConfig {
  /** What the variables set, as a patch over the file. */
  readonly document: ConfigDocument;
  readonly findings: readonly Finding[];
}

/** Reads the variables with our prefixes. Empty ones count as not set. */
export function configFromEnvironment(env: Environment): EnvironmentConfig {
  const places = new Map<string, Location>();
  const map: Record<string, unknown> = {};
  const unknown: string[] = [];
  const findings: Finding[] = [];
  for (const { variable, suffix, text } of PREFIXES.flatMap((prefix) => given(env, prefix))) {
    const known = variableNamed(suffix);
    if (known === undefined) {
      unknown.push(variable);
      continue;
    }
    const value = variableValue(text, known.kind);
    const location: Location = { kind: 'variable', variable };
    if (known.kind === 'number' && typeof value !== 'number') {
      // As in Patroni. A Kubernetes service named patroni-etcd3 sets PATRONI_ETCD3_PORT to a URL.
      findings.push(
        finding({
          kind: 'invalidValue',
          path: known.path,
          value,
          reason: 'is not a number; ignored',
          location,
          severity: 'warning',
        }),
      );
      continue;
    }
    setAt(map, known.path, value);
    places.set(pathKey(known.path), location);
  }
  for (const variable of unknown.filter((name) => looksLikeSecurity(name)))
    findings.push(
      finding({ kind: 'unknownSecurityKey', path: [variable], reason: UNKNOWN_SECURITY_KEY, severity: 'warning' }),
    );
  if (unknown.length > 0) findings.push(unknownVariables(unknown));
  return { document: { map, places }, findings };
}

interface Given {
  readonly variable: string;
  readonly suffix: string;
  readonly text: string;
}

/** Unknown variables first, then in declaration order. If two set the same key, the later one wins. */
function given(env: Environment, prefix: string): readonly Given[] {
  const order = Object.keys(VARIABLES);
  return Object.entries(env)
    .flatMap(([variable, text]) => {
      const suffix = variable.startsWith(prefix) ? variable.slice(prefix.length) : '';
      return ['', WHOLE].includes(suffix) || text === undefined || text === '' ? [] : [{ variable, suffix, text }];
    })
    .toSorted((a, b) => order.indexOf(a.suffix) - order.indexOf(b.suffix));
}

function setAt(map: Record<string, unknown>, path: Path, value: unknown): void {
  const [key = '', ...rest] = path;
  if (rest.length === 0) {
    map[key] = value;
    return;
  }
  const inner = { ...(map[key] as SettingMap | undefined) };
  setAt(inner, rest, value);
  map[key] = inner;
}

function unknownVariables(variables: readonly string[]): Finding {
  const named = variables.toSorted().map((variable) => {
    const prefix = PREFIXES.find((one) => variable.startsWith(one)) ?? '';
    const near = nearestName(variable.slice(prefix.length), Object.keys(VARIABLES));
    return near === undefined ? variable : `${variable} (did you mean ${prefix}${near}?)`;
  });
  const reason = `unknown environment variables are ignored: ${named.join(', ')}`;
  return finding({ kind: 'unknownVariable', path: [], reason, severity: 'warning' });
}

/** The whole configuration as one YAML document in a variable; undefined where it is not set. */
export function wholeConfiguration(env: Environment): ReturnType<typeof readYaml> | undefined {
  const variable = PREFIXES.map((prefix) => prefix + WHOLE).findLast((name) => (env[name] ?? '') !== '');
  return variable === undefined ? undefined : readYaml(env[variable] ?? '', variable);
}
