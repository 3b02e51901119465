const WINDOWS =
  'Kornak does not run on Windows itself. Use WSL: run "wsl --install", and then install Node.js and clone Kornak in your Linux home directory.';
const NOT_LINUX =
  'The agent, the demo and the tests need Linux. From this machine, "kornakctl setup" can install a cluster on Linux hosts.';

/** Exits on Windows. With `needsLinux`, it also exits on macOS and other systems. */
function checkPlatform({ needsLinux }) {
  const isWindows = process.platform === 'win32';
  if (process.platform === 'linux' || !(isWindows || needsLinux)) return;
  console.error(isWindows ? WINDOWS : NOT_LINUX);
  process.exit(1);
}

module.exports = { checkPlatform };
