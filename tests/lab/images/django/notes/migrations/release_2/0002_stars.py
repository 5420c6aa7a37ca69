from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("notes", "0001_initial")]
    # The default is the database's, so that release 1 can still insert rows.
    operations = [migrations.AddField("Note", "stars", models.IntegerField(db_default=0))]
