// Generates everything that follows from layers.mjs.
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, relative } from 'node:path';
import { at, table } from './generated.mjs';
import {
  CORE_LEVELS,
  DECIDE_FLOORS,
  FEATURE_LEVELS,
  LAYERS,
  POSTGRES_FOLDERS,
  QUESTION_LEVELS,
  SETUP_LEVELS,
  SIMULATION,
} from './layers.mjs';

const PAGE = 'docs/internals/architecture.md';
const UP = String.raw`^(\.\./)+`;
const PACKAGES = {
  none: { regex: '^[^.]', message: 'This layer imports no Node.js module and no package.' },
  node: { regex: '^(?:[^.n]|n[^o]|no[^d]|nod[^e]|node[^:])', message: 'This layer imports no package.' },
};
const DECISIONS = {
  regex: `${UP}core/(decide|election|sync|recovery|slots)/`,
  message: 'This layer may import the model, but not the code that decides.',
};
const COMMAND_LINE = {
  regex: String.raw`^\.(.*/(ctl|cli)/|.*/commands\.ts$)`,
  message: "Only a feature's commands.ts and cli/ may import the command line.",
};
const CLOCKS = ['Date', 'performance', 'setTimeout', 'setInterval', 'setImmediate', 'queueMicrotask', 'Temporal'];
const SYSTEM = ['process', 'globalThis', 'fetch', 'crypto', 'console', 'Buffer', 'require'];
const USE_PORT = 'Use a port or an argument.';

const read = (path) => readFileSync(at(path), 'utf8');
const codes = (names) => names.map((name) => `\`${name}\``).join(', ');
const restrict = (files, patterns) => ({ files, rules: { 'no-restricted-imports': ['error', { patterns }] } });
const folders = (names) => ({ regex: `${UP}(src/)?(${names.join('|')})/`, message: 'See scripts/layers.mjs.' });

function patternsOf(name, { imports, packages, isModelOnly }) {
  const others = [...Object.keys(LAYERS), 'sim', 'lab', 'test']
    .filter((other) => other !== name && !imports.includes(other))
    // Some layers have a folder named features of their own.
    .map((other) => (other === 'features' && existsSync(at(`src/${name}/features`)) ? 'features/[a-z]+' : other));
  return [folders(others), ...(isModelOnly ? [DECISIONS] : []), ...(packages ? [PACKAGES[packages]] : [])];
}

/** The last matching override replaces the earlier ones, so each repeats the patterns of its layer. */
function featureOverrides() {
  const common = patternsOf('features', LAYERS.features);
  const levels = FEATURE_LEVELS.flatMap((names, level) => {
    const patterns = [...common, folders(FEATURE_LEVELS.slice(level).flat())];
    const files = (glob) => names.map((name) => `src/features/${name}/${glob}`);
    return [
      restrict(files('**'), [...patterns, COMMAND_LINE]),
      restrict([...files('commands.ts'), ...files('cli/**')], patterns),
    ];
  });
  return [restrict(['src/features/**'], [...common, COMMAND_LINE]), ...levels];
}

function setupOverrides() {
  const entries = readdirSync(at('src/setup'), { withFileTypes: true });
  const unlisted = entries.find((entry) => entry.isDirectory() && !SETUP_LEVELS.flat().includes(entry.name));
  if (unlisted) throw new Error(`add src/setup/${unlisted.name} to SETUP_LEVELS in scripts/layers.mjs`);
  const topLevel = { regex: String.raw`^\.\./[^/]+$`, message: 'No folder imports a file directly in src/setup.' };
  return SETUP_LEVELS.map((names, level) =>
    restrict(
      names.map((name) => `src/setup/${name}/**`),
      [...patternsOf('setup', LAYERS.setup), folders(SETUP_LEVELS.slice(level).flat()), topLevel],
    ),
  );
}

