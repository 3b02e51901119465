// Runs a program from dist/ in this process, because signals must reach the agent itself.
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { buildProblem } from './build-problem.mjs';

const root = fileURLToPath(new URL('..', import.meta.url));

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

/** Exits with the program's exit code, even if it left handles open. */
export async function runBuilt(program, args) {
  const main = new URL(`../dist/${program}/main.js`, import.meta.url);
  const problem = buildProblem(root) ?? (existsSync(main) ? undefined : `dist/${program}/main.js is missing`);
  if (problem !== undefined) {
    console.error(`${problem}. Run this first: npm --prefix ${root} run build`);
    process.exit(1);
  }
  if (program !== 'demo') ignoreWasmOutOfMemory();
  const bundle = new URL(`../dist/bundle/${program}.js`, import.meta.url);
  const { main: run } = await import((existsSync(bundle) ? bundle : main).href);
  process.exit(await run(args));
}
