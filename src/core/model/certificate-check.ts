/**
 * What a client verifies in a server's certificate. authority: its CA. full: also that it names the host. alternative names: the same,
 * but the common name does not count.
 */
export type CertificateCheck = 'none' | 'authority' | 'full' | 'alternative names';
