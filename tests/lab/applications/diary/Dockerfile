FROM django:1
WORKDIR /home/app
COPY app.py .
USER app
EXPOSE 5000
CMD ["gunicorn", "--bind=0.0.0.0:5000", "app:diary"]
