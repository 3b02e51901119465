// The short part of the contract. The long job postgres/contract runs all of it.
import { describe } from 'vitest';
import { realPostgresContract } from './postgres/real-harness.ts';

describe('the contract on real PostgreSQL', () => realPostgresContract('short'));
