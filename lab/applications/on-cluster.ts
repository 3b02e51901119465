// Gives an application a database on the installed cluster, with the commands that an operator would use.
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import type { DriverLab } from '../drivers/driver-lab.ts';
import type { Application } from './application.ts';
import { type Connection, Deployment } from './deployment.ts';

/** `flags` choose the way in, such as `--local-proxy`. */
export async function deployOnCluster(
  lab: DriverLab,
  { name, createsDatabases = false }: Application,
  flags: readonly string[] = [],
): Promise<Deployment> {
  const { cluster } = lab;
  const primary = await cluster.primary();
  const password = randomUUID();
  await primary.run(
    `cat > ${name}.password; kornakctl database create ${name} --force
    kornakctl user create ${name} --database ${name} --access owner --password-file ${name}.password --force`,
    password,
  );
  // `setup apply` does this for `createdb: true`.
  if (createsDatabases) await primary.sql(`ALTER ROLE ${name} CREATEDB`);

  const outputs = new Map<string, Promise<string>>();
  const printed: Connection['printed'] = (driver, mode) => {
    const all = [...flags, '--user', name, '--database', name, ...(mode === 'pooled' ? ['--pooled'] : [])];
    const output = outputs.get(`${driver} ${mode}`) ?? lab.printed({ driver, flags: all });
    outputs.set(`${driver} ${mode}`, output);
    return output;
  };
  return Deployment.create(cluster.app, join(cluster.dir, name), { password, printed });
}
