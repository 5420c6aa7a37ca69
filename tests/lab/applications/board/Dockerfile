FROM django:1
WORKDIR /srv
COPY . .
RUN mkdir media && chown app media
ENV DJANGO_SETTINGS_MODULE=board.settings
USER app
CMD ["gunicorn", "--bind=0.0.0.0:8000", "--threads=4", "django.core.wsgi:get_wsgi_application()"]
