# The test appends the output of "kornakctl connect --driver django".
INSTALLED_APPS = ["django.contrib.auth", "django.contrib.contenttypes", "shop"]
SECRET_KEY = "only for tests"
