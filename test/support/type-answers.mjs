// Usage: node type-answers.mjs COMMAND < ANSWERS
// Runs a shell command in a pseudo-terminal, and types one line at each prompt. After the last, it types Ctrl-D.
import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';

const answers = readFileSync(0, 'utf8').split('\n').slice(0, -1);
const terminal = spawn('script', ['-qec', process.argv[2], '/dev/null'], { stdio: ['pipe', 'pipe', 'inherit'] });
let typing;
terminal.stdout.setEncoding('utf8').on('data', (text) => {
  process.stdout.write(text.replaceAll('\r\n', '\n'));
  // Long output can be split after a colon, so only a pause shows that this is a prompt.
  clearTimeout(typing);
  if (text.endsWith(': '))
    typing = setTimeout(() => terminal.stdin.write(answers.length > 0 ? `${answers.shift()}\r` : '\u0004'), 100);
});
terminal.on('close', (code) => (process.exitCode = code ?? 1));
