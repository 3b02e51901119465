from django.db import models, transaction


class Product(models.Model):
    sold = models.IntegerField(default=0)


class Order(models.Model):
    id = models.UUIDField(primary_key=True)
    product = models.ForeignKey(Product, models.PROTECT)


@transaction.atomic
def buy(order_id):
    product = Product.objects.select_for_update(skip_locked=True).first()
    product.sold += 1
    product.save()
    return Order.objects.create(id=order_id, product=product)
