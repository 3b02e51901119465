# Reads lines with "SECONDS CLIENTS ROWS", and answers each with the number of selects that it has run.
import asyncio
import random
import sys
import time

import database


async def select_until(pool, rows, end):
    count = 0
    while time.monotonic() < end:
        balance = await pool.fetchval("SELECT abalance FROM pgbench_accounts WHERE aid = $1", random.randint(1, rows))
        assert balance is not None, "the row is missing"
        count += 1
    return count


async def main():
    pool = await database.create_pool()
    print("ok started")
    while line := await asyncio.to_thread(sys.stdin.readline):
        seconds, clients, rows = map(int, line.split())
        end = time.monotonic() + seconds
        print("ok", sum(await asyncio.gather(*(select_until(pool, rows, end) for _ in range(clients)))))


asyncio.run(main())
