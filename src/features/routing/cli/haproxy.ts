import { spacedJson } from '../../../core/layout/compact-json.ts';
import { oneLine } from '../../../core/basics/one-line.ts';
import { namedCluster, readExisting } from '../../../client/read-cluster.ts';
import type { Session } from '../../../ctl/session.ts';
import type { Terminal } from '../../../ctl/terminal/terminal.ts';
import { ROUTING_ERRORS } from '../../../errors/features/routing.ts';
import { Refusal } from '../../../system/refusal.ts';
import { haproxyConfig } from '../haproxy/config.ts';
import { reviewHaproxyConfig } from '../haproxy/review.ts';
import { routedMembers } from '../members.ts';
import type { HaproxyFlags } from '../commands.ts';

export async function generateHaproxy(
  cluster: string | undefined,
  flags: HaproxyFlags,
  session: Session,
): Promise<number> {
  const { terminal } = session;
  const scope = namedCluster(cluster, session);
  const { view } = await readExisting(scope, session);
  const members = routedMembers(view);
  if (members.length === 0) throw new Refusal(ROUTING_ERRORS.noMembers({ cluster: scope }));
  const hasSeveralSites = new Set(view.members.map(({ data }) => data.site)).size > 1;
  const pauseToleranceMs = view.config.value?.pauseToleranceMs;
  const caFile = flags.caFile ?? session.apiCaFile;
  terminal.out(
    haproxyConfig({
      ...flags,
      caFile,
      scope,
      members,
      hasSeveralSites,
      pauseToleranceMs,
      maxLagBytes: flags.maxLag,
    }).trimEnd(),
  );
  const known = new Set([...view.members.map(({ name }) => name), ...Object.keys(view.failsafe.value ?? {})]);
  for (const name of [...known].filter((it) => !members.some((member) => member.name === it)))
    terminal.talk(`Warning: member ${oneLine(name)} is left out, because it has not published valid addresses`);
  if (flags.site !== undefined && !view.members.some(({ data }) => data.site === flags.site))
    terminal.talk(`Warning: no member is in site ${oneLine(flags.site)}, so reads go to all replicas`);
  if (flags.caFile === undefined && members.some(({ api }) => api.isTls))
    terminal.talk(
      caFile === undefined
        ? "Warning: the checks do not verify the members' certificates; add --ca-file"
        : `Note: the proxy machine needs a copy of ${caFile} at that path; --ca-file names another`,
    );
  return 0;
}

export async function checkHaproxy(file: string, isJson: boolean, terminal: Terminal): Promise<number> {
  const findings = reviewHaproxyConfig(await terminal.read(file));
  if (findings === undefined) throw new Refusal(ROUTING_ERRORS.noPostgresBackend({ file }));
  if (isJson) terminal.out(spacedJson(findings));
  else {
    for (const { line, code, message, hint } of findings)
      terminal.out(`${file}:${line}: ${code}: ${oneLine(message)}\n  hint: ${hint}`);
    terminal.out(findings.length === 0 ? `${file}: no problems found` : summary(findings.length));
  }
  return findings.length === 0 ? 0 : 1;
}

function summary(count: number): string {
  return `${count} ${count === 1 ? 'problem' : 'problems'}; "kornakctl haproxy generate" prints a configuration without them`;
}
