// The text form of a dashboard password: `scrypt:LOG2_N:R:P:SALT:KEY`. It needs no quotes in YAML or in a shell.

export interface PasswordHash {
  readonly logCost: number;
  readonly blockSize: number;
  readonly parallelism: number;
  readonly salt: Uint8Array;
  readonly key: Uint8Array;
}

/** The ranges bound the memory and the time of one check. */
const FORM = /^scrypt:(1[4-8]):(8):([1-8]):([\w-]{22}):([\w-]{43})$/;

export function passwordHashFrom(text: string): PasswordHash | undefined {
  const [, logCost, blockSize, parallelism, salt, key] = FORM.exec(text) ?? [];
  if (salt === undefined || key === undefined) return undefined;
  return {
    logCost: Number(logCost),
    blockSize: Number(blockSize),
    parallelism: Number(parallelism),
    salt: Buffer.from(salt, 'base64url'),
    key: Buffer.from(key, 'base64url'),
  };
}

export function passwordHashText({ logCost, blockSize, parallelism, salt, key }: PasswordHash): string {
  const encoded = [salt, key].map((bytes) => Buffer.from(bytes).toString('base64url'));
  return ['scrypt', logCost, blockSize, parallelism, ...encoded].join(':');
}
