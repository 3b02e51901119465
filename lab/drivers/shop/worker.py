# Handles one request for each line: "export", or the id of a new order.
import sys

import django
from django.core import signals

django.setup()

from shop.models import Product, buy


def export():
    return sum(1 for _ in Product.objects.iterator(chunk_size=10))


print("ok started")
for line in map(str.strip, sys.stdin):
    signals.request_started.send(None)
    try:
        print("ok", export() if line == "export" else buy(line).id)
    except django.db.Error as error:
        print("error", repr(error))
    signals.request_finished.send(None)
