const oldest = [20, 19];
const recommended = 24;

/** Checks the Node.js version. It is supported, supported with a warning, or too old. */
export function judgeNode(version) {
  const [major, minor] = version.replace(/^v/, '').split('.').map(Number);
  if (major < oldest[0] || (major === oldest[0] && minor < oldest[1])) {
    return {
      fit: false,
      text: `Kornak needs Node ${oldest.join('.')} or newer (${recommended} is recommended); this is ${version}.`,
    };
  }
  if (major < 22) {
    return { fit: true, text: `Node ${version} no longer gets security fixes; Node ${recommended} is recommended.` };
  }
  return { fit: true };
}
