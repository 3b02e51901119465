// `npm run soak:config [-- RUNS [SEED]]`: mutated configurations, with a row in build/soak/config-ledger.jsonl.
import { fuzzConfigurations } from '../../../support/config-fuzz.ts';
import { SoakLedger } from '../ledger.ts';

const [runs = 100_000, seed = Date.now() % 1_000_000] = process.argv.slice(2).map(Number);
if (!Number.isInteger(runs) || runs < 1 || !Number.isInteger(seed)) {
  process.stderr.write('usage: npm run soak:config [-- RUNS [SEED]]\n');
  process.exit(2);
}
const refused = fuzzConfigurations(runs, seed);
new SoakLedger('config-ledger.jsonl').append({ runs, seed, refused });
process.stdout.write(`seed ${seed}: ${runs} configurations, ${refused} refused with a clear error, no failures\n`);
