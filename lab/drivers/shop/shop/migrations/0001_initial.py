from django.db import migrations, models


class Migration(migrations.Migration):
    operations = [
        migrations.CreateModel(
            "Product", [("id", models.BigAutoField(primary_key=True)), ("sold", models.IntegerField(default=0))]
        ),
        migrations.CreateModel(
            "Order",
            [("id", models.UUIDField(primary_key=True)), ("product", models.ForeignKey("Product", models.PROTECT))],
        ),
        migrations.RunSQL("INSERT INTO shop_product (sold) SELECT 0 FROM generate_series(1, 1000)"),
    ]
