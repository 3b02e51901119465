import { beforeAll, expect, test } from 'vitest';
import { SHARED } from '../../../lab/machines/machine.ts';
import type { MachineRoom } from '../../../lab/machines/machines.ts';
import { runChecked } from '../../../src/local/process/run.ts';

const timeout = 900_000;

/** Checks the package file, which must be in the room's shared directory. These cases wipe pg1. */
export function packageFileCases(built: () => { readonly room: MachineRoom; readonly packageFile: string }): void {
  let room: MachineRoom;
  let packageFile: string;

  async function onNewMachine(script: string): Promise<readonly string[]> {
    await room.at('pg1').wipe();
    return (await room.at('pg1').run(`cd ${SHARED}; ${script}`)).split('\n');
  }

  beforeAll(async () => {
    ({ room, packageFile } = built());
    await runChecked(['env', '--chdir', room.sharedDir, 'apt-get', 'download', 'patroni']);
  });

  test('has no lintian errors', { timeout }, async () => {
    const lines = (await runChecked(['lintian', '--fail-on', 'none', packageFile], { timeoutMs: timeout })).split('\n');
    expect(lines.filter((line) => line.startsWith('E:'))).toEqual([]);
  });

  test('installs valid units, and programs that run on their own Node.js', async () => {
    const lines = await onNewMachine(`dpkg -i kornak_*.deb >&2
      systemd-analyze verify --recursive-errors=no --man=no /lib/systemd/system/kornak{.service,-router.service,-gate.service,-routing.target}
      PATH=/nowhere /usr/bin/kornak --version
      /usr/lib/kornak/node/bin/kornak-node -p 'process.versions.node.split(".")[0]'
      dpkg-deb -c kornak_*.deb | grep -cE 'man1/kornak(ctl)?.1.gz|completions/_?kornakctl|kornakctl.fish'`);
    expect(lines).toEqual([expect.stringMatching(/^kornak \d/), '24', '5']);
  });

  test("provides Patroni's names only while Patroni is absent", async () => {
    const lines = await onNewMachine(`
      owners() { echo "$(readlink /usr/bin/patronictl || echo patroni) $(readlink /lib/systemd/system/patroni.service || echo patroni)"; }
      dpkg --force-depends -i patroni_*.deb kornak_*.deb >&2; owners
      dpkg --purge patroni >&2; owners
      dpkg --force-depends -i patroni_*.deb >&2; owners
      dpkg --purge kornak >&2; owners; dpkg --verify patroni | grep -cE 'patronictl$|patroni.service' || true`);
    expect(lines).toEqual([
      'patroni patroni',
      '../lib/kornak/bin/patronictl kornak.service',
      'patroni patroni',
      'patroni patroni',
      '0',
    ]);
  });
}
