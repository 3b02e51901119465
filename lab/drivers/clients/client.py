import asyncio
import os
import sys

import database


def psycopg_request(line):
    with database.pool.connection() as connection:
        return connection.execute("SELECT request(%s)", [line]).fetchone()[0]


def sqlalchemy_request(line):
    from sqlalchemy import func, select

    with database.engine.begin() as connection:
        return connection.scalar(select(func.request(line)))


def django_request(line):
    os.environ["DJANGO_SETTINGS_MODULE"] = "database"
    from django.core import signals
    from django.db import connection

    # Django's request handlers send these signals, on which it checks and closes connections.
    signals.request_started.send(None)
    try:
        with connection.cursor() as cursor:
            cursor.execute("SELECT request(%s)", [line])
            return cursor.fetchone()[0]
    finally:
        signals.request_finished.send(None)


def serve(request):
    print("ok started")
    for line in sys.stdin:
        try:
            print("ok", request(line))
        except Exception as error:
            print("error", repr(error))


async def serve_asyncpg():
    loop = asyncio.get_running_loop()
    pool = asyncio.ensure_future(database.create_pool())

    async def request(line):
        return await (await pool).fetchval("SELECT request($1)", line)

    await asyncio.to_thread(serve, lambda line: asyncio.run_coroutine_threadsafe(request(line), loop).result())


if sys.argv[1] == "asyncpg":
    asyncio.run(serve_asyncpg())
else:
    serve({"psycopg": psycopg_request, "sqlalchemy": sqlalchemy_request, "django": django_request}[sys.argv[1]])
