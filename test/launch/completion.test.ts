// The scripts that kornakctl prints, in the shells themselves.
import { existsSync } from 'node:fs';
import { expect, test } from 'vitest';
import { ran } from '../support/ran.ts';

const BASH_COMPLETION = '/usr/share/bash-completion/bash_completion';

test.skipIf(!existsSync(BASH_COMPLETION))('bash completes an option', async () => {
  const script = `source ${BASH_COMPLETION}; source <(kornakctl completion bash)
    COMP_LINE='kornakctl restart --roll'; COMP_POINT=24; COMP_WORDS=($COMP_LINE); COMP_CWORD=2
    $(complete -p kornakctl | sed 's/.*-F //'); echo $COMPREPLY`;
  expect((await ran(['bash', '--norc', '-c', script])).stdout).toBe('--rolling\n');
});

test.skipIf(!existsSync('/usr/bin/fish'))('fish completes a value, under the other name too', async () => {
  const script = 'patronictl completion fish | source; complete -C "patronictl list --format js"';
  expect((await ran(['fish', '-c', script])).stdout).toMatch(/^json\s/);
});

test.skipIf(!existsSync('/usr/bin/zsh'))('zsh completes a command', async () => {
  const script = `zmodload zsh/zpty; zpty it zsh -f
    zpty -w it 'autoload compinit; compinit -uD; source <(kornakctl completion zsh); echo re""ady'; zpty -r it said '*ready*'
    zpty -w it $'kornakctl vers\\t; echo do""ne'; zpty -r it said '*done*'; print -r $said`;
  expect((await ran(['zsh', '-fc', script], '', { TERM: 'xterm' })).stdout).toMatch(/kornakctl version \d/);
});
