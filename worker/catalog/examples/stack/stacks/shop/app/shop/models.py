from django.db import models


class Order(models.Model):
    reference = models.CharField(primary_key=True, max_length=64)
    item = models.CharField(max_length=32)

    class Meta:
        db_table = "orders"
