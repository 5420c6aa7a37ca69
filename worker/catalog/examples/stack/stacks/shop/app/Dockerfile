FROM python:3.13-slim
WORKDIR /app

# Before the code, so that most builds take the packages from the cache.
COPY requirements.txt .
RUN pip install --no-cache-dir --requirement requirements.txt && mkdir /uploads && chown www-data:www-data /uploads

COPY . .
ARG RELEASE=1
ENV RELEASE=$RELEASE DJANGO_SETTINGS_MODULE=shop.settings PYTHONUNBUFFERED=1
USER www-data
EXPOSE 8000
CMD ["gunicorn", "--bind=0.0.0.0:8000", "--threads=4", "--no-control-socket", "django.core.wsgi:get_wsgi_application()"]