function postgresOverrides() {
  const names = Object.keys(POSTGRES_FOLDERS);
  const unlisted = readdirSync(at('src/postgres'), { recursive: true, encoding: 'utf8' }).find(
    (path) => path.endsWith('.ts') && !['.', ...names].includes(dirname(path)),
  );
  if (unlisted) throw new Error(`src/postgres/${unlisted} must be in one of POSTGRES_FOLDERS in scripts/layers.mjs`);
  const topLevel = { regex: `${UP}[^/]+$`, message: 'No folder imports a file directly in src/postgres.' };
  // An import within a layer omits the layer's name.
  const spellings = names.map((name) => name.replace(/^\w+\//, '($&)?'));
  return names.map((name, index) =>
    restrict(
      [`src/postgres/${name}/**`],
      [...patternsOf('postgres', LAYERS.postgres), folders(['postgres', ...spellings.slice(index)]), topLevel],
    ),
  );
}

function levelOf(levels, name, folder) {
  const level = levels.findIndex((names) => names.includes(name));
  if (level < 0) throw new Error(`add src/core/${folder} to its list in scripts/layers.mjs`);
  return level;
}

/** Both are folders of src/core, at any depth. */
function mayImportInCore(from, to) {
  const [top, floor, topic] = from.split('/');
  const [otherTop, otherFloor, otherTopic] = to.split('/');
  if (top !== otherTop) return levelOf(CORE_LEVELS, top, from) > levelOf(CORE_LEVELS, otherTop, to);
  if (top !== 'decide' || floor === undefined) return true;
  levelOf([Object.keys(DECIDE_FLOORS)], floor, from);
  if (floor !== otherFloor) return DECIDE_FLOORS[floor].imports.includes(otherFloor);
  if (floor === 'rules') return topic === undefined;
  if (floor !== 'questions' || topic === otherTopic) return true;
  return levelOf(QUESTION_LEVELS, topic, from) > levelOf(QUESTION_LEVELS, otherTopic, to);
}

function coreOverrides() {
  const files = readdirSync(at('src/core'), { recursive: true, encoding: 'utf8' }).filter((it) => it.endsWith('.ts'));
  const names = [...new Set(files.map((file) => dirname(file)))].toSorted((a, b) => (a < b ? -1 : 1));
  return names.map((from) => {
    const paths = names
      .filter((to) => !mayImportInCore(from, to))
      .map((to) => (relative(from, to) || '.').replace(/^\w/, './$&').replaceAll('.', String.raw`\.`));
    const forbidden = { regex: `^(${paths.join('|')})/[^/]+$`, message: 'See scripts/layers.mjs.' };
    return restrict([`src/core/${from}/*`], [...patternsOf('core', LAYERS.core), forbidden]);
  });
}

function lintRules() {
  const pure = Object.keys(LAYERS).filter((name) => LAYERS[name].isPure);
  const overrides = [
    restrict(['lab/**', 'bench/**', 'scripts/**', 'bin/**'], [folders(['test'])]),
    restrict(['sim/**'], patternsOf('sim', SIMULATION)),
    ...Object.entries(LAYERS).flatMap(([name, layer]) =>
      name === 'features' ? featureOverrides() : restrict([`src/${name}/**`], patternsOf(name, layer)),
    ),
    ...coreOverrides(),
    ...postgresOverrides(),
    ...setupOverrides(),
    {
      files: [...pure.map((name) => `src/${name}/**`), 'sim/**'],
      rules: {
        'no-restricted-globals': ['error', ...[...CLOCKS, ...SYSTEM].map((name) => ({ name, message: USE_PORT }))],
        'no-restricted-properties': ['error', { object: 'Math', property: 'random', message: USE_PORT }],
        'typescript/no-unsafe-type-assertion': 'error',
      },
    },
  ];
  const lines = overrides.map((override) => `  ${JSON.stringify(override)}`);
  return `// Generated by npm run generate.\n{"overrides": [\n${lines.join(',\n')}\n]}\n`;
}

/** A project whose references are right keeps its text. */
function project(path, wanted) {
  const { references = [], ...rest } = JSON.parse(read(path));
  const isCurrent = references.length === wanted.length && references.every((it) => wanted.includes(it.path));
  const changed = { ...rest, references: wanted.map((each) => ({ path: each })) };
  return [path, isCurrent ? read(path) : `${JSON.stringify(changed, null, 2)}\n`];
}

function page() {
  const rows = Object.entries(LAYERS).map(([name, { contents, imports, isModelOnly }]) => [
    codes([name]),
    contents,
    codes(imports).replace('`core`', isModelOnly ? 'the model in $&' : '$&') || 'nothing',
  ]);
  const floorRows = Object.entries(DECIDE_FLOORS).map(([name, { contents, imports }]) => [
    codes([name]),
    contents,
    codes(imports) || 'none of these',
  ]);
  const postgresRows = Object.entries(POSTGRES_FOLDERS).map(([name, contents]) => [codes([name]), contents]);
  const text = `<!-- prettier-ignore -->
${table(['Folder', 'Contents', 'May import'], rows)}

A folder of \`core\` may import only those in an earlier group: ${CORE_LEVELS.map(codes).join('; ')}.

In \`core/decide\`, \`decide.ts\` calls \`memory\`, \`rules\` and \`plan\` in that order. No file of rules imports another.

<!-- prettier-ignore -->
${table(['Folder of `decide`', 'Contents', 'May import'], floorRows)}

A folder of \`questions\` may import only those in an earlier group: ${QUESTION_LEVELS.map(codes).join('; ')}.

\`postgres\` has three layers: \`access\` reaches the server and its files, \`observe\` watches it, and \`jobs\` changes it. \`local-server.ts\` and
\`fitness-checks.ts\` connect them. Each folder may import only those above it in this table, and that includes types.

<!-- prettier-ignore -->
${table(['Folder of `postgres`', 'Contents'], postgresRows)}

A folder of \`features\` may import only those in an earlier group: ${FEATURE_LEVELS.map(codes).join('; ')}.

The same holds for \`setup\`: ${SETUP_LEVELS.map(codes).join('; ')}.`;
  return read(PAGE).replace(/(?<=<!-- docs:layers -->).*(?=<!-- \/docs:layers -->)/s, () => `\n\n${text}\n\n`);
}

const below = (dir, { imports }) => imports.map((name) => `${dir}/${name}`);

export const LAYER_FILES = {
  'scripts/layers.oxlint.json': lintRules(),
  [PAGE]: page(),
  ...Object.fromEntries([
    project('sim/tsconfig.json', below('../src', SIMULATION)),
    ...Object.entries(LAYERS).map(([name, layer]) => project(`src/${name}/tsconfig.json`, below('..', layer))),
  ]),
};
