// Prometheus' text format 0.0.4 (docs/adr/0026).

type Labels = Readonly<Record<string, string>>;
type Value = number | bigint | boolean | string;

export interface Sample {
  readonly suffix?: string;
  readonly labels?: Labels;
  readonly value: Value;
}

export interface Metric<From> {
  readonly name: string;
  readonly type: 'gauge' | 'counter' | 'histogram';
  readonly help: string;
  readonly comment?: string;
  /** Undefined omits the metric. */
  readonly read: (from: From) => Value | readonly Sample[] | undefined;
}

/** Returns a constructor for metrics of one type and prefix. */
export function metricsOf<From>(prefix: string, type: Metric<From>['type']) {
  return (name: string, help: string, read: Metric<From>['read']): Metric<From> => ({
    name: `${prefix}_${name}`,
    type,
    help,
    read,
  });
}

export function exposition<From>(metrics: readonly Metric<From>[], from: From, common: Labels): string {
  const commonText = labelText(common);
  const lines = metrics.flatMap(({ name, type, help, comment, read }) => {
    const found = read(from);
    if (found === undefined) return [];
    const samples: readonly Sample[] = typeof found === 'object' ? found : [{ value: found }];
    return [
      `# HELP ${name} ${help}`,
      ...(comment === undefined ? [] : [`# ${comment}`]),
      `# TYPE ${name} ${type}`,
      ...samples.map(
        ({ suffix = '', labels, value }) =>
          `${name}${suffix}{${labels === undefined ? commonText : labelText({ ...common, ...labels })}} ${typeof value === 'boolean' ? Number(value) : value}`,
      ),
    ];
  });
  return lines.map((line) => `${line}\n`).join('');
}

function labelText(labels: Labels): string {
  return Object.entries(labels)
    .map(([name, value]) => `${name}="${escaped(value)}"`)
    .join(',');
}

function escaped(value: string): string {
  return /["\\\n]/.test(value) ? value.replaceAll(/["\\]/g, '\\$&').replaceAll('\n', '\\n') : value;
}
