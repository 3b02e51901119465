// Keeps a long-running program small. Load it before the program. See docs/adr/0051-memory.md.
const { setFlagsFromString } = require('node:v8');

const major = Number.parseInt(process.versions.node, 10);

// Loading the program would grow V8's young generation to 16 MiB or more.
setFlagsFromString('--semi-space-growth-factor=1');
// By default, the old generation may reach four times its live size.
setFlagsFromString('--heap-growing-percent=20');
// By default, V8 keeps optimizing functions that run once a second. A loop over much data still reaches this limit within milliseconds.
setFlagsFromString(major >= 22 ? '--invocation-count-for-turbofan=100000' : '--interrupt-budget=4000000');
// Waking helper threads takes longer than collecting so small a young generation.
setFlagsFromString('--no-parallel-scavenge');
// Node.js 24 adds a second optimizing compiler, which spends time and memory on code that runs once a second.
if (major >= 24) setFlagsFromString('--no-maglev');

// Without this global of Node.js 21, pg loads all of fetch to find out where it runs.
globalThis.navigator ??= { userAgent: 'Node.js' };

// The units set these for this process alone. PostgreSQL and other children inherit only a user's own values.
const OWN = { MALLOC_MMAP_THRESHOLD_: '131000', NODE_OPTIONS: '--max-semi-space-size=1' };
for (const [name, value] of Object.entries(OWN))
  if (process.env[name] === value) Reflect.deleteProperty(process.env, name);
