// Joins the compiled modules into dist/bundle/, because resolving hundreds of modules takes longer than running them.
// See docs/adr/0025-bundled-programs.md.
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { build } from 'esbuild';
import { shellFiles } from './shell-files.mjs';

const require = createRequire(import.meta.url);

const SERVICES = { agent: 'agent', 'features-main': 'features', router: 'router', gate: 'router/gate' };
/** The libraries that most starts of a program load. All others stay in node_modules. */
const SERVICE_LIBRARIES = ['@exodus/bytes', 'croner', 'p-limit', 'yaml', 'yocto-queue', 'zod'];
const CLI_LIBRARIES = [...SERVICE_LIBRARIES, '@bomb.sh/tab', 'commander', 'picocolors'];
/** Modules of Node.js that kornakctl imports but most commands never call. */
const DEFERRED = /^node:(assert|child_process|crypto|dns\/promises|fs\/promises|https|readline|stream\/consumers|tls)$/;

/** Replaces each DEFERRED module by one that loads it when an export is first used. */
const deferBuiltins = {
  name: 'defer-builtins',
  setup(bundler) {
    bundler.onResolve({ filter: DEFERRED }, ({ path, namespace }) =>
      namespace === 'deferred' ? { path, external: true } : { path, namespace: 'deferred' },
    );
    bundler.onLoad({ filter: /./, namespace: 'deferred' }, ({ path }) => ({
      // node:assert is itself a function.
      contents: `module.exports = (...args) => require('${path}')(...args);
        for (const name of ${JSON.stringify(Object.keys(require(path)))})
          Object.defineProperty(module.exports, name, { enumerable: true, get: () => require('${path}')[name] });`,
    }));
  },
};

/** An ES import of a module of Node.js loads everything that it exports on demand, such as all of fetch for node:http. */
const requireBuiltins = {
  name: 'require-builtins',
  setup(bundler) {
    bundler.onResolve({ filter: /^node:(crypto|fs|http|net|tls|util)$/ }, ({ path, namespace }) =>
      namespace === 'required' ? { path, external: true } : { path, namespace: 'required' },
    );
    bundler.onLoad({ filter: /./, namespace: 'required' }, ({ path }) => ({
      contents: `module.exports = require('${path}');`,
    }));
  },
};

/** Half of zod is translations of its messages. */
const englishZod = {
  name: 'english-zod',
  setup(bundler) {
    bundler.onLoad({ filter: /zod\/v4\/locales\/index\.js$/ }, () => ({
      contents: "export { default as en } from './en.js';",
    }));
  },
};

/** Gives system/shell-file.ts the scripts whose path starts with `prefix`. */
function embedShellFiles(root, prefix) {
  const files = Object.fromEntries(shellFiles(join(root, 'src')).filter(([path]) => path.startsWith(prefix)));
  return {
    name: 'embed-shell-files',
    setup(bundler) {
      bundler.onLoad({ filter: /dist\/system\/shell-file\.js$/ }, ({ path }) => ({
        contents: `const BUNDLED_SHELL_FILES = ${JSON.stringify(files)};\n${readFileSync(path, 'utf8')}`,
      }));
    },
  };
}

/** V8 keeps an ASCII source in half the memory. esbuild escapes everything but comments and regular expressions. */
function asAscii({ path, text }) {
  const escape = (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return { path, text: text.replaceAll(/[\u0080-\uFFFF]/g, escape) };
}

function optionsFor(root, libraries) {
  const { dependencies, optionalDependencies } = require(join(root, 'package.json'));
  const external = Object.keys({ ...dependencies, ...optionalDependencies }).filter((it) => !libraries.includes(it));
  return { absWorkingDir: root, bundle: true, platform: 'node', external, write: false };
}

function services(root, outdir) {
  return build({
    ...optionsFor(root, SERVICE_LIBRARIES),
    entryPoints: Object.fromEntries(Object.entries(SERVICES).map(([name, dir]) => [name, `dist/${dir}/main.js`])),
    outdir,
    splitting: true,
    format: 'esm',
    plugins: [requireBuiltins, englishZod, embedShellFiles(root, 'features/')],
    // yaml is CommonJS and requires modules of Node.js.
    banner: { js: `import nodeModule from 'node:module';\nconst require = nodeModule.createRequire(import.meta.url);` },
  });
}

/** Each file is one function expression, which bin/run-script.cjs compiles and calls. Node.js 20 can cache bytecode only for such a script. */
function cli(root, outdir) {
  return build({
    ...optionsFor(root, CLI_LIBRARIES),
    entryPoints: { cli: 'dist/cli/main.js', list: 'dist/cli/list-main.js' },
    outdir,
    outExtension: { '.js': '.cjs' },
    format: 'cjs',
    supported: { 'dynamic-import': false },
    define: { 'import.meta': 'importMeta' },
    banner: { js: `(function (require, importMeta) {\n'use strict';\nconst module = {};` },
    footer: { js: 'return module.exports;\n})' },
    plugins: [deferBuiltins, englishZod, embedShellFiles(root, '')],
  });
}

/** Setup copies this file to hosts with any release, so it includes every library. Paths lead into that release. */
function setupHost(root, outdir) {
  const installed = '/usr/lib/kornak/dist/bundle';
  return build({
    ...optionsFor(root, []),
    external: ['pg-native'],
    entryPoints: ['dist/setup/host/main.js'],
    outfile: join(outdir, 'setup-host.cjs'),
    format: 'cjs',
    target: 'node20',
    define: { 'import.meta.dirname': `"${installed}"`, 'import.meta.url': `"file://${installed}/setup-host.cjs"` },
    plugins: [englishZod],
  });
}

/** Agents of every release start the feature host at this path, also after the package has been replaced. */
function featureHost(outdir) {
  const text = [
    "import '../../bin/small-process.cjs';",
    "import names from '../../bin/process-name.cjs';",
    "names.nameProcess('kornak-features');",
    "await import('./features-main.js');\n",
  ].join('\n');
  return { path: join(outdir, 'features.js'), text };
}

function licenses(root, outdir) {
  const texts = CLI_LIBRARIES.map((name) => {
    const dir = join(root, 'node_modules', name);
    const file = readdirSync(dir).find((it) => /^licen[cs]e/i.test(it));
    const { version, license, author } = JSON.parse(readFileSync(join(dir, 'package.json'), 'utf8'));
    const text = file === undefined ? `By ${author}.\n` : readFileSync(join(dir, file), 'utf8');
    return `${name} ${version} (${license})\n\n${text}`;
  });
  return { path: join(outdir, 'licenses.txt'), text: texts.join('\n\n') };
}

export async function bundle(root) {
  const outdir = join(root, 'dist/bundle');
  const results = await Promise.all([services(root, outdir), cli(root, outdir), setupHost(root, outdir)]);
  const files = [
    ...results.flatMap(({ outputFiles }) => outputFiles.map(asAscii)),
    featureHost(outdir),
    licenses(root, outdir),
  ];
  mkdirSync(outdir, { recursive: true });
  for (const { path, text } of files) {
    if (existsSync(path) && readFileSync(path, 'utf8') === text) continue;
    // A program may be starting from the file.
    writeFileSync(`${path}.new`, text);
    renameSync(`${path}.new`, path);
  }
  const made = new Set(files.map(({ path }) => path));
  for (const name of readdirSync(outdir)) if (!made.has(join(outdir, name))) rmSync(join(outdir, name));
}
