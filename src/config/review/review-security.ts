// Security settings that are valid but have no effect in combination with the others.
import { type Report, warn } from '../report.ts';
import { findingAt, valueAt } from '../sources/config-document.ts';
import { type EtcdConfig, isPlainHttp, skippedCheck } from '../sections/etcd.ts';
import type { LocalConfig } from '../local-config.ts';

export function reviewSecurity({ restapi, ctl, etcd, postgresql }: LocalConfig, report: Report): void {
  if (restapi.tls === undefined)
    warnIfSet(report, 'restapi', ['keyfile', 'ciphers'], 'the REST API uses plain HTTP; set restapi.certfile');
  else if (restapi.tls.verifyClient !== 'none' && ctl.certFile === undefined)
    warn(report, 'conflictingSettings', {
      path: ['restapi', 'verify_client'],
      reason: 'rejects requests from kornakctl and other members, because ctl.certfile is not set',
      remedy: 'set ctl.certfile and ctl.keyfile to a client certificate',
    });
  if (ctl.certFile === undefined) warnIfSet(report, 'ctl', ['keyfile'], 'ctl.certfile is not set');
  reviewEtcdSecurity(etcd, report);
  for (const key of ['channel_binding', 'gssencmode'].filter(
    (each) => postgresql.superuser.options[each] === 'require',
  ))
    warn(report, 'ineffectiveSecurity', {
      path: ['postgresql', 'authentication', 'superuser', key],
      reason: "SECURITY: this setting is NOT enforced on the agent's own connections, only for PostgreSQL's programs",
      remedy: 'use sslmode: verify-full',
    });
}

const ACCEPTED = {
  verify: "etcd's certificate is NOT verified, so anyone on the network path can pose as etcd",
  verify_hostname:
    "the name in etcd's certificate is NOT verified, so any holder of a certificate from its CA can pose as etcd",
};

export function reviewSkippedCheck(etcd: EtcdConfig, report: Report): void {
  const key = skippedCheck(etcd);
  if (key !== undefined) warn(report, 'unverifiedEtcd', { path: ['etcd3', key], reason: `SECURITY: ${ACCEPTED[key]}` });
}

function reviewPlainHttp(report: Report): void {
  const why = 'etcd is reached over plain HTTP';
  const checks = ['verify', 'verify_hostname', 'hostname_checks_common_name'];
  warnIfSet(report, 'etcd3', ['cacert', 'ca_cert', 'cert', ...checks], `${why}; set protocol: https`);
  for (const path of checks.map((key) => ['etcd3', key]))
    if (valueAt(report.document, path) === false)
      warn(report, 'ignoredSetting', { path, reason: `has no effect: ${why}` });
}

export function reviewEtcdSecurity(etcd: EtcdConfig, report: Report): void {
  const { certFile, username } = etcd;
  if (isPlainHttp(etcd)) reviewPlainHttp(report);
  reviewSkippedCheck(etcd, report);
  if (certFile === undefined) warnIfSet(report, 'etcd3', ['key'], 'etcd3.cert is not set');
  if (username === undefined) {
    warnIfSet(report, 'etcd3', ['username'], 'with url or proxy, put the credentials in the URL');
    warnIfSet(report, 'etcd3', ['password'], 'no user name is in effect');
  }
}

function warnIfSet(report: Report, section: string, keys: readonly string[], why: string): void {
  const reason = `SECURITY: this setting is NOT in effect: ${why}`;
  for (const key of keys.filter((each) => Boolean(valueAt(report.document, [section, each]))))
    report.findings.push(
      findingAt(report.document, { kind: 'ineffectiveSecurity', path: [section, key], reason, severity: 'warning' }),
    );
}
