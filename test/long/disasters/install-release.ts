import { join } from 'node:path';
import { type Machine, SHARED } from '../../../lab/machines/machine.ts';
import { LAB_PACKAGE } from '../../../lab/machines/machines.ts';
import { repack } from '../../../lab/machines/packages.ts';
import type { SetupLab } from '../../support/setup-lab.ts';
import { buildRelease } from '../upgrade/released-checkout.ts';

type Release = Parameters<typeof buildRelease>[0];

/** Builds the package of a released version, and returns its path on the machines. */
export async function releasedPackage({ room }: SetupLab, version: Release): Promise<string> {
  const checkout = await buildRelease(version);
  const edit = `home=usr/lib/kornak; rm -r $home/{bin,dist} lib/systemd/system
    tar -c -C ${checkout} --exclude={'*.ts','*.map'} bin dist package.json | tar -x -C $home
    sed -i "1s|^#!.*|#!/$home/node/bin/kornak-node|" $home/bin/*
    cp -r ${checkout}/packaging/systemd lib/systemd/system; rm DEBIAN/p*; cp ${checkout}/packaging/debian/p* DEBIAN
    sed -i 's/^Version:.*/Version: ${version}/' DEBIAN/control; chmod -R a+rX,go-w .; chmod 755 DEBIAN/p*`;
  await repack(join(room.sharedDir, 'kornak.deb'), join(room.sharedDir, 'released.deb'), '', edit);
  return `${SHARED}/released.deb`;
}

export async function installRelease(lab: SetupLab, version: Release, machines = lab.room.machines): Promise<void> {
  const file = await releasedPackage(lab, version);
  await Promise.all(machines.map((machine) => machine.run(`dpkg -i ${file}`)));
}

/** Gives the only node of a cluster this version, with an outage, and leaves the files that its release wrote. */
export async function replacePackage(node: Machine): Promise<void> {
  await node.run(`systemctl stop kornak; dpkg -i ${LAB_PACKAGE}; systemctl start kornak`);
}
