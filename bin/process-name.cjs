const { writeFileSync } = require('node:fs');

/**
 * Sets the name that top, ps and the kernel's log show, of at most 15 characters. Unlike `process.title`, it keeps the
 * command line, by which every release recognizes its processes.
 */
function nameProcess(name) {
  try {
    writeFileSync('/proc/thread-self/comm', name);
  } catch {
    // A sandbox may forbid it, and nothing depends on the name.
  }
}

module.exports = { nameProcess };
