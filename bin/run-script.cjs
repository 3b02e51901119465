// Runs a program that scripts/bundle.mjs has joined into one script, and keeps V8's bytecode for the next run.
const { readFileSync, statSync } = require('node:fs');
const { createRequire } = require('node:module');
const nodePath = require('node:path');
const { pathToFileURL } = require('node:url');
const { Script } = require('node:vm');
const { openCodeCache } = require('./code-cache.cjs');

/** The cache is written at most this many times for one build. */
const COMMANDS_MAX = 32;

/** Returns the exit code, or -1 if the script leaves the command to the complete program. */
async function runScript(filename, command, args) {
  const stats = statSync(filename);
  const source = readFileSync(filename, 'latin1');
  // If a build replaced the script in between, nobody can tell which one was read.
  const cache = statSync(filename).ino === stats.ino ? openCodeCache(filename, stats) : undefined;
  const saved = cache?.read();
  const script = new Script(source, { filename, cachedData: saved?.code });
  const meta = { url: pathToFileURL(filename).href, dirname: nodePath.dirname(filename) };
  const { main } = script.runInThisContext()(createRequire(filename), meta);
  const exitCode = await main(args);
  if (exitCode === -1) return exitCode;
  const commands = script.cachedDataRejected === false ? saved.commands : [];
  // V8 compiles a function when it first runs, so each new command adds to the cache.
  if (!commands.includes(command) && commands.length < COMMANDS_MAX)
    cache?.write({ commands: [...commands, command], code: script.createCachedData() });
  return exitCode;
}

module.exports = { runScript };
