"""Makes one sale for each line of input, which has the sale's id. Arguments: URL, WORKLOAD, CONNECTION and a product.

It answers "ok" or "error STAGE: MESSAGE", where STAGE is "login" or "session". It never repeats a request.
"""
import sys
import time

import psycopg2

url, workload, lifetime, product = sys.argv[1:]
APPLICATION_SECONDS = 0.02


def order(cursor, sale):
    cursor.execute("BEGIN")
    cursor.execute("UPDATE stock SET sold = sold + 1 WHERE product = %s", [product])
    insert(cursor, sale)
    cursor.execute("COMMIT")


def insert(cursor, sale):
    time.sleep(APPLICATION_SECONDS)
    cursor.execute("INSERT INTO writes VALUES (%s)", [sale])


def feed(cursor, sale):
    cursor.execute("INSERT INTO feed VALUES (%s, repeat('x', 1000))", [sale])


sell = {"orders": order, "inserts": insert, "feed": feed}[workload]
connection = None
print("ok started")
for line in sys.stdin:
    keep = lifetime == "kept"
    try:
        if connection is None:
            connection = psycopg2.connect(url, application_name=product)
            connection.autocommit = True
        sell(connection.cursor(), line.strip())
        print("ok sold")
    except psycopg2.Error as error:
        keep = False
        print("error", "login:" if connection is None else "session:", *str(error).split())
    if connection is not None and not keep:
        connection.close()
        connection = None
