// The checksum of WAL records and of pg_control. Node.js has only CRC-32, which uses another polynomial.
const POLYNOMIAL = 0x82_f6_3b_78;

/** Four tables of 256 entries, for processing four bytes in each step. */
const TABLE = Int32Array.from({ length: 1024 }, (_, index) => {
  let crc = index & 255;
  for (let bits = 8 * (1 + (index >> 8)); bits > 0; bits -= 1) crc = (crc >>> 1) ^ (crc & 1 ? POLYNOMIAL : 0);
  return crc;
});

function entry(table: number, byte: number): number {
  return TABLE[(table << 8) | (byte & 255)] ?? 0;
}

/** The CRC-32C of a range of bytes. `before` is the result for the bytes that precede them. */
export function crc32c(bytes: Buffer, from: number, to: number, before = 0): number {
  let crc = ~before;
  let at = from;
  for (; at + 4 <= to; at += 4) {
    crc ^= bytes.readInt32LE(at);
    crc = entry(3, crc) ^ entry(2, crc >>> 8) ^ entry(1, crc >>> 16) ^ entry(0, crc >>> 24);
  }
  for (; at < to; at += 1) crc = (crc >>> 8) ^ entry(0, crc ^ bytes.readUInt8(at));
  return ~crc >>> 0;
}
