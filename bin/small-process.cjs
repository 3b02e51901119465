// Keeps a long-running program small. Load it before the program. See docs/adr/0051-memory.md.
const { setFlagsFromString } = require('node:v8');

// Loading the program would grow V8's young generation to 16 MiB or more.
setFlagsFromString('--semi-space-growth-factor=1');
// By default, the old generation may reach four times its live size.
setFlagsFromString('--heap-growing-percent=20');

// Without this global of Node.js 21, pg loads all of fetch to find out where it runs.
globalThis.navigator ??= { userAgent: 'Node.js' };

// glibc has read this value of the units and of SMALL_MALLOC. PostgreSQL and other children must not inherit it.
if (process.env['MALLOC_MMAP_THRESHOLD_'] === '131000') delete process.env['MALLOC_MMAP_THRESHOLD_'];
