import pymysql

pymysql.install_as_MySQLdb()
# With TLS allowed, PyMySQL loads the system certificates for each connection.
DATABASES = {"default": {"ENGINE": "django.db.backends.mysql", "OPTIONS": {"ssl_disabled": True}}}
INSTALLED_APPS = ["django.contrib.auth", "django.contrib.contenttypes", "axes"]
AUTHENTICATION_BACKENDS = ["axes.backends.AxesBackend"]
AXES_FAILURE_LIMIT = 10
SECRET_KEY = "test"
