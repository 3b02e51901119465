from uuid import uuid4

from django.test import TestCase

from .models import Product, buy


class BuyTest(TestCase):
    def test_an_order_counts_as_sold(self):
        order = buy(uuid4())
        self.assertEqual(Product.objects.get(sold=1), order.product)
