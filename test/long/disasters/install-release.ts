import { join } from 'node:path';
import { type Machine, SHARED } from '../../../lab/machines/machine.ts';
import { LAB_PACKAGE } from '../../../lab/machines/machines.ts';
import { repack } from '../../../lab/machines/packages.ts';
import type { SetupLab } from '../../support/setup-lab.ts';
import { buildRelease } from '../upgrade/released-checkout.ts';

/** Installs the package of a released version. */
export async function installRelease(
  { room }: SetupLab,
  version:
    | '0.2.0'
    | '0.3.0'
    | '0.4.0'
    | '0.5.0'
    | '0.6.0'
    | '0.7.0'
    | '0.8.0'
    | '0.9.0'
    | '0.10.0'
    | '0.11.0'
    | '0.12.0',
  machines = room.machines,
): Promise<void> {
  const checkout = await buildRelease(version);
  const edit = `home=usr/lib/kornak; rm -r $home/{bin,dist} lib/systemd/system
    tar -c -C ${checkout} --exclude={'*.ts','*.map'} bin dist package.json | tar -x -C $home
    sed -i "1s|^#!.*|#!/$home/node/bin/kornak-node|" $home/bin/*
    cp -r ${checkout}/packaging/systemd lib/systemd/system; rm DEBIAN/p*; cp ${checkout}/packaging/debian/p* DEBIAN
    sed -i 's/^Version:.*/Version: ${version}/' DEBIAN/control; chmod -R a+rX,go-w .; chmod 755 DEBIAN/p*`;
  await repack(join(room.sharedDir, 'kornak.deb'), join(room.sharedDir, 'released.deb'), '', edit);
  await Promise.all(machines.map((machine) => machine.run(`dpkg -i ${SHARED}/released.deb`)));
}

/** Gives the only node of a cluster this version, with an outage, and leaves the files that its release wrote. */
export async function replacePackage(node: Machine): Promise<void> {
  await node.run(`systemctl stop kornak; dpkg -i ${LAB_PACKAGE}; systemctl start kornak`);
}
