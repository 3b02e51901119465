// Runs a program from dist/ in this process, because signals must reach the agent itself.
// The launchers are CommonJS, because starting the ES module loader would slow down every kornakctl command.
const { existsSync } = require('node:fs');
const nodePath = require('node:path');
const { pathToFileURL } = require('node:url');
const { buildProblem } = require('./build-problem.cjs');

const root = nodePath.join(__dirname, '../');

/**
 * Node.js 20 and 22 instantiate the WebAssembly parser of fetch as a side effect of importing pg or node:http. That reserves about
 * 10 GB of address space, and under `ulimit -v` its unhandled rejection ends the process. The agent and kornakctl never call fetch.
 */
function ignoreWasmOutOfMemory() {
  const { WebAssembly: wasm } = globalThis;
  const instantiate = wasm?.instantiate;
  if (instantiate === undefined) return;
  wasm.instantiate = (...args) =>
    instantiate(...args).catch((error) =>
      error instanceof RangeError ? new Promise(() => {}) : Promise.reject(error),
    );
}

async function run(program, args) {
  if (program === 'cli') {
    const { commandName, seemsRemote } = require('./command-name.cjs');
    const command = commandName(args);
    const isSmall = (command === 'list' || command === 'history') && !seemsRemote(args, process.env);
    for (const name of isSmall ? ['list', 'cli'] : ['cli']) {
      const script = nodePath.join(root, `dist/bundle/${name}.cjs`);
      if (!existsSync(script)) break;
      const exitCode = await require('./run-script.cjs').runScript(script, command, args);
      if (exitCode !== -1) return exitCode;
    }
  }
  const bundle = nodePath.join(root, `dist/bundle/${nodePath.basename(program)}.js`);
  const { main } = await import(
    pathToFileURL(existsSync(bundle) ? bundle : nodePath.join(root, `dist/${program}/main.js`)).href
  );
  return main(args);
}

/** Exits with the program's exit code, even if it left handles open. */
async function runBuilt(program, args) {
  if (process.platform !== 'linux') require('./check-platform.cjs').checkPlatform({ needsLinux: program !== 'cli' });
  const main = `dist/${program}/main.js`;
  if (program !== 'cli' && program !== 'demo') {
    // oxlint-disable-next-line import/no-unassigned-import -- it configures the process
    require('./small-process.cjs');
    require('./process-name.cjs').nameProcess(`kornak-${nodePath.basename(program)}`);
  }
  const problem = buildProblem(root) ?? (existsSync(nodePath.join(root, main)) ? undefined : `${main} is missing`);
  if (problem !== undefined) {
    console.error(`${problem}. Run this first: npm --prefix ${root} run build`);
    process.exit(1);
  }
  if (program !== 'demo') ignoreWasmOutOfMemory();
  // If the event loop empties before the program returns, report a failure, as Node.js does for an unsettled top-level await.
  // The code is not set in advance, because Commander would exit with it after printing the help.
  process.once('beforeExit', () => (process.exitCode = 13));
  process.exit(await run(program, args));
}

module.exports = { runBuilt };
