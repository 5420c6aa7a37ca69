from django.db import migrations, models


class Migration(migrations.Migration):
    initial = True
    operations = [
        migrations.CreateModel(
            name="Order",
            fields=[
                ("reference", models.CharField(primary_key=True, max_length=64, serialize=False)),
                ("item", models.CharField(max_length=32)),
            ],
            options={"db_table": "orders"},
        ),
    ]
